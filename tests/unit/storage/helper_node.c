/*
 * helper_node.c: see helper_node.h.
 */
#include "helper_node.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/archive/history.h"
#include "storage/archive/side_file.h"
#include "storage/control.h"
#include "storage/follow/follow.h"

void node_init(Node *n, Fixture *f)
{
    *n = (Node){.f = f};
    entry_log_config_default(&n->config);
    n->config.ring_bytes = f->config.wal_ring_bytes;
    n->config.background = false;
    n->config.master_keys = f->config.master_keys;
}

EntryMembers one_member(void)
{
    return (EntryMembers){.index = 1, .n = 1, .v = {{.id = 1, .is_voter = 1, .address = "a:1"}}};
}

void node_found(Node *n)
{
    Fixture *f = n->f;
    const EntryMembers members = one_member();
    OK(f, entry_log_convert(&f->cx, f->vfs, &f->root, NULL, &n->config, &members));
    node_open(n);
}

Status node_try_open(Node *n)
{
    Fixture *f = n->f;
    return entry_log_open(&f->cx, f->vfs, &f->root, NULL, &n->config, &n->log);
}

void node_open(Node *n)
{
    OK(n->f, node_try_open(n));
}

void node_close(Node *n)
{
    node_step_down(n, false);
    entry_log_close(n->log);
    n->log = n->f->config.entry_log = NULL;
}

void node_open_store(Node *n)
{
    n->f->config.entry_log = n->log;
    n->f->config.recovery_end = entry_log_bounds(n->log).readable.end;
    open_store(n->f, false);
}

void node_elect(Node *n)
{
    Fixture *f = n->f;
    const EntryPosition last = entry_log_bounds(n->log).last;
    const uint64_t stored = entry_log_vote(n->log).term;
    n->term = (stored > last.term ? stored : last.term) + 1;
    const Entry first = {.index = last.index + 1, .term = n->term};
    OK(f, entry_log_set_vote(&f->cx, n->log, (EntryVote){n->term, 1}));
    OK(f, entry_log_append(&f->cx, n->log, &first, 1, 0));
    OK(f, entry_log_sync(&f->cx, n->log));
    entry_log_commit(n->log, first.index);
    node_open_store(n);
    OK(f, entry_log_lead(n->log, n->term, &f->err));
    store_end_following(f->store);
}

static uint64_t propose(Ctx *cx, Node *n)
{
    const EntryBounds bounds = entry_log_bounds(n->log);
    Entry entry = {.index = bounds.last.index, .term = n->term};
    while ((entry.data = entry_log_peek(n->log, n->term)).len > 0) {
        entry.index++;
        entry_log_taken(n->log);
        if (entry_log_append(cx, n->log, &entry, 1, bounds.commit) != ST_OK) {
            step_failed(cx->err, "entry_log_append");
        }
    }
    return entry.index;
}

uint64_t node_propose(Node *n)
{
    return propose(&n->f->cx, n);
}

static void wake(void *node)
{
    Node *n = node;
    atomic_fetch_add(&n->wakes, 1);
    os_unpark(&n->wakes, 1);
}

static void raft_main(void *node)
{
    Node *n = node;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, &n->f->root, NULL);
    for (uint32_t seen = atomic_load(&n->wakes); !atomic_load(&n->stops); seen = atomic_load(&n->wakes)) {
        const uint64_t last = propose(&cx, n);
        if (entry_log_sync(&cx, n->log) != ST_OK) {
            step_failed(&err, "entry_log_sync");
        }
        entry_log_commit(n->log, last);
        os_park(&n->wakes, seen, -1);
    }
}

void node_lead(Node *n)
{
    node_elect(n);
    atomic_store(&n->stops, false);
    entry_log_on_records(n->log, wake, n);
    OK(n->f, os_thread_start("raft", raft_main, n, &n->f->err, &n->raft));
}

void node_step_down(Node *n, bool checkpoint)
{
    close_store(n->f, checkpoint);
    if (n->raft != NULL) {
        atomic_store(&n->stops, true);
        wake(n);
        os_thread_join(n->raft);
        n->raft = NULL;
        entry_log_on_records(n->log, NULL, NULL);
    }
}

static void copy_file(Fixture *from, Fixture *to, const char *name)
{
    StrBuf bytes;
    bool exists = false;
    OK(from, vfs_exists(from->vfs, name, &from->err, &exists));
    if (!exists) {
        return;
    }
    strbuf_init(&bytes, &from->root);
    OK(from, side_file_read(&from->cx, from->vfs, name, &bytes));
    OK(to, side_file_write(&to->cx, to->vfs, name, strbuf_str(&bytes)));
    strbuf_done(&bytes);
}

void node_copy(Node *from, Node *to)
{
    static const char *const names[] = {"control", "data", KEYRING_FILE, HISTORY_FILE};
    const EntryMembers members = one_member();
    Fixture *f = to->f;
    File *file = NULL;
    Control control = {0};
    EntryPosition base = {0};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        copy_file(from->f, f, names[i]);
    }
    OK(f, vfs_open(f->vfs, "control", 0, &f->err, &file));
    OK(f, control_load(&f->cx, file, &control));
    file_close(file);
    assert_true(entry_log_locate(from->log, (Lsn){control.redo_lsn}, &base));
    OK(f, entry_log_create(&f->cx, f->vfs, &f->root, NULL, base, (EntryVote){0}, &members));
    node_open(to);
}

void node_replicate(Node *from, Node *to)
{
    Fixture *f = to->f;
    const uint64_t readable = entry_log_bounds(from->log).readable.index;
    for (uint64_t index = entry_log_bounds(to->log).last.index + 1; index <= readable; index++) {
        Entry entry;
        OK(from->f, entry_log_read(&from->f->cx, from->log, index, &entry));
        OK(f, entry_log_append(&f->cx, to->log, &entry, 1, readable));
    }
    OK(f, entry_log_sync(&f->cx, to->log));
    entry_log_commit(to->log, readable);
}
