/*
 * replication/logical_slot.c: CREATE_REPLICATION_SLOT ... LOGICAL and DROP_REPLICATION_SLOT.
 */
#include "base/try.h"
#include "replication/logical.h"
#include "logical/slots.h"

enum { DROP_RETRY_US = 20 * 1000 };

typedef enum SnapshotUse { SNAPSHOT_EXPORT, SNAPSHOT_USE, SNAPSHOT_NOTHING, SNAPSHOT_USES } SnapshotUse;

void repl_end_export(Replication *r)
{
    slot_export_free(r->session, r->export);
    r->export = NULL;
}

static Status prepare(Session *s)
{
    bool superuser = false;
    TRY(session_prepare(s));
    return slots_may_use(s, &superuser);
}

/* ---- CREATE_REPLICATION_SLOT ---- */

static Status read_snapshot_use(const ReplOption *option, Error *err, SnapshotUse *out_use)
{
    static const char *const words[SNAPSHOT_USES] = {"export", "use", "nothing"};
    const char *word = NULL;
    TRY(repl_option_text(option, err, &word));
    for (unsigned i = 0; i < SNAPSHOT_USES; i++) {
        if (strcmp(word, words[i]) == 0) {
            *out_use = (SnapshotUse)i;
            return ST_OK;
        }
    }
    return err_set(err, ST_INVALID_PARAMETER_VALUE,
                   "unrecognized value for CREATE_REPLICATION_SLOT option \"snapshot\": \"%s\"", word);
}

static Status read_options(Replication *r, SnapshotUse *out_use)
{
    Error *err = &r->session->error;
    TRY(repl_options_are_distinct(r->command, err));
    for (const ReplOption *o = r->command->options; o < r->command->options + r->command->n_options; o++) {
        bool two_phase = false;
        if (strcmp(o->name, "snapshot") == 0) {
            TRY(read_snapshot_use(o, err, out_use));
        } else if (strcmp(o->name, "two_phase") == 0) {
            TRY(repl_option_bool(o, err, &two_phase));
            TRY(two_phase ? slot_refuse_two_phase(r->session) : ST_OK);
        } else {
            return err_set(err, ST_SYNTAX_ERROR, "unrecognized option: %s", o->name);
        }
    }
    return ST_OK;
}

static Status finish_slot(Replication *r, Slot *slot, SnapshotUse use)
{
    static const ReplColumn columns[] = {{"slot_name", OID_TEXT},
                                         {"consistent_point", OID_TEXT},
                                         {"snapshot_name", OID_TEXT},
                                         {"output_plugin", OID_TEXT}};
    char text[REPL_LSN_TEXT_BYTES];
    TRY(use == SNAPSHOT_USE ? slot_use_snapshot(r->session, slot) : ST_OK);
    TRY(use == SNAPSHOT_EXPORT ? slot_export_snapshot(r->session, slot, &r->export) : ST_OK);
    const Lsn position = feed_consumer_position(slot_consumer(slot));
    const Str values[] = {str_from(slot_name(slot)), repl_lsn_text(position, text),
                          r->export != NULL ? str_from(slot_export_name(r->export)) : (Str){NULL, 0},
                          str_from(slot_plugin(slot))};
    r->gate = lsn_max(r->gate, position);
    return repl_send_result(r, columns, values, ARRAY_LEN(columns));
}

static Status create_slot(Replication *r)
{
    Session *s = r->session;
    SnapshotUse use = SNAPSHOT_EXPORT;
    Slot *slot = NULL;
    TRY(read_options(r, &use));
    if (use == SNAPSHOT_EXPORT && session_status(s) != 'I') {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                       "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'export') must not be called inside a transaction");
    }
    TRY(use == SNAPSHOT_USE ? slot_may_use_snapshot(s) : ST_OK);
    TRY(prepare(s));
    TRY(slot_create(s, str_from(r->command->name), str_from(r->command->plugin), r->command->is_temporary, &slot));
    const Status st = finish_slot(r, slot, use);
    if (st != ST_OK) {
        repl_end_export(r);
        slot_discard(s, slot);
    } else {
        slot_release(slot);
    }
    return st;
}

const ReplCommandDef CREATE_LOGICAL_SLOT = {
    .tag = "CREATE_REPLICATION_SLOT", .needs_database = true, .begin = create_slot};

/* ---- DROP_REPLICATION_SLOT ---- */

/* The role has been allowed to replicate at its login, which is all that a connection without a database can check. */
static Status begin_drop(Replication *r)
{
    return r->has_database ? prepare(r->session) : ST_OK;
}

static Status try_drop(Replication *r, ReplNext *out_next)
{
    Session *s = r->session;
    Slot *slot = NULL;
    out_next->step = REPL_DONE;
    if (r->physical_slot[0] != '\0' && strcmp(r->physical_slot, r->command->name) == 0) {
        r->physical_slot[0] = '\0';
        return ST_OK;
    }
    const Status st = slot_acquire(s, str_from(r->command->name), &slot);
    if (st == ST_OBJECT_IN_USE && r->command->waits) {
        err_clear(&s->error);
        *out_next = (ReplNext){REPL_WAIT, DROP_RETRY_US};
        return ST_OK;
    }
    return st == ST_OK ? slot_drop(s, slot) : st;
}

const ReplCommandDef DROP_SLOT = {.tag = "DROP_REPLICATION_SLOT", .begin = begin_drop, .step = try_drop};
