/*
 * cli/migrate/sequences.c: the values of sequences, which logical replication leaves out (see migrate.h).
 */
#include "cli/migrate/migrate.h"

/*
 * Reads the sequences of `from`, 100 at a time, and gives those that the other side has as well to `take`, as a table s (id, value,
 * is_called). Only a query on the sequence itself tells the next value of one that has not been called.
 */
static Status for_each_batch(Migration *m, Endpoint *from, Status (*take)(Migration *m, const char *table))
{
    ClientRows queries, values;
    TRY(ASK(from, &queries,
            "SELECT string_agg(format('SELECT %%L, last_value, is_called FROM %%1$s', name), ' UNION ALL ') FROM"
            " (SELECT oid::regclass AS name, row_number() OVER () / 100 AS batch FROM pg_class WHERE relkind = 'S'"
            " AND relpersistence <> 't') s GROUP BY batch"));
    for (size_t i = 0; i < queries.n; i++) {
        TRY(ASK(from, &values,
                "SELECT string_agg(format('(to_regclass(%%L), %%L::int8, %%L::bool)', name, value, is_called), ',')"
                " FROM (%s) s (name, value, is_called)",
                rows_text(&queries, i, 0)));
        TRY(take(m, sql_format(&m->arena, "(VALUES %s) s (id, value, is_called) JOIN pg_sequence ON seqrelid = id",
                               rows_text(&values, 0, 0))));
    }
    return ST_OK;
}

#define IS_BEHIND "is_called AND ((value::numeric - pg_sequence_last_value(id)) * seqincrement > 0) IS NOT FALSE"

static Status set_values(Migration *m, const char *table)
{
    ClientRows names;
    const char *accepted = "''";
    TRY(ASK(receiver_of(m), &names, "SELECT 'VALUE of ' || id FROM %s", table));
    for (size_t i = 0; i < names.n; i++) {
        if (is_accepted(m, rows_text(&names, i, 0))) {
            accepted = sql_format(&m->arena, "%s, %L", accepted, rows_text(&names, i, 0));
        }
    }
    return RUN(receiver_of(m),
               "SELECT setval(id, value, is_called) FROM %s WHERE CASE WHEN 'VALUE of ' || id IN (%s) THEN " IS_BEHIND
               " ELSE true END",
               table, accepted);
}

Status sequences_copy(Migration *m)
{
    return for_each_batch(m, sender_of(m), set_values);
}

static Status advance_values(Migration *m, const char *table)
{
    return RUN(receiver_of(m), "SELECT setval(id, value) FROM %s WHERE " IS_BEHIND, table);
}

Status sequences_advance(Migration *m)
{
    return for_each_batch(m, sender_of(m), advance_values);
}

/* The sender is read second, so its values are the newer ones. */
static Status compare_values(Migration *m, const char *table, bool is_final)
{
    ClientRows query, differing;
    TRY(ASK(sender_of(m), &query,
            "SELECT string_agg(format('SELECT %%L, last_value::numeric + is_called::int * %%s, %%s, %%2$s,"
            " %%4$L::bool FROM %%5$s', 'VALUE of ' || id, seqincrement, value::numeric + is_called::int *"
            " seqincrement, seqcycle, id), ' UNION ALL ') FROM %s HAVING count(*) > 0",
            table));
    if (query.n == 0) {
        return ST_OK;
    }
    TRY(ASK(sender_of(m), &differing,
            "SELECT name, format('the sequence goes on with %%s in the %s, and with %%s in the %s', sent, received),"
            " cycles OR (sent > received) = (step > 0) FROM (%s) s (name, sent, received, step, cycles) WHERE sent <>"
            " received",
            sender_of(m)->address->role, receiver_of(m)->address->role, rows_text(&query, 0, 0)));
    for (size_t i = 0; i < differing.n; i++) {
        const char *object = rows_text(&differing, i, 0), *problem = rows_text(&differing, i, 1);
        if (rows_true(&differing, i, 2) && !is_final) {
            report_finding(m->report, SEVERITY_NOTE, object, problem,
                           m->is_back ? "back copies it." : "finish copies it.");
        } else {
            report_difference(m, object, problem, "Run start again to copy it.");
        }
    }
    return ST_OK;
}

static Status compare_finally(Migration *m, const char *table)
{
    return compare_values(m, table, true);
}

static Status compare_in_use(Migration *m, const char *table)
{
    return compare_values(m, table, false);
}

Status sequences_compare(Migration *m, bool is_final)
{
    return for_each_batch(m, receiver_of(m), is_final ? compare_finally : compare_in_use);
}
