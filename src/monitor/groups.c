/*
 * monitor/groups.c: the workload of the node's replicas of other groups than home, whose sessions run in engines of
 * their own.
 *
 * Each listed metric rustdb_X of such an engine becomes rustdb_group_X, with the label `group`. The counters are not
 * added to home's, because their sum would fall when a replica leaves the node.
 */
#include "monitor/monitor_int.h"
#include "session/cluster/group_ops.h"
#include "session/replica/engine_cluster.h"

#define PREFIX "rustdb_"

static const char *const FAMILIES[] = {PREFIX "queries_total",
                                       PREFIX "errors_total",
                                       PREFIX "logins_total",
                                       PREFIX "transactions_total",
                                       PREFIX "rollbacks_total",
                                       PREFIX "rows_total",
                                       PREFIX "temp_written_bytes_total",
                                       PREFIX "buffer_hits_total",
                                       PREFIX "buffer_misses_total",
                                       PREFIX "sessions",
                                       PREFIX "oldest_transaction_seconds",
                                       PREFIX "lock_waiting_sessions",
                                       PREFIX "lock_waits_total",
                                       PREFIX "deadlocks_total",
                                       PREFIX "prepared_transactions",
                                       PREFIX "purge_lag_seconds",
                                       PREFIX "wal_bytes_total",
                                       PREFIX "event_store_bytes",
                                       PREFIX "event_store_limit_bytes",
                                       PREFIX "event_consumers_lost_total",
                                       PREFIX "replication_slots",
                                       PREFIX "replication_lag_bytes",
                                       PREFIX "projection_lag_seconds",
                                       PREFIX "projection_failures_total"};

/* The format wants all lines of a family together. */
typedef struct Export {
    Ctx *cx;
    StrBuf text; /* of one engine */
    StrBuf families[ARRAY_LEN(FAMILIES)];
    bool has_samples[ARRAY_LEN(FAMILIES)];
} Export;

/* Returns ARRAY_LEN(FAMILIES) for a metric that is not listed. */
static size_t family_of(Str name)
{
    size_t i = 0;
    while (i < ARRAY_LEN(FAMILIES) && !str_eq(name, str_from(FAMILIES[i]))) {
        i++;
    }
    return i;
}

/* The line ends with a line break, and is a sample or begins with "# HELP " or "# TYPE ". */
static void add_line(Export *x, GroupId group, const char *line, const char *end)
{
    const bool is_comment = line[0] == '#';
    const char *name = is_comment ? line + strlen("# HELP ") : line;
    const char *rest = name + strcspn(name, " {\n");
    const size_t family = family_of((Str){name, (size_t)(rest - name)});
    if (family == ARRAY_LEN(FAMILIES) || (is_comment && x->has_samples[family])) {
        return;
    }
    StrBuf *out = &x->families[family];
    strbuf_append(out, line, (size_t)(name - line));
    strbuf_printf(out, PREFIX "group_%s", FAMILIES[family] + strlen(PREFIX));
    if (!is_comment) {
        const bool has_labels = rest[0] == '{';
        strbuf_printf(out, "{group=\"%u\"%c", group, has_labels ? ',' : '}');
        rest += has_labels;
        x->has_samples[family] = true;
    }
    strbuf_append(out, rest, (size_t)(end - rest));
}

static Status add_engine(void *arg, GroupId group, Engine *e)
{
    Export *x = arg;
    strbuf_reset(&x->text);
    TRY(workload_write_metrics(x->cx, e, &x->text));
    if (x->text.failed) {
        return ctx_nomem(x->cx, x->text.len);
    }
    for (const char *line = x->text.p, *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        add_line(x, group, line, end + 1);
    }
    return ST_OK;
}

Status other_groups_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    const EngineCluster *cluster = engine_cluster(e);
    if (cluster == NULL || cluster->groups == NULL || cluster->further_group != 0) {
        return ST_OK;
    }
    Export x = {.cx = cx};
    strbuf_init(&x.text, cx->budget);
    for (size_t i = 0; i < ARRAY_LEN(FAMILIES); i++) {
        strbuf_init(&x.families[i], cx->budget);
    }
    const Status st = cluster->groups->each_engine(cluster->groups_arg, add_engine, &x);
    for (size_t i = 0; i < ARRAY_LEN(FAMILIES); i++) {
        strbuf_append(out, x.families[i].p, x.families[i].len);
        out->failed |= x.families[i].failed;
        strbuf_done(&x.families[i]);
    }
    strbuf_done(&x.text);
    return st;
}
