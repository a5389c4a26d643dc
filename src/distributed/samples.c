/*
 * distributed/samples.c: both ends of CALL_SAMPLE (see samples.h).
 *
 * A request begins with its kind 1 and the table's OID 4.
 *
 *     COUNT   pages 4. The answer: rows 8
 *     VALUES  rows 4, the number of the first that is wanted 4, are_whole 1, attnums 4 each. The answer: for each row its
 *             number 4, and for each value a ValueTag 1 and then a field, a length 4 or nothing. It ends at PIECE_BYTES.
 *     STORE   for each column its attnum 4, its Figures, and three fields with the arrays; for each object of CREATE
 *             STATISTICS its OID 4, and three fields with its CatJointData. With FEATURE_CONTENT_STATISTICS a column may
 *             instead have EXTENDED 4, the OID of its index or 0 4, the same as above, and seven fields with its contents.
 */
#include "distributed/samples.h"

#include <math.h>

#include "catalog/shard/placement.h"
#include "catalog/statistics/row_sample.h"
#include "catalog/upgrade/features.h"
#include "distributed/link/wire.h"
#include "session/core.h"

enum { SCRATCH_BYTES = 64 * 1024, PIECE_BYTES = 16 * 1024 * 1024 };

/* The numbers of both are sent. */
typedef enum SampleRequest { SAMPLE_COUNT = 1, SAMPLE_VALUES = 2, SAMPLE_STORE = 3 } SampleRequest;
typedef enum ValueTag { SENT_NULL = 0, SENT_BYTES = 1, SENT_LONG = 2 } ValueTag;

enum { EXTENDED = 0 }; /* It is no attnum and no OID. */

typedef struct Figures {
    float null_fraction, distinct, correlation;
    int32_t width;
    uint32_t has_correlation;
} Figures;
STATIC_ASSERT(sizeof(Figures) == 20, "it is sent");

/* ---- asking ---- */

static GroupList other_owners(const Session *s, const CatRelation *rel)
{
    GroupList groups = rel->placement->colocation.groups;
    group_list_remove(&groups, session_group(s));
    return groups;
}

bool samples_are_gathered(const Session *s, const CatRelation *rel)
{
    return cat_is_distributed(rel) && s->engine->links != NULL &&
           feature_is_active(s->engine->catalog, FEATURE_SHARD_SAMPLES) &&
           (session_is_participant(s) || other_owners(s, rel).n > 0);
}

static Status ask(Session *s, const GroupList *groups, SampleRequest kind, const CatRelation *rel, Str rest,
                  CallAnswer *take, void *arg)
{
    StrBuf request;
    strbuf_init(&request, &s->budget);
    wire_put_u8(&request, kind);
    wire_put_u32(&request, rel->oid);
    strbuf_append(&request, rest.p, rest.len);
    const unsigned flags = kind == SAMPLE_STORE ? CALL_WRITES : 0u;
    const Status st = request.failed ? ctx_nomem(&s->cx, rest.len)
                                     : remote_call(s, groups, CALL_SAMPLE, flags, strbuf_str(&request), take, arg);
    strbuf_done(&request);
    return st;
}

typedef struct Counting {
    Ctx *cx;
    OtherRows others;
} Counting;

static Status take_count(void *counting, GroupId group, Str answer)
{
    Counting *c = counting;
    WireReader r = {.left = answer};
    const double rows = (double)wire_take_u64(&r);
    for (uint32_t i = 0; i < c->others.groups.n; i++) {
        c->others.rows[i] += c->others.groups.v[i] == group ? rows : 0;
    }
    c->others.total += rows;
    return wire_check(c->cx, &r, true);
}

Status samples_count(Session *s, const CatRelation *rel, uint32_t n_pages, OtherRows *out_others)
{
    Counting c = {.cx = &s->cx, .others.groups = other_owners(s, rel)};
    TRY(ask(s, &c.others.groups, SAMPLE_COUNT, rel, (Str){(const char *)&n_pages, sizeof n_pages}, take_count, &c));
    *out_others = c.others;
    return ST_OK;
}

typedef struct Fetching {
    Session *session;
    const CatRelation *rel;
    const SampledColumns *columns;
    GroupId group;
    uint32_t n_rows, next;
    StrBuf request, answer;
} Fetching;

static Status take_value(Ctx *cx, WireReader *r, PhysType phys, bool is_whole, HeapValue *out_value)
{
    const unsigned tag = wire_take_u8(r);
    const Str bytes = tag == SENT_BYTES ? wire_take_field(r) : STR_LIT("");
    HeapValue value = {.bytes = {0}, .state = HEAP_PRESENT};
    bool is_valid = true;
    if (tag == SENT_NULL) {
        value = heap_null();
    } else if (tag == SENT_LONG) {
        value.view.len = wire_take_u32(r);
        is_valid = !is_whole && phys == P_STR && value.view.len > SAMPLE_LONG_BYTES;
    } else if (phys == P_STR) {
        value = cat_str(bytes);
    } else {
        is_valid = bytes.len == phys_bytes(phys);
        memcpy(value.bytes, is_valid ? bytes.p : "", is_valid ? bytes.len : 0);
    }
    TRY(wire_check(cx, r, is_valid && tag <= SENT_LONG));
    *out_value = value;
    return ST_OK;
}

static Status take_row(Fetching *f, WireReader *r)
{
    Ctx *cx = &f->session->cx;
    const SampledColumns *c = f->columns;
    const uint32_t number = wire_take_u32(r);
    TRY(wire_check(cx, r, number >= f->next && number < f->n_rows));
    f->next = number + 1;
    for (uint32_t i = 0; i < c->n; i++) {
        TRY(take_value(cx, r, (PhysType)c->v[i]->value_type.phys, c->are_whole, &c->values[i]));
    }
    return ST_OK;
}

static Status keep_answer(void *fetching, GroupId group, Str answer)
{
    Fetching *f = fetching;
    (void)group;
    strbuf_reset(&f->answer);
    strbuf_append(&f->answer, answer.p, answer.len);
    return f->answer.failed ? ctx_nomem(&f->session->cx, answer.len) : ST_OK;
}

static Status ask_for_piece(Fetching *f)
{
    strbuf_reset(&f->request);
    wire_put_u32(&f->request, f->n_rows);
    wire_put_u32(&f->request, f->next);
    wire_put_u8(&f->request, f->columns->are_whole);
    for (uint32_t i = 0; i < f->columns->n; i++) {
        wire_put_u32(&f->request, (uint32_t)f->columns->v[i]->attnum);
    }
    TRY(f->request.failed ? ctx_nomem(&f->session->cx, f->request.len) : ST_OK);
    return ask(f->session, &(GroupList){1, {f->group}}, SAMPLE_VALUES, f->rel, strbuf_str(&f->request), keep_answer, f);
}

/* The group chooses its sample again for each piece, and gets the same rows unless the table has changed. */
static Status fetch_pieces(Fetching *f, Status (*take)(void *arg), void *arg)
{
    do {
        TRY(ask_for_piece(f));
        for (WireReader r = {.left = strbuf_str(&f->answer)}; r.left.len > 0;) {
            TRY(take_row(f, &r));
            TRY(take(arg));
        }
    } while (f->answer.len >= PIECE_BYTES);
    return ST_OK;
}

Status samples_fetch(Session *s, const CatRelation *rel, const SampledColumns *columns, GroupId group, uint32_t n_rows,
                     Status (*take)(void *arg), void *arg)
{
    Fetching f = {.session = s, .rel = rel, .columns = columns, .group = group, .n_rows = n_rows};
    strbuf_init(&f.request, &s->budget);
    strbuf_init(&f.answer, &s->budget);
    const Status st = fetch_pieces(&f, take, arg);
    strbuf_done(&f.answer);
    strbuf_done(&f.request);
    return st;
}

static void put_array(StrBuf *out, const StrView *array)
{
    wire_put_field(out, (Str){strview_ptr(array), array->len});
}

static void put_contents(StrBuf *out, const CatStatistics *x)
{
    put_array(out, &x->elements);
    put_array(out, &x->element_fractions);
    put_array(out, &x->element_counts);
    put_array(out, &x->ranges.bounds);
    put_array(out, &x->ranges.lengths);
    put_array(out, &x->boxes);
    wire_put_field(out, (Str){(const char *)&x->ranges.empty_fraction, sizeof x->ranges.empty_fraction});
}

void samples_put_statistics(StrBuf *out, Oid index, int16_t attnum, const CatStatistics *statistics)
{
    const CatStatistics *x = statistics;
    const bool is_extended =
        index != 0 || x->elements.len > 0 || x->element_counts.len > 0 || x->ranges.lengths.len > 0 || x->boxes.len > 0;
    if (is_extended) {
        wire_put_u32(out, EXTENDED);
        wire_put_u32(out, index);
    }
    const Figures figures = {x->null_fraction, x->distinct, x->correlation, x->width, x->has_correlation};
    wire_put_u32(out, (uint32_t)attnum);
    wire_put_field(out, (Str){(const char *)&figures, sizeof figures});
    put_array(out, &x->common);
    put_array(out, &x->common_fractions);
    put_array(out, &x->histogram);
    if (is_extended) {
        put_contents(out, x);
    }
}

void samples_put_joint(StrBuf *out, Oid object, const CatJointData *data)
{
    ASSERT(object >= OID_FIRST_NORMAL);
    wire_put_u32(out, object);
    wire_put_field(out, data->distinct);
    wire_put_field(out, data->dependencies);
    wire_put_field(out, data->common);
}

Status samples_share(Session *s, const CatRelation *rel, const StrBuf *statistics)
{
    const GroupList groups = other_owners(s, rel);
    TRY(statistics->failed ? ctx_nomem(&s->cx, statistics->len) : ST_OK);
    return statistics->len > 0 ? ask(s, &groups, SAMPLE_STORE, rel, strbuf_str(statistics), NULL, NULL) : ST_OK;
}

/* ---- serving ---- */

typedef struct Serving {
    Session *session;
    WireReader request;
    CatRelation *rel;
    Arena scratch;
    StrBuf *answer;
} Serving;

static Status poll_session(void *session)
{
    return ctx_poll(&((Session *)session)->cx);
}

static Status choose_rows(Serving *v, RowSample *out_sample)
{
    Session *s = v->session;
    const uint32_t max = wire_take_u32(&v->request);
    TRY(wire_check(&s->cx, &v->request, max > 0));
    return row_sample_choose(&(RowSampling){&s->cx, s->txn, v->rel, &v->scratch, poll_session, s}, max, out_sample);
}

static Status find_column(Serving *v, const WireReader *r, uint32_t attnum, const CatColumn **out_column)
{
    TRY(wire_check(&v->session->cx, r,
                   attnum >= 1 && attnum <= v->rel->n_columns && !v->rel->columns[attnum - 1].dropped));
    *out_column = &v->rel->columns[attnum - 1];
    return ST_OK;
}

static Status serve_count(Serving *v)
{
    RowSample sample = {0};
    TRY(choose_rows(v, &sample));
    wire_put_u64(v->answer, (uint64_t)sample.table_rows);
    return ST_OK;
}

static Status put_value(Serving *v, PhysType phys, bool is_whole, HeapValue value)
{
    Session *s = v->session;
    if (value.state == HEAP_NULL) {
        wire_put_u8(v->answer, SENT_NULL);
    } else if (!is_whole && phys == P_STR && value.view.len > SAMPLE_LONG_BYTES) {
        wire_put_u8(v->answer, SENT_LONG);
        wire_put_u32(v->answer, value.view.len);
    } else {
        TRY(value.state == HEAP_OVERFLOW ? txn_fetch_overflow(&s->cx, s->txn, v->rel->table, &value, s->cx.arena)
                                         : ST_OK);
        wire_put_u8(v->answer, SENT_BYTES);
        wire_put_field(v->answer,
                       phys == P_STR ? cat_get_str(&value) : (Str){(const char *)value.bytes, phys_bytes(phys)});
    }
    return ST_OK;
}

/* The rest of the request has the columns. Each is read for itself, as their order in the stored row may be another here. */
static Status put_row(Serving *v, uint32_t number, Tid tid, bool is_whole)
{
    Session *s = v->session;
    const size_t begin = v->answer->len;
    wire_put_u32(v->answer, number);
    for (WireReader r = v->request; r.left.len > 0;) {
        const CatColumn *column = NULL;
        HeapValue value;
        bool found = false;
        TRY(find_column(v, &r, wire_take_u32(&r), &column));
        ASSERT(column != NULL);
        TRY(txn_fetch(&s->cx, s->txn, v->rel->table, &v->rel->shape, tid, &column->physical, 1, &value, &found));
        if (!found) {
            v->answer->len = begin;
            break;
        }
        TRY(put_value(v, (PhysType)column->value_type.phys, is_whole, value));
    }
    return ctx_poll(&s->cx);
}

static Status serve_values(Serving *v)
{
    Session *s = v->session;
    RowSample sample = {0};
    TRY(choose_rows(v, &sample));
    const uint32_t first = wire_take_u32(&v->request);
    const bool is_whole = wire_take_u8(&v->request) != 0;
    Status st = wire_check(&s->cx, &v->request, true);
    Arena *outer = s->cx.arena;
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    s->cx.arena = &v->scratch;
    for (uint32_t i = first; i < sample.n && st == ST_OK && v->answer->len < PIECE_BYTES; i++) {
        arena_reset(&v->scratch);
        st = put_row(v, i, sample.tids[i], is_whole);
    }
    s->cx.arena = outer;
    txn_fresh_end(s->txn, fresh);
    return st;
}

static StrView take_array(WireReader *r)
{
    const Str bytes = wire_take_field(r);
    return bytes.len > 0 ? strview_make(bytes.p, (uint32_t)bytes.len) : (StrView){0};
}

static Status take_statistics(Serving *v, CatStatistics *out)
{
    Figures figures;
    const Str bytes = wire_take_field(&v->request);
    out->common = take_array(&v->request);
    out->common_fractions = take_array(&v->request);
    out->histogram = take_array(&v->request);
    TRY(wire_check(&v->session->cx, &v->request, bytes.len == sizeof figures));
    memcpy(&figures, bytes.p, sizeof figures);
    out->null_fraction = figures.null_fraction;
    out->distinct = figures.distinct;
    out->correlation = figures.correlation;
    out->width = figures.width;
    out->has_correlation = figures.has_correlation != 0;
    return ST_OK;
}

static Status take_contents(Serving *v, CatStatistics *io)
{
    io->elements = take_array(&v->request);
    io->element_fractions = take_array(&v->request);
    io->element_counts = take_array(&v->request);
    io->ranges.bounds = take_array(&v->request);
    io->ranges.lengths = take_array(&v->request);
    io->boxes = take_array(&v->request);
    const Str bytes = wire_take_field(&v->request);
    TRY(wire_check(&v->session->cx, &v->request, bytes.len == sizeof io->ranges.empty_fraction));
    memcpy(&io->ranges.empty_fraction, bytes.p, bytes.len);
    return ST_OK;
}

/* An index that is being created or dropped concurrently may be missing here. */
static Status store_key(Serving *v, Oid index, uint32_t attnum, const CatStatistics *statistics)
{
    Session *s = v->session;
    for (const CatIndex *x = v->rel->indexes; x < v->rel->indexes + v->rel->n_indexes; x++) {
        if (x->oid == index) {
            TRY(wire_check(&s->cx, &v->request,
                           attnum >= 1 && attnum <= x->n_keys && x->columns[attnum - 1].attnum == 0));
            return catalog_set_key_statistics(&s->cx, &s->view, v->rel, x, attnum - 1, statistics);
        }
    }
    return ST_OK;
}

/* `first` is the column's attnum, or EXTENDED. */
static Status store_column(Serving *v, uint32_t first)
{
    Session *s = v->session;
    const Oid index = first == EXTENDED ? wire_take_u32(&v->request) : 0;
    const uint32_t attnum = first == EXTENDED ? wire_take_u32(&v->request) : first;
    const CatColumn *column = NULL;
    CatStatistics x = {0};
    TRY(take_statistics(v, &x));
    if (first == EXTENDED) {
        TRY(take_contents(v, &x));
    }
    if (index != 0) {
        return store_key(v, index, attnum, &x);
    }
    TRY(find_column(v, &v->request, attnum, &column));
    ASSERT(column != NULL);
    return catalog_set_column_statistics(&s->cx, &s->view, v->rel, column->attnum, &x);
}

static Status store_joint(Serving *v, Oid object)
{
    Session *s = v->session;
    CatJointDefinition *objects = NULL;
    CatJointData data;
    uint32_t n = 0, i = 0;
    data.distinct = wire_take_field(&v->request);
    data.dependencies = wire_take_field(&v->request);
    data.common = wire_take_field(&v->request);
    TRY(catalog_joint_definitions(&s->cx, &s->view, v->rel->oid, &objects, &n));
    while (i < n && objects[i].oid != object) {
        i++;
    }
    TRY(wire_check(&s->cx, &v->request, i < n));
    return catalog_set_joint_statistics(&s->cx, &s->view, &objects[i], &data);
}

/* The coordinator's ANALYZE has locked the table here, unless SKIP_LOCKED has found it busy. */
static Status serve_store(Serving *v, const LockTag *tag)
{
    while (v->request.left.len > 0 && lock_held(txn_lock_owner(v->session->txn), tag, LOCK_SHARE_UPDATE_EXCLUSIVE)) {
        const uint32_t which = wire_take_u32(&v->request);
        TRY(which >= OID_FIRST_NORMAL ? store_joint(v, which) : store_column(v, which));
    }
    return ST_OK;
}

static Status serve_locked(Serving *v, unsigned kind, Oid table, const LockTag *tag)
{
    Session *s = v->session;
    TRY(catalog_relation(&s->cx, &s->view, table, &v->rel));
    TRY(wire_check(&s->cx, &v->request, cat_is_distributed(v->rel) && v->rel->table != NULL));
    switch (kind) {
    case SAMPLE_COUNT: return serve_count(v);
    case SAMPLE_VALUES: return serve_values(v);
    case SAMPLE_STORE: return serve_store(v, tag);
    default: return wire_check(&s->cx, &v->request, false);
    }
}

Status samples_serve(Session *s, Str request, StrBuf *answer)
{
    Serving v = {.session = s, .request.left = request, .answer = answer};
    const unsigned kind = wire_take_u8(&v.request);
    const Oid table = wire_take_u32(&v.request);
    TRY(wire_check(&s->cx, &v.request, s->txn != NULL && s->view.database != 0 && table >= OID_FIRST_NORMAL));
    const LockTag tag = lock_tag_table(s->view.database, table);
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, -1));
    arena_init(&v.scratch, &s->budget, SCRATCH_BYTES);
    const Status st = serve_locked(&v, kind, table, &tag);
    arena_done(&v.scratch);
    catalog_release(v.rel);
    (void)lock_release(txn_lock_owner(s->txn), &tag, LOCK_ACCESS_SHARE);
    return st == ST_OK && answer->failed ? ctx_nomem(&s->cx, answer->len) : st;
}
