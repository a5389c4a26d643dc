/*
 * monitor/stale_indexes.c: tells the operator of indexes that a change of ICU has made stale (catalog/objects/collation.h).
 */
#include "base/observe/metrics_text.h"
#include "base/try.h"
#include "catalog/objects/stale_indexes.h"
#include "monitor/monitor_int.h"

typedef struct StaleCount {
    CatView *view;
    Log *log; /* NULL: only count */
    unsigned count;
} StaleCount;

static Status count_index(void *arg, Ctx *cx, const CatRelation *table, const CatIndex *index)
{
    (void)cx, (void)table, (void)index;
    ++*(unsigned *)arg;
    return ST_OK;
}

static Status count_in_database(void *arg, Ctx *cx, const CatRow *row)
{
    StaleCount *stale = arg;
    const Str name = cat_get_str(&row->values[pg_database_datname]);
    unsigned n = 0;
    TRY(catalog_each_stale_index(cx, stale->view, cat_get_oid(&row->values[pg_database_oid]), count_index, &n));
    stale->count += n;
    if (n > 0 && stale->log != NULL) {
        log_line(stale->log, LOG_WARNING,
                 "database \"%.*s\" has %u %s built with another version of ICU, GEOS or PROJ: writes to their tables "
                 "fail until REINDEX; the view rustdb_stale_indexes lists them",
                 (int)name.len, name.p, n, n == 1 ? "index that was" : "indexes that were");
    }
    return ST_OK;
}

static Status count_all(void *arg, Ctx *cx, CatView *v)
{
    ((StaleCount *)arg)->view = v;
    return cat_scan(cx, v, CAT_pg_database, count_in_database, arg);
}

void stale_indexes_warn(Ctx *cx, Engine *e)
{
    StaleCount stale = {.log = engine_log(e)};
    if (engine_transact(cx, e, count_all, &stale, NULL) != ST_OK) {
        log_error(stale.log, LOG_WARNING, cx->err, "looking for indexes of another version of ICU");
        err_clear(cx->err);
    }
}

void stale_indexes_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    StaleCount stale = {0};
    if (engine_transact(cx, e, count_all, &stale, NULL) != ST_OK) {
        err_clear(cx->err);
        return;
    }
    metrics_write_gauge(out, "rustdb_stale_indexes",
                        "Indexes that were built with another version of ICU, GEOS or PROJ.", stale.count);
}
