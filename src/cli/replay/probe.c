/*
 * cli/replay/probe.c: our own statements within a replayed session, with its settings, snapshot and temporary tables.
 *
 * A probe leaves the session as it was. It uses named statements and portals, because a Query would replace the unnamed
 * ones, and within a transaction it runs under a savepoint.
 */
#include "cli/replay/replay.h"
#include "parse/normalize.h"

#define PROBE_NAME "rustdb_replay"
enum { WAIT_MS = 20 };

/*
 * Appends the messages that run `sql` once under PROBE_NAME, up to a Sync. `types` and `values` are the ends of a Parse
 * and a Bind, and may be empty. `as_text` asks for results in text format.
 */
static void put_statement(Str sql, Str types, Str values, bool as_text, StrBuf *out)
{
    messages_put_close(out, 'P', STR_LIT(PROBE_NAME));
    messages_put_close(out, 'S', STR_LIT(PROBE_NAME));
    size_t begin = messages_begin(out, 'P');
    messages_put_string(out, STR_LIT(PROBE_NAME));
    messages_put_string(out, sql);
    if (types.len == 0) {
        types = STR_LIT("\0\0");
    }
    strbuf_append(out, types.p, types.len);
    messages_end(out, begin);

    if (values.len == 0) {
        values = STR_LIT("\0\0\0\0\0\0");
    }
    Str formats = values;
    (void)message_bytes(&formats, 2 * (size_t)message_u16(&formats));
    for (uint32_t n = message_u16(&formats); n > 0; n--) {
        (void)messages_value(&formats);
    }
    begin = messages_begin(out, 'B');
    messages_put_string(out, STR_LIT(PROBE_NAME "\0" PROBE_NAME));
    strbuf_append(out, values.p, values.len - formats.len);
    if (as_text) {
        formats = STR_LIT("\0\0");
    }
    strbuf_append(out, formats.p, formats.len);
    messages_end(out, begin);

    messages_put(out, 'E', STR_LIT(PROBE_NAME "\0\0\0\0\0"));
    messages_put_close(out, 'P', STR_LIT(PROBE_NAME));
    messages_put_close(out, 'S', STR_LIT(PROBE_NAME));
    messages_put(out, 'S', STR_LIT(""));
}

static ReplayReply run(Replay *r, ReplayExchange *session, Str sql, Str types, Str values, bool as_text)
{
    ReplayExchange x = {.client = session->client, .reply.has_error = session->is_lost};
    strbuf_init(&x.request, &r->budget);
    strbuf_init(&x.reply.messages, &r->budget);
    put_statement(sql, types, values, as_text, &x.request);
    while (!session->is_lost && !x.request.failed && !replay_exchange(r, &x, 0, false)) {
        replay_wait(&x, WAIT_MS);
    }
    session->is_lost |= x.is_lost;
    x.reply.has_error |= x.request.failed || x.reply.messages.failed;
    strbuf_done(&x.request);
    return x.reply;
}

void replay_run_quietly(Replay *r, ReplayExchange *session, Str sql)
{
    ReplayReply reply = run(r, session, sql, STR_LIT(""), STR_LIT(""), true);
    strbuf_done(&reply.messages);
}

/* Runs the text in r->scratch with the step's values. */
static ReplayReply probe(Replay *r, ReplaySession *s, const ReplayStep *step, unsigned side, bool as_text)
{
    ReplayExchange *x = &s->sides[side];
    const bool in_transaction = x->client->state == 'T';
    replay_meter_pause(r);
    if (in_transaction) {
        replay_run_quietly(r, x, STR_LIT("SAVEPOINT " PROBE_NAME));
    }
    const ReplayReply reply =
        run(r, x, r->scratch.failed ? STR_LIT("?") : strbuf_str(&r->scratch), step->types, step->values[side], as_text);
    if (in_transaction) {
        replay_run_quietly(r, x, STR_LIT("ROLLBACK TO " PROBE_NAME));
        replay_run_quietly(r, x, STR_LIT("RELEASE " PROBE_NAME));
    }
    return reply;
}

void replay_explain(Replay *r, ReplaySession *s, const ReplayStep *step, StrBuf out_plans[SIDES])
{
    StrBuf *text = &r->scratch;
    for (unsigned side = 0; side < SIDES; side++) {
        strbuf_reset(text);
        strbuf_printf(text, "EXPLAIN (COSTS %s) %.*s", r->hides_values ? "OFF" : "ON", (int)step->sql[side].len,
                      step->sql[side].p);
        ReplayReply reply = probe(r, s, step, side, true);
        Str rest = strbuf_str(&reply.messages);
        strbuf_reset(text);
        for (ClientMessage m; messages_next(&rest, &m);) {
            if (m.type == 'D' && message_u16(&m.body) == 1) {
                const Str line = messages_value(&m.body);
                strbuf_append(text, "\n", text->len > 0);
                strbuf_append(text, line.p, line.len);
            }
        }
        strbuf_reset(&reply.messages);
        if (r->hides_values) {
            normalize_text(strbuf_str(text), &reply.messages);
        }
        replay_put_clipped(strbuf_str(r->hides_values ? &reply.messages : text), &out_plans[side]);
        strbuf_done(&reply.messages);
    }
}

/*
 * Appends the query with each OFFSET multiplied by 0 and each LIMIT raised by PROBE_ROWS. The old counts stay in the
 * text, since they may be parameters. FETCH FIRST becomes LIMIT, which takes any expression.
 */
static void put_without_limit(Str sql, StrBuf *out)
{
    const char *copied = sql.p;
    int clause_depth = -1;
    for (SqlWalk w = sql_walk(sql); sql_walk_next(&w);) {
        const bool fetches = sql_walk_is_fetch_first(&w);
        const bool is_keyword = sql_walk_is(&w, "limit offset") && !is_word_in(w.last, ". as");
        const bool begins = fetches || (is_keyword && !is_word_in(sql_walk_peek(&w), "all"));
        clause_depth = begins ? w.depth : w.depth < clause_depth ? -1 : clause_depth;
        if (!begins && !(w.depth == clause_depth && sql_walk_is(&w, "row rows only"))) {
            continue;
        }
        strbuf_append(out, copied, (size_t)(w.text.p - copied));
        if (sql_walk_is(&w, "offset")) {
            strbuf_puts(out, "OFFSET 0::int8 * ");
        } else if (begins) {
            strbuf_printf(out, "LIMIT %d::int8 + ", PROBE_ROWS);
        }
        if (fetches && sql_walk_next(&w) && is_word_in(sql_walk_peek(&w), "row rows")) {
            strbuf_putc(out, '1');
        }
        copied = w.text.p + w.text.len;
    }
    strbuf_append(out, copied, (size_t)(sql.p + sql.len - copied));
}

bool replay_without_limit(Replay *r, ReplaySession *s, const ReplayStep *step, ReplayReply out_replies[SIDES])
{
    bool works = (step->traits & TRAIT_QUERY) != 0 && (s->traits & (TRAIT_WRITES | TRAIT_VOLATILE)) == 0;
    for (unsigned side = 0; side < SIDES; side++) {
        strbuf_init(&out_replies[side].messages, &r->budget);
        if (works) {
            strbuf_reset(&r->scratch);
            put_without_limit(step->sql[side], &r->scratch);
            out_replies[side] = probe(r, s, step, side, false);
            works = !out_replies[side].has_error && !out_replies[side].is_long;
        }
    }
    return works;
}
