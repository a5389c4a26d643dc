/*
 * cli/replay/request.c: turns a recorded request into the messages for each side, less what is left out.
 *
 * With --allow-writes a recording's messages are sent as they are. Otherwise, and for a log, a Parse is *deferred*: it
 * is sent before the first Bind that needs it. So nothing of a statement that is left out reaches a server.
 * A Parse is repeated if an error may have kept it from a server.
 */
#include <stdlib.h>

#include "cli/replay/replay.h"
#include "types/kernels.h"

enum { LOCAL_SETTINGS_BYTES_MAX = 64 * 1024, LOGGED_STATEMENTS_MAX = 2000 };
enum { FUNCTION_LO_CREATE = 715, FUNCTION_LO_CREAT = 957 };

/* A prepared statement or a portal. */
typedef struct Prepared {
    Arena arena;
    ReplayStep step;
    Str name, recorded_sql; /* of a statement */
    uint64_t sent_in;       /* the session's generation */
    uint64_t n_executes;
    bool is_omitted;
} Prepared;

typedef struct Builder {
    Replay *r;
    ReplaySession *s;
    bool defers, has_parsed, failed;
} Builder;

static void free_prepared(Prepared *p)
{
    if (p != NULL) {
        Budget *budget = p->arena.budget;
        arena_done(&p->arena);
        mem_free(budget, p, sizeof *p);
    }
}

void replay_forget_prepared(U64Map *map)
{
    uint64_t key, address;
    for (size_t at = 0; u64map_next(map, &at, &key, &address);) {
        free_prepared((Prepared *)(uintptr_t)address);
    }
    u64map_clear(map);
}

static void forget(U64Map *map, Str name)
{
    free_prepared(pointer_at(map, key_of_bytes(name)));
    (void)u64map_remove(map, key_of_bytes(name), NULL);
}

static Str copy(Builder *b, Arena *arena, Str text)
{
    const char *p = text.len > 0 ? arena_copy(arena, text.p, text.len) : "";
    b->failed |= p == NULL;
    return p != NULL ? (Str){p, text.len} : STR_LIT("");
}

static ReplayStep copy_step(Builder *b, Arena *arena, ReplayStep step)
{
    step.types = copy(b, arena, step.types);
    for (unsigned side = 0; side < SIDES; side++) {
        step.sql[side] = copy(b, arena, step.sql[side]);
        step.values[side] = copy(b, arena, step.values[side]);
    }
    return step;
}

static Prepared *remember(Builder *b, U64Map *map, Str name, ReplayStep step)
{
    forget(map, name);
    Prepared *p = mem_alloc0(map->budget, sizeof *p);
    if (p != NULL) {
        arena_init(&p->arena, map->budget, 1024);
        p->step = copy_step(b, &p->arena, step);
        if (u64map_put(map, key_of_bytes(name), (uintptr_t)p)) {
            return p;
        }
    }
    free_prepared(p);
    b->failed = true;
    return NULL;
}

static Str take_scratch(Builder *b)
{
    const Str text = copy(b, &b->s->arena, strbuf_str(&b->r->scratch));
    b->failed |= b->r->scratch.failed;
    strbuf_reset(&b->r->scratch);
    return text;
}

static ReplayStep step_of(Builder *b, Str sql)
{
    ReplayStep step = {.traits = traits_of(&b->r->names, sql)};
    for (unsigned side = 0; side < SIDES; side++) {
        made_values_put_sql(b->r, b->s, side, sql, &b->r->scratch);
        step.sql[side] = take_scratch(b);
    }
    return step;
}

/* Returns a step for a message that has no SQL. The report shows it as `label`. */
static ReplayStep step_without_sql(Str label, unsigned traits)
{
    return (ReplayStep){.traits = traits, .sql = {label, label}};
}

static void set_values(Builder *b, ReplayStep *step, Str bound)
{
    for (unsigned side = 0; side < SIDES; side++) {
        made_values_put_bound(b->r, b->s, side, step->sql[side], bound, &b->r->scratch);
        step->values[side] = take_scratch(b);
    }
}

static void add_step(Builder *b, ReplayStep step)
{
    ReplaySession *s = b->s;
    ASSERT(b->r->allows_writes || (step.traits & TRAIT_SET) != 0 ||
           (step.traits & (TRAIT_QUERY | TRAIT_WRITES | TRAIT_VOLATILE)) == TRAIT_QUERY); /* R1 */
    b->failed |= !VEC_PUSH(&s->steps, step);
    b->r->n_unparsed += (step.traits & TRAIT_UNPARSED) != 0 && b->r->first_side == SIDE_FROM;
    s->traits |= step.traits;
}

/* ---- closing statements ---- */

static void send_close(ReplaySession *s, const Prepared *statement)
{
    for (unsigned side = 0; side < SIDES; side++) {
        messages_put_close(&s->sides[side].request, 'S', statement->name);
    }
}

static void close_all_statements(ReplaySession *s)
{
    uint64_t key, address;
    for (size_t at = 0; u64map_next(&s->statements, &at, &key, &address);) {
        send_close(s, (const Prepared *)(uintptr_t)address);
    }
    replay_forget_prepared(&s->statements);
}

/*
 * Forgets the prepared statements that the step deallocates. Without --allow-writes DEALLOCATE is omitted, so a Close
 * must free them on the servers.
 */
static void follow_deallocation(Builder *b, const ReplayStep *step)
{
    ReplaySession *s = b->s;
    if ((step->traits & TRAIT_DEALLOCATES) == 0) {
        return;
    }
    SqlTree tree;
    const AstNode *node = sql_tree_parse(&tree, &b->r->budget, step->sql[SIDE_FROM]);
    const Str name = node != NULL && node->tag == AST_DEALLOCATE_STMT ? ((AstDeallocateStmt *)node)->name : (Str){0};
    const Prepared *statement = name.p != NULL ? pointer_at(&s->statements, key_of_bytes(name)) : NULL;
    if (name.p == NULL && b->defers) {
        close_all_statements(s);
    } else if (name.p == NULL) {
        replay_forget_prepared(&s->statements);
    } else if (statement != NULL) {
        if (!b->r->allows_writes) {
            send_close(s, statement);
        }
        forget(&s->statements, name);
    }
    sql_tree_done(&tree);
}

/* ---- what is left out ---- */

static bool omit(Builder *b, Omission why)
{
    b->r->omissions[why] += b->r->first_side == SIDE_FROM;
    return true;
}

static void drop_ended_settings(ReplaySession *s)
{
    StrBuf *settings = &s->local_settings;
    if (s->ended_settings_bytes > 0) {
        settings->len -= s->ended_settings_bytes;
        memmove(settings->p, settings->p + s->ended_settings_bytes, settings->len + 1);
        s->ended_settings_bytes = 0;
    }
}

static void follow_transaction(ReplaySession *s, Str sql, unsigned traits)
{
    if ((traits & TRAIT_SET_LOCAL) != 0 && s->local_settings.len + sql.len < LOCAL_SETTINGS_BYTES_MAX) {
        strbuf_printf(&s->local_settings, "%.*s\n;", (int)sql.len, sql.p);
    } else if ((traits & TRAIT_BOUNDARY) != 0) {
        s->ended_settings_bytes = s->local_settings.len;
        if ((s->traits & TRAIT_QUERY) == 0) { /* Otherwise a query of this request still needs them. */
            drop_ended_settings(s);
        }
    }
}

/* A server refuses a Parse of several statements, or an unfinished one. Joined to other text it might run. */
static bool is_one_statement(Str sql)
{
    size_t end = 0;
    if (memchr(sql.p, '\\', sql.len) != NULL && !utf8_valid(sql.p, sql.len, NULL)) {
        return false; /* In encodings such as SJIS, that byte may be half of a character. */
    }
    const ScanOpen open = scan_split(sql.p, sql.len, &end);
    return (open == SCAN_OPEN_NOTHING || open == SCAN_OPEN_STATEMENT) && str_trim(str_after(sql, end)).len == 0;
}

/* Returns whether the step must not be replayed, and counts the reason if so. */
static bool is_omitted(Builder *b, const ReplayStep *step)
{
    const Str sql = step->sql[SIDE_FROM];
    if ((b->s->flags & TRAFFIC_CANCELLED) != 0 && (step->traits & TRAIT_BEGINS) == 0) {
        return omit(b, OMIT_CANCELLED);
    }
    if (b->r->allows_writes) {
        return (b->s->flags & TRAFFIC_FROM_LOG) != 0 && (step->traits & TRAIT_COPIES_IN) != 0 &&
               omit(b, OMIT_NO_VALUES);
    }
    if ((step->traits & TRAIT_UNPARSED) != 0) {
        return omit(b, OMIT_UNPARSED);
    }
    if (!is_one_statement(sql)) {
        return omit(b, OMIT_WRITE);
    }
    if ((step->traits & (TRAIT_TRANSACTION | TRAIT_SET_LOCAL)) != 0) {
        follow_transaction(b->s, sql, step->traits);
        return omit(b, OMIT_TRANSACTION);
    }
    if ((step->traits & TRAIT_SET) != 0) {
        return false;
    }
    if ((step->traits & (TRAIT_QUERY | TRAIT_WRITES)) != TRAIT_QUERY) {
        return omit(b, OMIT_WRITE);
    }
    return (step->traits & TRAIT_VOLATILE) != 0 && omit(b, OMIT_VOLATILE);
}

static bool lacks_values(const ReplayStep *step, Str bound)
{
    (void)message_bytes(&bound, 2 * (size_t)message_u16(&bound));
    const unsigned needs_values = TRAIT_HAS_PLAN | TRAIT_PARAMETERS;
    return message_u16(&bound) == 0 && (step->traits & needs_values) == needs_values;
}

/* ---- messages ---- */

static void send_both(Builder *b, char type, Str start, const Str rest[SIDES])
{
    for (unsigned side = 0; side < SIDES; side++) {
        StrBuf *out = &b->s->sides[side].request;
        const size_t begin = messages_begin(out, type);
        strbuf_append(out, start.p, start.len);
        if (rest != NULL) {
            strbuf_append(out, rest[side].p, rest[side].len);
        }
        messages_end(out, begin);
        b->s->sides[side].open_copies -= is_type_in(type, "cf");
    }
}

/*
 * Splits a Query message into statements, adds a step for each that is not omitted, and builds each server's Query from
 * those.
 */
static void take_query(Builder *b, Str body)
{
    ReplaySession *s = b->s;
    const size_t first = s->steps.n;
    Str texts[SIDES];
    bool is_whole = true;
    for (Str rest = message_string(&body); rest.len > 0;) {
        size_t end = 0;
        (void)scan_split(rest.p, rest.len, &end);
        const Str sql = message_bytes(&rest, end);
        SqlWalk w = sql_walk(sql);
        if (!sql_walk_next(&w) || sql_walk_is(&w, ";")) {
            continue;
        }
        const ReplayStep step = step_of(b, sql);
        follow_deallocation(b, &step);
        if (is_omitted(b, &step)) {
            is_whole = false;
        } else {
            add_step(b, step);
        }
    }
    for (unsigned side = 0; side < SIDES; side++) {
        for (size_t i = first; i < s->steps.n; i++) {
            strbuf_append(&b->r->scratch, s->steps.v[i].sql[side].p, s->steps.v[i].sql[side].len);
        }
        if (!is_whole && (s->flags & TRAFFIC_CANCELLED) != 0) {
            strbuf_puts(&b->r->scratch, "\n;SELECT 1 / 0"); /* The transaction fails, as it did. */
        }
        strbuf_putc(&b->r->scratch, '\0');
        texts[side] = take_scratch(b);
    }
    s->is_simple = true;
    send_both(b, 'Q', STR_LIT(""), texts);
}

static void send_parse(Builder *b, Str name, Prepared *p)
{
    for (unsigned side = 0; side < SIDES; side++) {
        StrBuf *out = &b->s->sides[side].request;
        if ((b->defers || p->sent_in != 0) && name.len > 0) {
            messages_put_close(out, 'S', name);
        }
        const size_t begin = messages_begin(out, 'P');
        messages_put_string(out, name);
        messages_put_string(out, p->step.sql[side]);
        strbuf_append(out, p->step.types.p, p->step.types.len);
        messages_end(out, begin);
    }
    p->sent_in = b->s->generation;
    b->has_parsed = true;
}

/* The OID of a user's type means nothing to another server. Without it, each infers the type from the statement. */
static Str portable_types(Builder *b, Str types)
{
    messages_put_u16(&b->r->scratch, message_u16(&types));
    while (types.len >= 4) {
        const uint32_t type = message_u32(&types);
        message_put_u32(&b->r->scratch, type < FIRST_UNPINNED_OID ? type : 0);
    }
    return take_scratch(b);
}

/* Remembers the statement of a Parse message under its name, and sends the Parse unless that is deferred. */
static void take_parse(Builder *b, Str body)
{
    const Str name = message_string(&body), sql = message_string(&body);
    Prepared *p = pointer_at(&b->s->statements, key_of_bytes(name));
    if (p != NULL && (b->s->flags & TRAFFIC_FROM_LOG) != 0 && str_eq(p->recorded_sql, sql)) {
        return;
    }
    if ((b->s->flags & TRAFFIC_FROM_LOG) != 0 && b->s->statements.count >= LOGGED_STATEMENTS_MAX) {
        close_all_statements(b->s); /* A log does not show when the client closes one. */
    }
    ReplayStep step = step_of(b, sql);
    step.types = portable_types(b, body);
    b->s->parsed = step.sql[SIDE_FROM];
    if ((p = remember(b, &b->s->statements, name, step)) == NULL) {
        return;
    }
    p->name = copy(b, &p->arena, name);
    p->recorded_sql = copy(b, &p->arena, sql);
    if (!b->defers) {
        send_parse(b, name, p);
    }
}

static void take_bind(Builder *b, Str body)
{
    Str bound = body;
    const Str portal_name = message_string(&bound), name = message_string(&bound);
    Prepared *statement = pointer_at(&b->s->statements, key_of_bytes(name));
    ReplayStep step = statement != NULL ? statement->step /* Otherwise SQL's PREPARE has made it. */
                                        : step_without_sql(STR_LIT("EXECUTE"), TRAIT_HAS_PLAN | TRAIT_WRITES);
    set_values(b, &step, bound);
    Prepared *portal = remember(b, &b->s->portals, portal_name, step);
    if (portal == NULL) {
        return;
    }
    portal->is_omitted = is_omitted(b, &step) || (lacks_values(&step, bound) && omit(b, OMIT_NO_VALUES));
    if (portal->is_omitted) {
        return;
    }
    if (statement != NULL && ((b->defers && name.len == 0) || statement->sent_in != b->s->generation)) {
        send_parse(b, name, statement);
    }
    send_both(b, 'B', (Str){body.p, body.len - bound.len}, step.values);
}

static void take_execute(Builder *b, Str body)
{
    Str rest = body;
    const Str name = message_string(&rest);
    Prepared *portal = pointer_at(&b->s->portals, key_of_bytes(name));
    ReplayStep step = portal != NULL ? copy_step(b, &b->s->arena, portal->step)
                                     : step_without_sql(STR_LIT("FETCH"), TRAIT_PICKS_ROWS);
    if (portal != NULL ? portal->is_omitted : is_omitted(b, &step)) {
        if ((b->s->flags & TRAFFIC_CANCELLED) != 0) { /* The transaction fails, as it did. */
            send_both(b, 'E', STR_LIT("rustdb_replay_cancelled\0\0\0\0\0"), NULL);
        }
        follow_deallocation(b, &step);
        return;
    }
    if (b->defers) {
        send_both(b, 'D', STR_LIT("P"), (Str[]){{body.p, body.len - rest.len}, {body.p, body.len - rest.len}});
    }
    step.traits |= portal != NULL && portal->n_executes++ > 0 ? TRAIT_PICKS_ROWS : 0;
    add_step(b, step);
    send_both(b, 'E', body, NULL);
    follow_deallocation(b, &step);
}

static void take_describe(Builder *b, Str body)
{
    Str rest = body;
    const bool is_of_portal = message_byte(&rest) == 'P';
    const Prepared *p =
        pointer_at(is_of_portal ? &b->s->portals : &b->s->statements, key_of_bytes(message_string(&rest)));
    if (p != NULL && b->s->parsed.len == 0) {
        b->s->parsed = copy(b, &b->s->arena, p->step.sql[SIDE_FROM]);
    }
    if (!b->defers && (p == NULL || !p->is_omitted)) {
        send_both(b, 'D', body, NULL);
    }
}

static void take_close(Builder *b, Str body)
{
    send_both(b, 'C', body, NULL);
    U64Map *map = message_byte(&body) == 'S' ? &b->s->statements : &b->s->portals;
    forget(map, message_string(&body));
}

static void take_call(Builder *b, Str body)
{
    const Str function = message_bytes(&body, 4);
    const uint32_t oid = function.len == 4 ? load_be32(function.p) : 0;
    ReplayStep step = step_without_sql(STR_LIT("fastpath function call"), TRAIT_VOLATILE);
    if (oid == FUNCTION_LO_CREAT || oid == FUNCTION_LO_CREATE) {
        step.result_type = OID_OID;
    }
    set_values(b, &step, body);
    if (is_omitted(b, &step)) {
        send_both(b, 'S', STR_LIT(""), NULL);
    } else {
        add_step(b, step);
        send_both(b, 'F', function, step.values);
    }
}

static void take_message(Builder *b, ClientMessage m)
{
    switch (m.type) {
    case 'Q': take_query(b, m.body); break;
    case 'P': take_parse(b, m.body); break;
    case 'B': take_bind(b, m.body); break;
    case 'E': take_execute(b, m.body); break;
    case 'D': take_describe(b, m.body); break;
    case 'C': take_close(b, m.body); break;
    case 'F': take_call(b, m.body); break;
    default:
        if (b->r->allows_writes || m.type == 'S') {
            send_both(b, m.type, m.body, NULL);
        }
    }
}

/* Reduces a request that executes nothing to its Close messages and a Sync. */
static void keep_closes(Builder *b, StrBuf *request)
{
    Str rest = copy(b, &b->s->arena, strbuf_str(request));
    strbuf_reset(request);
    for (ClientMessage m; messages_next(&rest, &m);) {
        if (m.type == 'C') {
            messages_put(request, m.type, m.body);
        }
    }
    if (request->len > 0) {
        messages_put(request, 'S', STR_LIT(""));
    }
    b->failed |= request->failed;
}

Status replay_build_request(Replay *r, ReplaySession *s, const Traffic *t)
{
    ASSERT(t->kind == TRAFFIC_REQUEST);
    Builder b = {r, s, .defers = replay_defers_parse(r, t->flags)};
    ClientMessage m;
    strbuf_reset(&r->scratch);
    drop_ended_settings(s);
    s->flags = t->flags;
    r->n_emptied += (t->flags & TRAFFIC_EMPTIED) != 0 && r->first_side == SIDE_FROM;
    s->keys = copy(&b, &s->arena, t->keys);
    for (Str rest = t->data; !b.failed && messages_next(&rest, &m);) {
        take_message(&b, m);
    }
    if (b.defers && s->steps.n == 0) {
        s->parsed.len = 0;
    }
    for (unsigned side = 0; side < SIDES; side++) {
        b.failed |= s->sides[side].request.failed;
        if (b.defers && s->steps.n == 0) {
            s->generation += b.has_parsed;
            keep_closes(&b, &s->sides[side].request);
        }
    }
    return b.failed ? replay_no_memory(r) : ST_OK;
}
