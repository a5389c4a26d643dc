/*
 * session/constraint/references.c: foreign keys (PostgreSQL's ri_triggers.c), and unique keys that are deferrable.
 *
 * Key idea: what can be settled when a row is written is settled there, through the indexes: a referencing row finds and locks the row it
 * references; a referenced row that changes or goes asks whether anybody references it. That is nearly always the end of it. What is left
 * becomes an event, done by SQL statements (reference_queries.h) when the statement has ended (or, deferred, at COMMIT): a key that was not there may be by then, and
 * actions such as CASCADE change rows, which makes events in turn. Deferrable unique keys make events too
 * (unique_keys.c). Deferred events wait in deferred.c.
 *
 * F1  A row that is referenced by a committed row exists: who writes the referencing one holds KEY SHARE on the referenced one until its end,
 *     which conflicts with deleting it and with changing its key.
 * F2  Events hold copies of keys, not addresses: what counts at the end is whether some row still has the key.
 *
 * F1 holds while the key's triggers fire. Whether they do is decided when the row is written, as in PostgreSQL.
 */
#include "access/numeric_view.h"
#include "access/heap/rows_ahead.h"
#include "catalog/method/long_key.h"
#include "catalog/objects/trigger.h"
#include "catalog/partition/key_parts.h"
#include "catalog/partition/partition.h"
#include "catalog/rights/policy.h"
#include "catalog/shard/placement.h"
#include "os/thread.h"
#include "session/cluster/distribution.h"
#include "session/constraint/generations.h"
#include "session/constraint/reference_queries.h"
#include "session/core.h"
#include "txn/serial/serial.h"
#include "types/text/collator.h"

/* ---- the session's part ---- */

static Status expect_rows(void *session, const CatRelation *rel, const HeapValue *const *rows, uint32_t n);

void references_init(Session *s)
{
    References *r = &s->own->references;
    r->hooks = (ExecReferences){
        .arg = s, .changed = references_changed, .moved = references_moved, .repeated = references_repeated, .expect = expect_rows};
    check_queue_init(&r->events, &s->budget);
    u64map_init(&r->constraints, &s->budget);
    deferred_init(s);
    triggers_init(s);
}

void references_done(Session *s)
{
    References *r = &s->own->references;
    references_clear(s);
    u64map_done(&r->constraints);
    check_queue_done(&r->events);
    deferred_done(s);
    triggers_done(s);
    if (s->own->cluster.shard_writes != NULL) {
        distribution(s)->writes_done(s);
    }
}

/*
 * Where the events of the statement that is under way begin (R3). A participant runs the coordinator's nested statements in one frame. It
 * must not settle an enclosing statement's events under a savepoint, whose rollback would undo their actions and not bring them back.
 */
static uint64_t events_from(const Session *s)
{
    const Block *b = &s->own->block;
    const bool is_guarded = UNLIKELY(s->own->cluster.participant != NULL) && b->savepoints.n > 0;
    const uint64_t queued = is_guarded ? b->savepoints.v[b->savepoints.n - 1].deferred.queued : 0;
    return queued > s->own->frame->events_from ? queued : s->own->frame->events_from;
}

static void forget_events(Session *s, uint64_t from)
{
    CheckQueue *events = &s->own->references.events;
    if (check_queue_end(events) >= from) {
        check_queue_cut(events, from);
    }
    triggers_forget(s, s->own->frame->depth);
}

void references_back_to(Session *s, DeferredMark mark)
{
    forget_events(s, s->own->frame->events_from);
    deferred_back_to(s, mark);
    if (s->own->cluster.shard_writes != NULL) {
        distribution(s)->writes_back(s, false);
    }
}

void references_end(Session *s)
{
    check_queue_cut(&s->own->references.events, 0);
    triggers_forget(s, 0);
    deferred_back_to(s, (DeferredMark){0});
    if (UNLIKELY(s->own->cluster.shard_writes != NULL)) {
        distribution(s)->writes_back(s, true);
    }
}

/* ---- keys ---- */

static bool take_key(const CatRelation *rel, const int16_t *attnums, uint16_t n, const HeapValue *row, HeapValue *out,
                     uint16_t *out_nulls)
{
    *out_nulls = 0;
    for (uint16_t i = 0; i < n; i++) {
        out[i] = row[rel->columns[attnums[i] - 1].physical];
        *out_nulls = (uint16_t)(*out_nulls + (out[i].state == HEAP_NULL));
    }
    return *out_nulls == 0;
}

static bool same_key(const CatRelation *rel, const int16_t *attnums, uint16_t n, const HeapValue *a, const HeapValue *b)
{
    const HeapLayout *l = heap_newest(&rel->shape);
    for (uint16_t i = 0; i < n; i++) {
        const HeapColumn *c = &l->columns[rel->columns[attnums[i] - 1].physical];
        const bool has_two_forms = c->width == HEAP_STRING && rel->columns[attnums[i] - 1].value_type.oid == OID_NUMERIC;
        if (a[i].state != b[i].state ||
            (a[i].state == HEAP_PRESENT &&
             !(has_two_forms ? numeric_views_match(&a[i].view, &b[i].view) : heap_value_eq(c->width, &a[i], &b[i])))) {
            return false;
        }
    }
    return true;
}

static bool same_type(const ValueType *a, const ValueType *b)
{
    return a->oid == b->oid && a->phys == b->phys && (a->oid != OID_NUMERIC || a->typmod == b->typmod) &&
           collator_same_equality(a->collator, b->collator);
}

/*
 * The key of an index that begins with the columns of the foreign key, in whatever order: a prefix where it has more. `from` has the values, of
 * these columns of another table. *out_usable false: the index begins with others, they are of other types, or the key is long.
 */
static Status index_key(Session *s, const CatIndex *x, const int16_t *attnums, uint16_t n, const CatRelation *from,
                        const int16_t *from_attnums, const HeapValue *key, StrBuf *out, bool *out_usable)
{
    *out_usable = x->sections == NULL && x->n_keys >= n && x->valid && x->stale_icu == 0 &&
                  x->expressions == NULL && x->predicate == NULL;
    strbuf_reset(out);
    for (uint16_t k = 0; k < n && *out_usable; k++) {
        uint16_t i = 0;
        while (i < n && attnums[i] != x->columns[k].attnum) {
            i++;
        }
        *out_usable = i < n && same_type(&x->columns[k].type, &from->columns[from_attnums[i] - 1].value_type);
        if (*out_usable) {
            cat_key_append(&x->columns[k], &key[i], out);
        }
    }
    *out_usable &= out->len < KEY_HEAD_BYTES;
    return out->failed ? ctx_nomem(&s->cx, out->len) : ST_OK;
}

/* ---- events ---- */

Status references_add_event(Session *s, bool deferred, const RefEvent *e)
{
    return deferred ? deferred_add(s, e) : check_queue_add(s, &s->own->references.events, e);
}

/* rel and attnums say what the keys' values are. */
static Status add_event(Session *s, bool deferred, RefEvent e, const CatRelation *rel, const int16_t *attnums)
{
    for (uint16_t i = 0; i < e.n; i++) {
        e.strings |= (uint32_t)(rel->columns[attnums[i] - 1].value_type.phys == P_STR) << i;
    }
    return references_add_event(s, deferred, &e);
}

/* ---- errors ---- */

static Status put_key(Session *s, const CatRelation *rel, const int16_t *attnums, const CatRelation *types,
                      const int16_t *type_attnums, uint16_t n, const HeapValue *key, StrBuf *out)
{
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    for (uint16_t i = 0; i < n; i++) {
        strbuf_printf(out, "%s%s", i == 0 ? "(" : ", ", rel->columns[attnums[i] - 1].name);
    }
    for (uint16_t i = 0; i < n; i++) {
        HeapValue v = key[i];
        strbuf_puts(out, i == 0 ? ")=(" : ", ");
        TRY(type_out(&fx, &types->columns[type_attnums[i] - 1].value_type, v.bytes, out));
    }
    strbuf_putc(out, ')');
    return out->failed ? ctx_nomem(&s->cx, out->len) : ST_OK;
}

/* Keys are shown to those who may read the columns that they are in. */
static Status may_read_key(Session *s, const CatRelation *rel, const int16_t *attnums, uint16_t n, bool *out)
{
    CatColumnUse uses[CAT_INDEX_COLUMNS_MAX];
    bool secured = false;
    TRY(catalog_row_security(&s->cx, &s->view, rel, s->role, &secured));
    for (uint16_t i = 0; i < n; i++) {
        uses[i] = (CatColumnUse){rel->oid, attnums[i], ACL_SELECT, 0};
    }
    Status st = catalog_may_use_columns(&s->cx, &s->view, rel, ACL_SELECT, uses, n, 0);
    *out = st == ST_OK && !secured;
    if (st == ST_INSUFFICIENT_PRIVILEGE) {
        err_clear(&s->error);
        return ST_OK;
    }
    return st;
}

static Status violation(Session *s, const CatRelation *child, const CatRelation *parent, const CatConstraint *c,
                        const RefEvent *e)
{
    StrBuf text;
    CatObject schema;
    bool by_child = e->action == '\0';
    strbuf_init(&text, &s->budget);
    const CatRelation *rel = by_child ? child : parent;
    bool may_read;
    Status st = may_read_key(s, rel, by_child ? c->keys : c->ref_keys, e->n, &may_read);
    strbuf_puts(&text, "Key ");
    st = !may_read || st != ST_OK ? st
         : by_child               ? put_key(s, child, c->keys, child, c->keys, e->n, e->key, &text)
                                  : put_key(s, parent, c->ref_keys, parent, c->ref_keys, e->n, e->key, &text);
    st = st == ST_OK ? catalog_object(&s->cx, &s->view, CAT_SCHEMA, child->schema, &schema) : st;
    if (st == ST_OK) {
        st = by_child
                 ? err_set(&s->error, ST_FOREIGN_KEY_VIOLATION,
                           "insert or update on table \"%s\" violates foreign key constraint \"%s\"", child->name,
                           c->name)
                 : err_set(&s->error, ST_FOREIGN_KEY_VIOLATION,
                           "update or delete on table \"%s\" violates foreign key constraint \"%s\" on table \"%s\"",
                           parent->name, c->name, child->name);
        err_detail(&s->error,
                   by_child ? "%s is not present in table \"%s\"." : "%s is still referenced from table \"%s\".",
                   may_read ? text.p : "Key", by_child ? parent->name : child->name);
        err_object(&s->error, schema.name, child->name, NULL, c->name);
    }
    strbuf_done(&text);
    return st;
}

/* ---- statements with several changes ---- */

static bool may_change_both_sides(const Plan *p)
{
    const LogicalStatement *l = p->logical;
    uint32_t n_changes = l->query->root->kind == LOGICAL_MODIFY;
    bool has_parent = false, has_child = false;
    for (uint32_t i = 0; i < l->query->n_ctes; i++) {
        n_changes += l->query->ctes[i].query->root->kind == LOGICAL_MODIFY;
    }
    for (uint32_t i = 0; n_changes > 1 && i < l->n_relations; i++) {
        has_parent |= l->lock_modes[i] >= LOCK_ROW_EXCLUSIVE && l->relations[i]->n_references > 0;
        has_child |= l->lock_modes[i] >= LOCK_ROW_EXCLUSIVE && l->relations[i]->has_foreign_key;
    }
    return has_parent && has_child;
}

bool references_keep_order(const Session *s)
{
    const Portal *running = frames_portal(s);
    return (running != NULL && running->plan != NULL && may_change_both_sides(running->plan)) ||
           (UNLIKELY(s->own->cluster.participant != NULL) && distribution(s)->keeps_event_order(s));
}

static bool changes_children(char action)
{
    return action != 'a' && action != 'r';
}

/* ---- when a row is written: the referencing side ---- */

static Status lock_key(Session *s, const CatRelation *parent, const CatIndex *x, BTreeBytes key, bool *out_found)
{
    const PageMark pages = page_mark(&s->cx);
    TRY(txn_lock_key(&s->cx, s->txn, x->tree, parent->table, key, s->own->block.savepoints.n > 0, out_found));
    relation_count_lookup(table_changes_of(s, x->oid), &s->cx, pages, *out_found, *out_found);
    return ST_OK;
}

/* The partition that takes the key, or 0 if it takes a query to tell. A unique key has all columns of the partition key. */
static Status route_key(Session *s, const CatRelation *child, const CatRelation *parent, const CatConstraint *c,
                        const HeapValue *key, Oid *out_partition)
{
    const CatPartitioning *p = parent->partitioning;
    BoundValue values[PARTITION_KEYS_MAX];
    uint32_t number = PARTITION_NONE;
    StrBuf scratch;
    *out_partition = 0;
    for (uint16_t k = 0; k < p->key.n_keys; k++) {
        uint16_t i = 0;
        while (i < c->n_keys && c->ref_keys[i] != p->key.columns[k].attnum) {
            i++;
        }
        if (i == c->n_keys || !same_type(&p->key.columns[k].type, &child->columns[c->keys[i] - 1].value_type)) {
            return ST_OK;
        }
        values[k].kind = BOUND_VALUE;
        memcpy(&values[k].value, key[i].bytes, phys_bytes((PhysType)p->key.columns[k].type.phys));
    }
    strbuf_init(&scratch, &s->budget);
    const Status st = partition_find(&s->cx, p, values, &scratch, &number);
    strbuf_done(&scratch);
    *out_partition = st == ST_OK && number != PARTITION_NONE && !p->partitions[number].detaching ? p->partitions[number].oid : 0;
    return st;
}

static const CatIndex *index_below(const CatRelation *partition, Oid parent_index)
{
    for (uint16_t i = 0; i < partition->n_indexes; i++) {
        if (partition->indexes[i].parent == parent_index) {
            return &partition->indexes[i];
        }
    }
    return NULL;
}

static Status find_parent(Session *s, const CatRelation *child, const CatConstraint *c, const HeapValue *key,
                          bool *out_found);

/* Goes on as if the foreign key referenced the key's partition, whose columns may have other numbers. */
static Status find_in_partition(Session *s, const CatRelation *child, const CatRelation *parent, const CatIndex *index,
                                const CatConstraint *c, const HeapValue *key, bool *out_found)
{
    int16_t ref_keys[CAT_INDEX_COLUMNS_MAX] = {0};
    CatConstraint part = {.n_keys = c->n_keys, .keys = c->keys, .ref_keys = ref_keys};
    CatRelation *partition = NULL;
    TRY(route_key(s, child, parent, c, key, &part.ref_table));
    if (part.ref_table == 0 || !os_stack_ok(OS_STACK_RESERVE)) {
        return ST_OK;
    }
    TRY(catalog_open_oid(&s->cx, &s->view, part.ref_table, LOCK_ROW_SHARE, &partition));
    const CatIndex *below = index_below(partition, index->oid);
    for (uint16_t k = 0; below != NULL && k < index->n_keys; k++) {
        for (uint16_t i = 0; i < c->n_keys; i++) {
            ref_keys[i] = c->ref_keys[i] == index->columns[k].attnum ? below->columns[k].attnum : ref_keys[i];
        }
    }
    part.index = below != NULL ? below->oid : 0;
    catalog_release(partition);
    return find_parent(s, child, &part, key, out_found);
}

/* Locks the referenced row by way of its index. *out_found false: it takes a query to tell. */
static Status find_parent(Session *s, const CatRelation *child, const CatConstraint *c, const HeapValue *key,
                          bool *out_found)
{
    CatRelation *parent;
    StrBuf bytes;
    bool usable = false;
    *out_found = false;
    if (c->has_period) { /* Several rows may cover it together. */
        return ST_OK;
    }
    TRY(catalog_open_oid(&s->cx, &s->view, c->ref_table, LOCK_ROW_SHARE, &parent));
    strbuf_init(&bytes, &s->budget);
    Status st = ST_OK;
    for (uint16_t i = 0; i < parent->n_indexes && st == ST_OK; i++) {
        const CatIndex *x = &parent->indexes[i];
        if (x->oid == c->index && parent->partitioning != NULL) {
            st = find_in_partition(s, child, parent, x, c, key, out_found);
        } else if (x->oid == c->index) {
            st = index_key(s, x, c->ref_keys, c->n_keys, child, c->keys, key, &bytes, &usable);
            BTreeBytes k = {(const uint8_t *)bytes.p, (uint32_t)bytes.len};
            st = st == ST_OK && usable ? lock_key(s, parent, x, k, out_found) : st;
        }
    }
    strbuf_done(&bytes);
    catalog_release(parent);
    return st;
}

static Status mixed_nulls(Session *s, const CatRelation *child, const CatConstraint *c)
{
    CatObject schema;
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, child->schema, &schema));
    Status st =
        err_set(&s->error, ST_FOREIGN_KEY_VIOLATION,
                "insert or update on table \"%s\" violates foreign key constraint \"%s\"", child->name, c->name);
    err_detail(&s->error, "MATCH FULL does not allow mixing of null and nonnull key values.");
    err_object(&s->error, schema.name, child->name, NULL, c->name);
    return st;
}

static Status child_written(Session *s, const CatRelation *rel, const CatConstraint *c, const HeapValue *old_row,
                            const HeapValue *new_row)
{
    HeapValue key[32], old[32];
    uint16_t nulls;
    bool found = false;
    const RefEvent e = {.constraint = c->oid, .child = rel->oid, .parent = c->ref_table, .n = c->n_keys, .key = key};
    if (!take_key(rel, c->keys, c->n_keys, new_row, key, &nulls)) {
        if (c->match != 'f' || nulls == c->n_keys) {
            return ST_OK;
        }
        return add_event(s, references_are_deferred(s, c), e, rel, c->keys); /* an action may yet change the row */
    }
    if (old_row != NULL && take_key(rel, c->keys, c->n_keys, old_row, old, &nulls) &&
        same_key(rel, c->keys, c->n_keys, old, key)) {
        return ST_OK;
    }
    const bool deferred = references_are_deferred(s, c);
    if (!deferred) { /* otherwise the referenced row is locked only when the constraint is checked */
        TRY(find_parent(s, rel, c, key, &found));
    }
    const bool acts = changes_children(c->on_delete) || changes_children(c->on_update);
    return found && !(acts && references_keep_order(s)) ? ST_OK : add_event(s, deferred, e, rel, c->keys);
}

/* ---- when a row is written: the referenced side ---- */

/* Has the index an entry with the key, or one that begins with it? */
static Status has_entry(Session *s, const CatIndex *x, uint16_t n_keys, const StrBuf *key, bool *out_has)
{
    Tid tid;
    BTreeBatch found = {.tids = &tid, .max = 1};
    BTreeBytes k = {(const uint8_t *)key->p, (uint32_t)key->len};
    if (x->n_keys == n_keys) {
        bool more;
        TRY(btree_lookup(&s->cx, x->tree, k, &found, &more));
        *out_has = found.n > 0 || more;
        return ST_OK;
    }
    BTreeCursor *c;
    const BTreeBound all = {.edge = BTREE_INCLUSIVE, .prefix = true, .key = k};
    TRY(btree_cursor_open(&s->cx, x->tree, &(BTreeRange){.lower = all, .upper = all}, &c));
    Status st = btree_cursor_next(&s->cx, c, &found);
    btree_cursor_close(c);
    *out_has = found.n > 0;
    return st;
}

/*
 * With an index that begins with these columns a look tells that nobody references the row: who does has its entry there before it locks the row, and we
 * waited for that lock. It must not wait itself: an unfinished writer there may be waiting for us. Without an index, and when there are entries, the
 * end of the statement decides.
 */
static Status may_have_children(Session *s, const CatRelation *parent, const CatRelation *child, const CatConstraint *c,
                                const HeapValue *key, bool *out_may)
{
    StrBuf bytes;
    Status st = ST_OK;
    *out_may = true;
    strbuf_init(&bytes, &s->budget);
    for (uint16_t i = 0; i < child->n_indexes && st == ST_OK; i++) {
        bool usable;
        const CatIndex *x = &child->indexes[i];
        st = index_key(s, x, c->keys, c->n_keys, parent, c->ref_keys, key, &bytes, &usable);
        if (st == ST_OK && usable) {
            const PageMark pages = page_mark(&s->cx);
            st = has_entry(s, x, c->n_keys, &bytes, out_may);
            relation_count_lookup(table_changes_of(s, x->oid), &s->cx, pages, *out_may, 0);
            break;
        }
    }
    strbuf_done(&bytes);
    return st;
}

/* The look into the index records no read. The row's lock makes up for that, unless a rollback to a savepoint releases it. */
static bool must_record_children(const Session *s)
{
    return s->own->block.savepoints.n > 0 && txn_records_reads(s->txn);
}

/*
 * Each group looks among its own rows for those that reference a row of a reference table. The lock keeps shards from moving between
 * two of these looks. An action runs in every group, so the table's statement triggers would fire several times.
 */
static Status admit_distributed_child(Session *s, const CatRelation *child, char action, bool deletes)
{
    const uint8_t event = action == 'c' && deletes ? TRIGGER_DELETE : TRIGGER_UPDATE;
    CatRelation *locked = NULL;
    if (changes_children(action) && ((child->fires.before_statement | child->fires.after_statement) & event) != 0) {
        const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                                  "the action of a foreign key cannot fire statement triggers of distributed table \"%s\"",
                                  child->name);
        err_hint(&s->error, "Use a trigger FOR EACH ROW, or the action NO ACTION.");
        return st;
    }
    const Status st = catalog_open_oid(&s->cx, &s->view, child->oid, LOCK_ROW_SHARE, &locked);
    catalog_release(locked);
    return st == ST_UNDEFINED_TABLE ? ST_OK : st;
}

static Status parent_changed(Session *s, const CatRelation *rel, const CatRelation *child, const CatConstraint *c,
                             const HeapValue *old_row, const HeapValue *new_row)
{
    HeapValue key[32], now[32];
    uint16_t nulls;
    bool may = true;
    if (!take_key(rel, c->ref_keys, c->n_keys, old_row, key, &nulls)) {
        return ST_OK;
    }
    if (new_row != NULL && take_key(rel, c->ref_keys, c->n_keys, new_row, now, &nulls) &&
        same_key(rel, c->ref_keys, c->n_keys, key, now)) {
        return ST_OK;
    }
    const char action = new_row != NULL ? c->on_update : c->on_delete;
    TRY(UNLIKELY(cat_is_distributed(child)) ? admit_distributed_child(s, child, action, new_row == NULL) : ST_OK);
    TRY(UNLIKELY(cat_is_distributed(child)) && !cat_is_distributed(rel) ? distribution(s)->lock_shards_of(s, child) : ST_OK);
    /* An action also applies to references that this statement has yet to write. */
    const bool more_to_come = (child->oid == rel->oid && new_row != NULL && c->on_update != 'a') ||
                              (changes_children(action) && references_keep_order(s));
    /* An action fires the child's statement triggers even if it finds no row. */
    const bool observed = (child->fires.before_statement | child->fires.after_statement) != 0;
    if (!more_to_come && !observed && !c->has_period && child->partitioning == NULL && !must_record_children(s)) {
        TRY(may_have_children(s, rel, child, c, key, &may));
    }
    const RefEvent e = {.constraint = c->oid,
                        .child = child->oid,
                        .parent = rel->oid,
                        .action = s->own->frame->options.without_triggers ? 'a' : action,
                        .n = c->n_keys,
                        .key = key,
                        .now = new_row != NULL ? now : NULL};
    return may ? add_event(s, e.action == 'a' && references_are_deferred(s, c), e, rel, c->ref_keys) : ST_OK;
}

bool session_is_replica(const Session *s)
{
    enum { REPLICA = 1 }; /* among origin, replica, local */
    return setting_i64(s->settings, SETTING_session_replication_role) == REPLICA;
}

static bool fires(const Session *s, const CatConstraint *c, CatFkTrigger trigger)
{
    return trigger_fires(c->enabled[trigger], session_is_replica(s));
}

static bool take_inline_key(const CatRelation *rel, const CatConstraint *c, const HeapValue *row, HeapValue *out_key)
{
    uint16_t nulls;
    bool is_whole = take_key(rel, c->keys, c->n_keys, row, out_key, &nulls);
    for (uint16_t i = 0; i < c->n_keys; i++) {
        is_whole &= out_key[i].state == HEAP_PRESENT;
    }
    return is_whole;
}

static Status read_parents(Session *s, const CatRelation *child, const CatRelation *parent, const CatIndex *x,
                           const CatConstraint *c, const HeapValue *const *rows, uint32_t n)
{
    const RowsWanted wanted = {.table = txn_table_object(parent->table), .layout = heap_newest(&parent->shape),
                               .counts = table_changes_of(s, x->oid)};
    HeapValue key[CAT_INDEX_COLUMNS_MAX];
    EntryList keys;
    StrBuf bytes;
    Status st = ST_OK;
    entry_list_init(&keys, &s->budget);
    strbuf_init(&bytes, &s->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        bool usable = take_inline_key(child, c, rows[i], key);
        st = usable ? index_key(s, x, c->ref_keys, c->n_keys, child, c->keys, key, &bytes, &usable) : ST_OK;
        if (st == ST_OK && usable) {
            ahead_list_add(&keys, (BTreeBytes){(const uint8_t *)bytes.p, (uint32_t)bytes.len});
        }
    }
    if (keys.entries.n > 0) {
        rows_read_ahead_by_keys(&s->cx, x->tree, wanted.counts, &keys, &wanted);
    }
    strbuf_done(&bytes);
    entry_list_done(&keys);
    return st;
}

/* It locks the referenced table only if child_written is about to. */
static Status expect_keys(Session *s, const CatRelation *child, const CatConstraint *c, const HeapValue *const *rows, uint32_t n)
{
    HeapValue key[CAT_INDEX_COLUMNS_MAX];
    CatRelation *parent;
    Status st = ST_OK;
    while (n > 0 && !take_inline_key(child, c, rows[n - 1], key)) {
        n--;
    }
    if (n == 0 || c->has_period || references_are_deferred(s, c)) {
        return ST_OK;
    }
    TRY(catalog_open_oid(&s->cx, &s->view, c->ref_table, LOCK_ROW_SHARE, &parent));
    for (uint16_t i = 0; i < parent->n_indexes && parent->partitioning == NULL; i++) {
        st = parent->indexes[i].oid == c->index ? read_parents(s, child, parent, &parent->indexes[i], c, rows, n) : st;
    }
    catalog_release(parent);
    return st;
}

/* ExecReferences.expect: reads the referenced rows together. */
static Status expect_rows(void *session, const CatRelation *rel, const HeapValue *const *rows, uint32_t n)
{
    for (uint16_t i = 0; cat_is_own_constraint(rel, i); i++) {
        const CatConstraint *c = &rel->constraints[i];
        TRY(c->type == 'f' && fires(session, c, CAT_FK_CHECK_INSERT) ? expect_keys(session, rel, c, rows, n) : ST_OK);
    }
    return ST_OK;
}

/*
 * A row that moves is updated for a key that references a partitioned table, and deleted for one that references its
 * partition. The referenced columns include the partition key, so if they stay the same the row leaves that table.
 */
static bool stays_referenced(const CatRelation *rel, const CatConstraint *c, const HeapValue *old_row,
                             const HeapValue *new_row)
{
    HeapValue key[32], now[32];
    uint16_t nulls;
    (void)take_key(rel, c->ref_keys, c->n_keys, old_row, key, &nulls);
    (void)take_key(rel, c->ref_keys, c->n_keys, new_row, now, &nulls);
    return c->for_referenced_partition && !same_key(rel, c->ref_keys, c->n_keys, key, now);
}

/* What has become of a row beside its values. */
typedef enum RowFate { ROW_STAYS, ROW_MOVES, ROW_IS_COPY } RowFate;

static Status act_on_references(Session *s, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row,
                                RowFate fate)
{
    for (uint16_t i = 0; i < rel->n_references; i++) {
        CatRelation *child;
        Status st = catalog_relation(&s->cx, &s->view, rel->references[i].table, &child);
        if (st == ST_UNDEFINED_TABLE) { /* dropped, which needs no lock on this table */
            continue;
        }
        TRY(st);
        const CatConstraint *c = cat_constraint_by_oid(child, rel->references[i].constraint);
        const HeapValue *now = c != NULL && fate == ROW_MOVES && !stays_referenced(rel, c, old_row, new_row) ? NULL : new_row;
        const bool is_here = fate != ROW_IS_COPY || cat_is_distributed(child); /* home acts for all others */
        if (c != NULL && is_here && fires(s, c, now != NULL ? CAT_FK_ON_UPDATE : CAT_FK_ON_DELETE)) {
            st = parent_changed(s, rel, child, c, old_row, now);
        }
        catalog_release(child);
        TRY(st);
    }
    return ST_OK;
}

/* Where a table references itself, a row's own reference may follow its key: so actions come before checks, as with PostgreSQL's triggers. */
static Status changed(Session *s, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row)
{
    TRY(old_row != NULL ? act_on_references(s, rel, old_row, new_row, ROW_STAYS) : ST_OK);
    for (uint16_t i = 0; new_row != NULL && cat_is_own_constraint(rel, i); i++) {
        const CatConstraint *c = &rel->constraints[i];
        if (c->type == 'f' && fires(s, c, old_row != NULL ? CAT_FK_CHECK_UPDATE : CAT_FK_CHECK_INSERT)) {
            TRY(child_written(s, rel, c, old_row, new_row));
        }
    }
    return ST_OK;
}

Status references_changed(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row)
{
    Session *s = arg;
    ArenaMark mark = arena_mark(s->cx.arena);
    Status st = changed(s, rel, old_row, new_row);
    arena_rewind(s->cx.arena, mark); /* events are copied */
    return st;
}

Status references_moved(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row)
{
    Session *s = arg;
    const ArenaMark mark = arena_mark(s->cx.arena);
    const Status st = act_on_references(s, rel, old_row, new_row, ROW_MOVES);
    arena_rewind(s->cx.arena, mark);
    return st;
}

Status references_copy_changed(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row)
{
    Session *s = arg;
    const ArenaMark mark = arena_mark(s->cx.arena);
    const Status st = act_on_references(s, rel, old_row, new_row, ROW_IS_COPY);
    arena_rewind(s->cx.arena, mark);
    return st;
}

/* ---- when the statement has ended ---- */

/* The key is there by now, or the row that needed it is not any more. */
static Status settle_child(const RefWork *w)
{
    bool any;
    if (references_null_columns(w->e) != 0) {
        TRY(references_query(w, REF_CHILD_OWN, &any));
        return any ? mixed_nulls(w->s, w->child, w->c) : ST_OK;
    }
    TRY(find_parent(w->s, w->child, w->c, w->e->key, &any));
    TRY(any ? ST_OK : references_query(w, REF_PARENT_OF_CHILD, &any));
    if (!any) {
        TRY(references_query(w, REF_CHILD_OWN, &any));
        return any ? violation(w->s, w->child, w->parent, w->c, w->e) : ST_OK;
    }
    return ST_OK;
}

static Status refuse_if_referenced(const RefWork *w, bool may_be_back)
{
    bool any = false;
    if (may_be_back && !w->c->has_period) { /* Another row may have the key now. For a period, REF_CHILD asks that. */
        TRY(references_query(w, REF_PARENT_AGAIN, &any));
    }
    if (!any) {
        TRY(references_query(w, REF_CHILD, &any));
        return any ? violation(w->s, w->child, w->parent, w->c, w->e) : ST_OK;
    }
    return ST_OK;
}

static Status settle(const RefWork *w)
{
    bool unused;
    switch (w->e->action) {
    case '\0': return settle_child(w);
    case 'u': return references_settle_repeated(w->s, w->child, w->c, w->e);
    case 'r': return refuse_if_referenced(w, false);
    case 'c': return references_query(w, w->e->now != NULL ? REF_UPDATE : REF_DELETE, &unused);
    case 'n': return references_query(w, REF_SET_NULL, &unused);
    case 'd':
        TRY(references_query(w, REF_SET_DEFAULT, &unused));
        return refuse_if_referenced(w, true); /* the default may be the key that went */
    default: return refuse_if_referenced(w, true);
    }
}

/* The tables are locked before their names are read. */
static Status settle_event(Session *s, const RefEvent *e)
{
    CatRelation *child, *parent;
    Status st = catalog_open_oid(&s->cx, &s->view, e->child, LOCK_ROW_SHARE, &child);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st; /* dropped since */
    }
    st = catalog_open_oid(&s->cx, &s->view, e->parent, LOCK_ROW_SHARE, &parent);
    if (st == ST_OK) {
        const RefWork w = {s, e, child, parent, cat_constraint_by_oid(child, e->constraint)};
        st = w.c != NULL ? settle(&w) : ST_OK;
        catalog_release(parent);
    } else if (st == ST_UNDEFINED_TABLE) {
        st = ST_OK;
    }
    catalog_release(child);
    return st;
}

Status references_settle_event(Session *s, const RefEvent *e)
{
    return e->action == REF_TRIGGER ? triggers_fire_event(s, e) : settle_event(s, e);
}

Status references_settle_generation(Session *s, uint64_t *io_next)
{
    References *r = &s->own->references;
    const uint64_t end = check_queue_end(&r->events);
    uint64_t at = *io_next > events_from(s) ? *io_next : events_from(s);
    while (at < end && at < check_queue_end(&r->events)) {
        RefEvent e;
        const ArenaMark mark = arena_mark(s->cx.arena);
        Status st = check_queue_read(s, &r->events, &at, &e);
        st = st == ST_OK ? references_settle_event(s, &e) : st;
        arena_rewind(s->cx.arena, mark); /* there may be millions */
        TRY(st);
    }
    *io_next = at < check_queue_end(&r->events) ? at : 0;
    if (*io_next == 0) {
        forget_events(s, events_from(s));
    }
    return ST_OK;
}

/* In each generation the other groups come first, because the statement's own AFTER triggers are queued here. */
Status references_settle(Session *s)
{
    const CheckQueue *events = &s->own->references.events;
    uint64_t next = 0;
    for (bool has_more = true; has_more;) {
        has_more = false;
        if (UNLIKELY(s->own->cluster.shard_writes != NULL)) {
            TRY(distribution(s)->writes_settle(s, &has_more));
        }
        if (check_queue_end(events) > s->own->frame->events_from || s->own->triggers.targets.n > 0) {
            has_more |= check_queue_end(events) > events_from(s);
            TRY(references_settle_generation(s, &next));
        }
    }
    return ST_OK;
}
