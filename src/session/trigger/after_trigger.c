/*
 * session/trigger/after_trigger.c: AFTER triggers, as events in the queue that foreign keys use (check_queue.h).
 *
 * Key idea: an event carries copies of OLD and NEW, so firing it fetches no row, and the queue's file bounds its memory.
 * Whether a trigger fires (its state, UPDATE OF, WHEN) is decided when the event is queued.
 *
 * RefEvent.entry is an EventHead and then the rows. A row is its RowVersion, and for each column a byte that is 0 for
 * NULL, and otherwise the value, a string as its u32 length and its bytes. The table cannot be altered while it has
 * events (references_wait).
 */
#include "parse/scan.h"
#include "session/core.h"
#include "session/routine/routine_int.h"

enum { NO_TARGET = -1 };

typedef struct EventHead {
    Oid trigger;
    int32_t target;  /* its place in Triggers.targets, or NO_TARGET where the trigger needs none */
    uint32_t ending; /* of a statement trigger: TriggerTarget.n_endings */
    uint16_t n_columns;
    uint8_t event;
} EventHead;

/* ---- packing ---- */

static size_t packed_bytes(const CatRelation *rel, const ExprParam *row)
{
    size_t bytes = row != NULL ? sizeof(RowVersion) : 0;
    for (uint32_t i = 0; row != NULL && i < rel->n_columns; i++) {
        const PhysType phys = (PhysType)rel->columns[i].value_type.phys;
        bytes += 1 + (row[i].is_null ? 0 : phys == P_STR ? sizeof(uint32_t) + row[i].value.str.len : phys_bytes(phys));
    }
    return bytes;
}

static uint8_t *put(uint8_t *to, const void *from, size_t bytes)
{
    memcpy(to, from, bytes);
    return to + bytes;
}

static uint8_t *pack_row(const CatRelation *rel, const ExprParam *row, RowVersion version, uint8_t *to)
{
    if (row == NULL) {
        return to;
    }
    to = put(to, &version, sizeof version);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const PhysType phys = (PhysType)rel->columns[i].value_type.phys;
        *to++ = !row[i].is_null;
        if (row[i].is_null) {
            continue;
        }
        if (phys == P_STR) {
            const StrView *text = &row[i].value.str;
            to = put(put(to, &text->len, sizeof(uint32_t)), strview_ptr(text), text->len);
        } else {
            to = put(to, &row[i].value, phys_bytes(phys));
        }
    }
    return to;
}

/* Leaves room for the head. */
static Status pack(Session *s, const CatRelation *rel, const TriggerRows *rows, uint8_t **out_bytes, uint32_t *out_len)
{
    const size_t len = sizeof(EventHead) + packed_bytes(rel, rows->old_row) + packed_bytes(rel, rows->new_row);
    if (len > UINT32_MAX) {
        return err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED, "row is too big for an AFTER trigger");
    }
    uint8_t *bytes = arena_alloc(s->cx.arena, len);
    if (bytes == NULL) {
        return ctx_nomem(&s->cx, len);
    }
    uint8_t *behind_old = pack_row(rel, rows->old_row, rows->old_version, bytes + sizeof(EventHead));
    (void)pack_row(rel, rows->new_row, rows->new_version, behind_old);
    *out_bytes = bytes;
    *out_len = (uint32_t)len;
    return ST_OK;
}

/* NULL: fewer bytes are left. */
static const uint8_t *take(BTreeBytes *io, size_t bytes)
{
    if (io->len < bytes) {
        return NULL;
    }
    io->p += bytes;
    io->len -= (uint32_t)bytes;
    return io->p - bytes;
}

static bool unpack_value(PhysType phys, BTreeBytes *io, ExprParam *out)
{
    uint32_t len = 0;
    const uint8_t *p = take(io, phys == P_STR ? sizeof len : phys_bytes(phys));
    out->is_null = false;
    if (p == NULL) {
        return false;
    }
    if (phys != P_STR) {
        memcpy(&out->value, p, phys_bytes(phys));
        return true;
    }
    memcpy(&len, p, sizeof len);
    p = take(io, len);
    if (p != NULL) {
        out->value.str = strview_make((const char *)p, len);
    }
    return p != NULL;
}

/* Strings point into the bytes. False: those are no row of the relation. */
static bool unpack_row(const CatRelation *rel, BTreeBytes *io, ExprParam *out, RowVersion *out_version)
{
    const uint8_t *version = take(io, sizeof *out_version);
    if (version == NULL) {
        return false;
    }
    memcpy(out_version, version, sizeof *out_version);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const uint8_t *present = take(io, 1);
        if (present == NULL ||
            (*present != 0 && !unpack_value((PhysType)rel->columns[i].value_type.phys, io, &out[i]))) {
            return false;
        }
    }
    return true;
}

/* ---- queueing ---- */

static bool has_tables(const CatTrigger *t)
{
    return t->old_table != NULL || t->new_table != NULL;
}

static Status queue_event(Session *s, const CatRelation *rel, const CatTrigger *t, BTreeBytes entry)
{
    const CatConstraint constraint = {.oid = t->constraint, .deferrable = t->deferrable, .deferred = t->deferred};
    const RefEvent e = {.constraint = t->constraint, .child = rel->oid, .action = REF_TRIGGER, .entry = entry};
    const bool deferred = references_are_deferred(s, &constraint);
    TRY(deferred ? frame_refuse_if_confined(s, "fire deferred trigger") : ST_OK);
    return references_add_event(s, deferred, &e);
}

/* Queues an event, with copies of OLD and NEW, for each AFTER ROW trigger that is due for the change. */
static Status queue_row(Session *s, const RowChange *change, uint32_t target)
{
    const CatRelation *rel = change->rel;
    TriggerRows rows;
    uint8_t *bytes = NULL;
    uint32_t len = 0;
    TRY(trigger_rows_of(s, change, &rows));
    for (const CatTrigger *t = rel->triggers; t < rel->triggers + rel->n_triggers; t++) {
        bool due = false;
        TRY(trigger_is_due(s, t, TRIGGER_ROW, change, &rows, &due));
        if (!due) {
            continue;
        }
        EventHead head;
        memset(&head, 0, sizeof head); /* its padding may go to a file */
        head.trigger = t->oid;
        head.target = has_tables(t) ? (int32_t)target : NO_TARGET;
        head.n_columns = rel->n_columns;
        head.event = change->event;
        TRY(bytes == NULL ? pack(s, rel, &rows, &bytes, &len) : ST_OK);
        ASSERT(bytes != NULL);
        memcpy(bytes, &head, sizeof head);
        TRY(queue_event(s, rel, t, (BTreeBytes){bytes, len}));
    }
    return ST_OK;
}

Status triggers_after_row(void *arg, const RowChange *change)
{
    Session *s = arg;
    uint32_t target = 0;
    const uint8_t event = change->moves ? TRIGGER_UPDATE : change->event;
    TRY(trigger_target(s, change->target, event, &target));
    if ((change->target->fires.transition & event) != 0) {
        TRY(trigger_target_add(s, s->own->triggers.targets.v[target], change));
    }
    if ((change->rel->fires.after_row & change->event) == 0) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(s->cx.arena);
    const Status st = queue_row(s, change, target);
    arena_rewind(s->cx.arena, mark);
    return st;
}

/* Tells whether SQL text selects a field or column that is named ctid, outside its comments and strings. */
static bool names_ctid(Str text)
{
    Scanner scanner = scan_begin(text.p, text.len);
    bool follows_dot = false;
    for (ScanToken t = scan_next(&scanner); t.kind != SCAN_END && t.kind != SCAN_ERROR; t = scan_next(&scanner)) {
        const Str word = {text.p + t.begin, t.len};
        if (follows_dot && (str_eq_ascii_nocase(word, STR_LIT("ctid")) || str_eq(word, STR_LIT("\"ctid\"")))) {
            return true;
        }
        follows_dot = str_eq(word, STR_LIT("."));
    }
    return false;
}

/* It reads the source and compiles nothing, because a function with errors must not fail before its trigger fires. */
static Status function_names_ctid(Session *s, Oid function, bool *out_names)
{
    U64Map *known = &s->own->routines.names_ctid;
    uint64_t names = false;
    routines_forget_if_stale(s);
    if (!u64map_get(known, function, &names)) {
        const ArenaMark mark = arena_mark(s->cx.arena);
        const HeapValue key = cat_oid(function);
        CatRow row;
        TRY(cat_find_one(&s->cx, &s->view, pg_proc_oid_index, &key, 1, &row));
        names = row.values != NULL && names_ctid(cat_get_str(&row.values[pg_proc_prosrc]));
        arena_rewind(s->cx.arena, mark);
        if (!u64map_put(known, function, names)) {
            return ctx_nomem(&s->cx, sizeof names);
        }
    }
    *out_names = names != 0;
    return ST_OK;
}

Status triggers_read_ctid(void *arg, const CatRelation *rel, bool *out_reads)
{
    Session *s = arg;
    bool reads = false;
    for (const CatTrigger *t = rel->triggers; t < rel->triggers + rel->n_triggers && !reads; t++) {
        if ((t->type & (TRIGGER_ROW | TRIGGER_BEFORE | TRIGGER_UPDATE)) != (TRIGGER_ROW | TRIGGER_UPDATE) ||
            !trigger_fires(t->enabled, session_is_replica(s))) {
            continue;
        }
        reads = t->when != NULL && names_ctid(str_from(t->when));
        if (!reads) {
            TRY(function_names_ctid(s, t->function, &reads));
        }
    }
    *out_reads = reads;
    return ST_OK;
}

Status triggers_after_statement(void *arg, const RowChange *change)
{
    Session *s = arg;
    const CatRelation *rel = change->rel;
    const TriggerRows none = {0};
    uint32_t target = 0;
    TRY(trigger_target(s, rel, change->event, &target));
    EventHead head;
    memset(&head, 0, sizeof head);
    head.target = (int32_t)target;
    head.ending = ++s->own->triggers.targets.v[target]->n_endings;
    head.event = change->event;
    for (const CatTrigger *t = rel->triggers; t < rel->triggers + rel->n_triggers; t++) {
        bool due = false;
        head.trigger = t->oid;
        TRY(trigger_is_due(s, t, 0, change, &none, &due));
        TRY(due ? queue_event(s, rel, t, (BTreeBytes){(const uint8_t *)&head, sizeof head}) : ST_OK);
    }
    return ST_OK;
}

/* ---- firing ---- */

static Status unpack(Session *s, const CatRelation *rel, const EventHead *head, BTreeBytes rest, TriggerRows *out)
{
    TRY(trigger_rows_new(s, rel, head->event != TRIGGER_INSERT, head->event != TRIGGER_DELETE, out));
    const bool fits =
        head->n_columns == rel->n_columns &&
        (out->old_row == NULL || unpack_row(rel, &rest, out->values, &out->old_version)) &&
        (out->new_row == NULL || unpack_row(rel, &rest, out->values + rel->n_columns, &out->new_version)) &&
        rest.len == 0;
    return fits ? ST_OK
                : err_set(&s->error, ST_OBJECT_IN_USE,
                          "relation \"%s\" was altered while it had pending trigger events", rel->name);
}

static Status fire(Session *s, const CatRelation *rel, const EventHead *head, BTreeBytes rest)
{
    const Triggers *all = &s->own->triggers;
    const CatTrigger *t = rel->triggers, *end = t + rel->n_triggers;
    TriggerRows rows = {0};
    while (t < end && t->oid != head->trigger) {
        t++;
    }
    ASSERT(head->target == NO_TARGET || (size_t)head->target < all->targets.n);
    TriggerTarget *target = head->target != NO_TARGET ? all->targets.v[head->target] : NULL;
    ASSERT(head->ending == 0 || target != NULL);
    if (t == end || (head->ending != 0 && head->ending != target->n_endings)) {
        return ST_OK; /* the trigger has been dropped, or a later event stands for this one */
    }
    TRY(head->ending == 0 ? unpack(s, rel, head, rest, &rows) : ST_OK);
    TriggerCall call = trigger_call_of(s, rel, t, head->event, &rows);
    return has_tables(t) && target != NULL ? trigger_invoke_with_tables(s, t, target, &rows, &call)
                                           : trigger_invoke(s, t, &rows, &call);
}

/* The transaction has held a lock on the table since it changed the row. */
Status triggers_fire_event(Session *s, const RefEvent *e)
{
    ASSERT_SLOW(e->action == REF_TRIGGER);
    BTreeBytes rest = e->entry;
    const uint8_t *first = take(&rest, sizeof(EventHead));
    EventHead head;
    CatRelation *rel = NULL;
    ASSERT(first != NULL);
    memcpy(&head, first, sizeof head);
    Status st = catalog_relation(&s->cx, &s->view, e->child, &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st;
    }
    st = fire(s, rel, &head, rest);
    catalog_release(rel);
    return st;
}
