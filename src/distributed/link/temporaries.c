/*
 * distributed/link/temporaries.c: see temporaries.h.
 */
#include "distributed/link/temporaries.h"

#include "base/rng.h"
#include "catalog/shard/far_temp.h"
#include "distributed/link/participant_int.h"

/* The map reserves the largest key. */
static uint64_t hash_name(FarKind kind, Str name)
{
    return session_state_hash(mix64(kind + 1u), name) >> 1;
}

/* ---- the coordinator's side ---- */

static void add_name(Temporaries *t, FarKind kind, const char *name)
{
    const uint64_t hash = hash_name(kind, str_from(name));
    wire_put_u64(&t->hashes, hash);
    t->digest += hash;
}

static Status add_type(Session *s, Temporaries *t, Oid oid)
{
    CatObject type;
    TRY(catalog_object(&s->cx, &s->view, CAT_TYPE, oid, &type));
    if (type.oid == 0) {
        return ST_OK;
    }
    add_name(t, FAR_TYPE, type.name);
    if (type.relation != 0) {
        add_name(t, FAR_RELATION, type.name);
    }
    return type.array != 0 ? add_type(s, t, type.array) : ST_OK;
}

/* With the types that are parts of it, as a multirange is of its range. */
static Status add_whole_type(Session *s, Temporaries *t, CatAddress type)
{
    CatDependency *parts = NULL;
    uint32_t n = 0;
    TRY(catalog_dependents(&s->cx, &s->view, type, &parts, &n));
    for (uint32_t i = 0; i < n; i++) {
        const bool is_part = parts[i].type == 'i' && parts[i].object.class_id == type.class_id;
        TRY(is_part ? add_type(s, t, parts[i].object.oid) : ST_OK);
    }
    return add_type(s, t, type.oid);
}

static Status add_relation(Session *s, Temporaries *t, Oid oid)
{
    CatRelation *rel = NULL;
    CatObject row_type;
    TRY(catalog_relation(&s->cx, &s->view, oid, &rel));
    add_name(t, FAR_RELATION, rel->name);
    for (uint32_t i = 0; i < rel->n_indexes; i++) {
        add_name(t, FAR_RELATION, rel->indexes[i].name);
    }
    const Status st = catalog_object_named(&s->cx, &s->view, CAT_TYPE, rel->schema, str_from(rel->name), &row_type);
    catalog_release(rel);
    return st == ST_OK && row_type.oid != 0 ? add_type(s, t, row_type.oid) : st;
}

static Status add_schema(Session *s, Temporaries *t)
{
    const CatAddress address = {cat_table_defs[CAT_pg_namespace].oid, s->view.temp, 0};
    CatDependency *members = NULL;
    CatObject schema;
    uint32_t n = 0;
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, s->view.temp, &schema));
    TRY(catalog_dependents(&s->cx, &s->view, address, &members, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress member = members[i].object;
        TRY(member.class_id == cat_table_defs[CAT_pg_class].oid  ? add_relation(s, t, member.oid)
            : member.class_id == cat_table_defs[CAT_pg_type].oid ? add_whole_type(s, t, member)
                                                                 : ST_OK);
    }
    if (n > 0) {
        add_name(t, FAR_SCHEMA, "pg_temp");
        add_name(t, FAR_SCHEMA, schema.name);
    }
    return t->hashes.failed ? ctx_nomem(&s->cx, t->hashes.len) : ST_OK;
}

Status temporaries_list(Session *s, Temporaries *t)
{
    const uint64_t now = s->own->names.rights_serial + s->own->reads.own_definitions;
    if (LIKELY(s->view.temp == 0 && t->digest == 0) || t->listed_at == now) {
        return ST_OK;
    }
    Temporaries listed = {.listed_at = now};
    strbuf_init(&listed.hashes, &s->budget);
    const ArenaMark mark = arena_mark(s->cx.arena);
    const Status st = s->view.temp != 0 ? add_schema(s, &listed) : ST_OK;
    arena_rewind(s->cx.arena, mark);
    strbuf_done(st == ST_OK ? &t->hashes : &listed.hashes);
    *t = st == ST_OK ? listed : *t;
    return st;
}

void temporaries_put(const Temporaries *t, uint64_t *io_digest, StrBuf *out)
{
    if (UNLIKELY(*io_digest != t->digest)) {
        wire_put_u8(out, STEP_TEMPORARIES);
        wire_put_field(out, t->hashes.len > 0 ? strbuf_str(&t->hashes) : STR_LIT(""));
        *io_digest = t->digest;
    }
}

/* ---- the participant's side ---- */

/* The engine's own statements have another path, without the temporary schema. */
static bool is_far_temporary(Ctx *cx, const CatView *v, FarKind kind, Str name, Oid found_in)
{
    const Session *s = cx->session;
    const FarTemporaries *far =
        s != NULL && s->own->cluster.participant != NULL ? &s->own->cluster.participant->temporaries : NULL;
    uint64_t unused = 0;
    if (far == NULL || far->hashes.count == 0 || (kind != FAR_SCHEMA && v->path != s->own->names.path.v)) {
        return false;
    }
    for (uint32_t i = 0; i < far->place && i < v->n_path; i++) {
        if (v->path[i] == found_in) {
            return false;
        }
    }
    return u64map_get(&far->hashes, hash_name(kind, name), &unused);
}

/* A plan that was made under other names must not be used. */
void participant_place_temporaries(Session *s, uint32_t place)
{
    FarTemporaries *far = &s->own->cluster.participant->temporaries;
    s->own->names.far_temporaries = far->digest != 0 ? mix64(far->digest + place) : 0;
    far->place = place;
}

Status serve_temporaries(Participant *p, WireReader *r)
{
    Session *s = p->session;
    FarTemporaries *far = &p->temporaries;
    WireReader hashes = {.left = wire_take_field(r)};
    TRY(wire_check(&s->cx, r, hashes.left.len % sizeof(uint64_t) == 0));
    u64map_clear(&far->hashes);
    far->digest = 0;
    while (hashes.left.len > 0) {
        const uint64_t hash = wire_take_u64(&hashes);
        TRY(wire_check(&s->cx, &hashes, hash <= INT64_MAX));
        TRY(u64map_put(&far->hashes, hash, 0) ? ST_OK : ctx_nomem(&s->cx, sizeof hash));
        far->digest += hash;
    }
    catalog_set_far_temp(s->engine->catalog, is_far_temporary);
    participant_place_temporaries(s, far->place);
    source_cache_clear(s);
    s->own->routines.is_stale = s->own->names.are_old = true; /* as after a definition */
    return ST_OK;
}
