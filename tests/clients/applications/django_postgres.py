"""Django's contrib.postgres and JSONField against the database in the PG* variables. Fails with an exception."""
import datetime
import os

import django
from django.conf import settings

settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}}, USE_TZ=True,
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "django.contrib.postgres"])
django.setup()

from django.contrib.postgres import aggregates, constraints, fields, functions, indexes  # noqa: E402
from django.contrib.postgres import operations, search  # noqa: E402
from django.core.management import call_command  # noqa: E402
from django.db import IntegrityError, connection, models, transaction  # noqa: E402
from django.db.models.functions import Collate  # noqa: E402

with connection.schema_editor() as editor:
    for operation in (operations.HStoreExtension(), operations.CITextExtension(), operations.TrigramExtension(),
                      operations.UnaccentExtension(), operations.BtreeGistExtension(), operations.BtreeGinExtension(),
                      operations.CryptoExtension(),
                      operations.CreateCollation("blind", "und-u-ks-level1", provider="icu", deterministic=False)):
        operation.database_forwards("shop", editor, None, None)
call_command("migrate", verbosity=0)


class Stay(models.Model):
    id = models.BigAutoField(primary_key=True)
    guest = models.TextField()
    email = fields.CIEmailField(unique=True)
    room = models.IntegerField()
    nights = fields.DateRangeField()
    tags = fields.ArrayField(models.CharField(max_length=20))
    labels = fields.HStoreField()
    details = models.JSONField()
    words = search.SearchVectorField(null=True)

    class Meta:
        app_label = "shop"
        indexes = [indexes.GinIndex(fields=["details"], name="by_details"),
                   indexes.GinIndex(fields=["room", "tags"], name="by_tags", fastupdate=False),
                   indexes.GinIndex(fields=["guest"], name="by_guest", opclasses=["gin_trgm_ops"]),
                   indexes.GistIndex(fields=["words"], name="by_words"),
                   indexes.SpGistIndex(fields=["nights"], name="by_nights"),
                   indexes.HashIndex(fields=["guest"], name="by_hash"),
                   indexes.BrinIndex(fields=["room"], name="by_room", pages_per_range=16)]
        constraints = [constraints.ExclusionConstraint(name="one_guest", expressions=[("room", "="), ("nights", "&&")])]


def stay(guest, room, day, **more):
    nights = (datetime.date(2030, 1, day), datetime.date(2030, 1, day + 2))
    return Stay.objects.create(guest=guest, email=f"{guest.split()[0]}@example.com", room=room, nights=nights, **more)


with connection.schema_editor() as editor:
    editor.create_model(Stay)
zoe = stay("Zoë Walking", 1, 1, tags=["late", "vegan"], labels={"floor": "2"},
           details={"pets": [{"kind": "cat"}], "n": 3})
stay("Max Power", 1, 3, tags=["early"], labels={"view": None}, details={"pets": [], "n": None})
Stay.objects.update(words=search.SearchVector("guest", config="english"))
try:
    with transaction.atomic():
        stay("Late Comer", 1, 2, tags=[], labels={}, details={})
    raise AssertionError("two guests share a room")
except IntegrityError as error:
    assert "one_guest" in str(error)

for condition in ({"email": "zoë@EXAMPLE.com"}, {"guest__unaccent__startswith": "Zoe"}, {"guest__icontains": "ZOË"},
                  {"guest__trigram_similar": "Walkin"}, {"words": search.SearchQuery("walks", config="english")},
                  {"tags__contains": ["vegan"]}, {"tags__overlap": ["late", "x"]}, {"tags__len": 2},
                  {"tags__0_1": ["late"]},
                  {"labels__floor": "2"}, {"labels__has_any_keys": ["floor"]}, {"labels__keys__contains": ["floor"]},
                  {"details__pets__0__kind": "cat"}, {"details__contains": {"pets": [{"kind": "cat"}]}},
                  {"details__n__gt": 2}, {"details__n__in": [3, 4]}, {"details__pets__0__has_key": "kind"},
                  {"nights__contains": datetime.date(2030, 1, 2)}, {"nights__startswith": datetime.date(2030, 1, 1)}):
    assert list(Stay.objects.filter(**condition)) == [zoe], condition
assert Stay.objects.annotate(name=Collate("guest", "blind")).get(name="zoe walking") == zoe
query = search.SearchQuery("walk or run", search_type="websearch", config="english")
best = Stay.objects.annotate(rank=search.SearchRank(models.F("words"), query), token=functions.RandomUUID(),
                             shown=search.SearchHeadline("guest", query, config="english")).order_by("-rank")[0]
assert best.shown == "Zoë <b>Walking</b>" and best.token.version == 4 and best.labels == {"floor": "2"}
assert Stay.objects.aggregate(a=aggregates.JSONBAgg("details__n", ordering="id"), b=aggregates.BitOr("room"),
                              c=aggregates.ArrayAgg("room", distinct=True)) == {"a": [3, None], "b": 1, "c": [1]}

with connection.cursor() as cursor:
    found = connection.introspection.get_constraints(cursor, "shop_stay")
assert [found[index.name]["type"] for index in Stay._meta.indexes] == [index.suffix for index in Stay._meta.indexes]
assert found["by_room"]["options"] == ["pages_per_range=16"]
call_command("flush", interactive=False)
