/*
 * cli/migrate/large_objects.c: logical replication leaves them out, so they are compared by their digests, and copied.
 */
#include "cli/migrate/loss.h"

#define PIECE_BYTES "1048576"

/* For each object: its OID, the digests of its pieces, and the statements that give it its owner, rights and comment. */
static const char OBJECTS[] =
    "WITH RECURSIVE pieces (id, n, digest, bytes) AS (SELECT oid, -1::int8, '', " PIECE_BYTES
    " FROM pg_largeobject_metadata UNION ALL SELECT id, n + 1, md5(lo_get(id, (n + 1) * " PIECE_BYTES ", " PIECE_BYTES
    ")), length(lo_get(id, (n + 1) * " PIECE_BYTES ", " PIECE_BYTES ")) FROM pieces WHERE bytes = " PIECE_BYTES ")"
    " SELECT oid, digest, concat(format('ALTER LARGE OBJECT %s OWNER TO %s; COMMENT ON LARGE OBJECT %1$s IS %3$L;',"
    " oid, lomowner::regrole, obj_description(oid, 'pg_largeobject')), (SELECT string_agg(DISTINCT format(' GRANT %s"
    " ON LARGE OBJECT %s TO %s%s;', privilege_type, oid, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE"
    " grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END) COLLATE \"C\", '') FROM"
    " aclexplode(lomacl) WHERE grantee <> lomowner), (SELECT string_agg(format(' REVOKE %s ON LARGE OBJECT %s FROM "
    "%s;',"
    " p, oid, lomowner::regrole), '' ORDER BY p) FROM unnest('{SELECT,UPDATE}'::text[]) p WHERE lomacl IS NOT NULL AND"
    " NOT EXISTS (SELECT FROM aclexplode(lomacl) WHERE grantee = lomowner AND privilege_type = p))),"
    " n_pieces FROM pg_largeobject_metadata JOIN (SELECT id,"
    " md5(string_agg(digest, '' ORDER BY n)) AS digest, max(n) + 1 AS n_pieces FROM pieces GROUP BY id) d ON id = oid"
    " ORDER BY oid";

Status large_objects_version(Migration *m, ClientRows *out_rows)
{
    return ASK(sender_of(m), out_rows, "SELECT 'pg_largeobject', sum(hashtextextended(o::text, 0)) FROM (%s) o",
               OBJECTS);
}

static Status copy_object(Migration *m, const ClientRows *objects, size_t i)
{
    const char *id = rows_text(objects, i, 0);
    TRY(RUN(receiver_of(m), "SELECT lo_create(%L)", id));
    TRY(endpoint_define(receiver_of(m), rows_text(objects, i, 2)));
    for (int64_t n = 0; n < rows_number(objects, i, 3); n++) {
        const ArenaMark sender_mark = arena_mark(&sender_of(m)->arena),
                        receiver_mark = arena_mark(&receiver_of(m)->arena);
        const char *offset = arena_printf(&receiver_of(m)->arena, "%lld::int8 * " PIECE_BYTES, (long long)n);
        ClientRows piece;
        TRY(ASK(sender_of(m), &piece, "SELECT lo_get(%L, %s, " PIECE_BYTES ")", id, offset));
        TRY(RUN(receiver_of(m), "SELECT lo_put(%L, %s, %L)", id, offset, rows_text(&piece, 0, 0)));
        arena_rewind(&sender_of(m)->arena, sender_mark);
        arena_rewind(&receiver_of(m)->arena, receiver_mark);
    }
    return ST_OK;
}

/* M13: the old contents go in the transaction that brings the new ones. */
static Status remove_object(Migration *m, const char *id, const char *object, const char *digest)
{
    TRY(loss_refuse(m, receiver_of(m), &(Doomed){.kind = DOOMED_LARGE_OBJECT, .object = object, .digest = digest}));
    return RUN(receiver_of(m), "SELECT lo_unlink(%L)", id);
}

static bool is_same(const ClientRows *there, size_t i, const ClientRows *here, size_t k)
{
    return strcmp(rows_text(there, i, 1), rows_text(here, k, 1)) == 0 &&
           strcmp(rows_text(there, i, 2), rows_text(here, k, 2)) == 0;
}

Status large_objects_compare(Migration *m, bool copies)
{
    ClientRows there, here;
    TRY(ASK(sender_of(m), &there, "BEGIN ISOLATION LEVEL REPEATABLE READ; %s", OBJECTS));
    TRY(ASK(receiver_of(m), &here, "%s", OBJECTS));
    if (copies) {
        TRY(delivered_note_large_objects(m, &there));
    }
    if (there.n > 0 && copies) {
        report_activity(m->report, "copying large objects", "objects", (int64_t)there.n);
    }
    for (size_t i = 0, k = 0; i < there.n || k < here.n;) {
        const int64_t order = i == there.n  ? 1
                              : k == here.n ? -1
                                            : rows_number(&there, i, 0) - rows_number(&here, k, 0);
        const char *id = order <= 0 ? rows_text(&there, i, 0) : rows_text(&here, k, 0);
        const bool differs = order != 0 || !is_same(&there, i, &here, k);
        const char *object = differs ? sql_format(&m->arena, "LARGE OBJECT %s", id) : NULL;
        if (differs && copies && !(order >= 0 && is_accepted(m, object))) {
            TRY(RUN(receiver_of(m), "BEGIN"));
            if (order >= 0) {
                TRY(remove_object(m, id, object, rows_text(&here, k, 1)));
            }
            TRY(order <= 0 ? copy_object(m, &there, i) : ST_OK);
            TRY(RUN(receiver_of(m), "COMMIT"));
        } else if (differs) {
            report_difference(m, object, difference_text(m->is_back ? -order : order), NULL);
        }
        report_advance(m->report, order <= 0);
        i += order <= 0;
        k += order >= 0;
    }
    return RUN(sender_of(m), "COMMIT");
}
