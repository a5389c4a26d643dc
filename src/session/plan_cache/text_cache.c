/*
 * session/plan_cache/text_cache.c: texts that come again with other literals keep their plan.
 *
 * Key idea: the scanner cuts a text into fixed pieces and gaps, the literals (parse/scan.h). When a fingerprint comes for the second
 * time, literals that stand where a parameter would mean the same become parameters in the tree: operands of comparisons and of
 * arithmetic in conditions, values of INSERT and UPDATE. All others are pinned: a later text must have the same there. So it skips parser,
 * binder and planner, and what remains is what a prepared statement costs.
 *
 * Pinned literals were read when the plan was made. So the settings that change their meaning are part of a text's hash, and those
 * that mean the time of reading are never kept.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "parse/catalog_path.h"
#include "parse/deallocate.h"
#include "parse/parse.h"
#include "session/core.h"
#include "session/statement/direct.h"
#include "session/plan_cache/literals.h"
#include "session/plan_cache/text_slots.h"
#include "session/plan_cache/validation.h"

enum { TEXT_BYTES_MAX = 32768 };

/* ---- the cache ---- */

void source_cache_clear(Session *s)
{
    references_clear(s);
    s->own->plan_cache.flushes++;
    s->own->reads.own_definitions++;
    text_slots_clear(s);
}

void source_cache_follow_names(Session *s)
{
    const Str path = setting_str(s->settings, SETTING_search_path), role = setting_str(s->settings, SETTING_role);
    s->own->plan_cache.names_hint = XXH3_64bits_withSeed(path.p, path.len, XXH3_64bits(role.p, role.len));
}

/* Reads the values of the literals that are parameters in `source`, as they stand in `text`. They may be slices of `text`. */
static Status read_values(Session *s, const Source *source, Str text, const ScanGap *gaps, Arena *a, SessionValue **out_values)
{
    SessionValue *values = ARENA_ARRAY(a, SessionValue, source->n_params);
    if (values == NULL) {
        return ctx_nomem(&s->cx, source->n_params * sizeof *values);
    }
    for (uint32_t i = 0; i < source->n_gaps; i++) {
        uint32_t param = source->gap_params[i];
        const ScanGap *g = &gaps[i];
        Str value = {text.p + g->begin, g->len};
        if (param == 0) {
            continue;
        }
        if (g->cls == SCAN_GAP_STRING && !scan_string_value(text.p, g, a, &value)) {
            return ctx_nomem(&s->cx, g->len);
        }
        if ((param & GAP_IS_NEGATIVE) != 0) {
            value.p = arena_printf(a, "-%.*s", (int)value.len, value.p);
            value.len++;
            if (value.p == NULL) {
                return ctx_nomem(&s->cx, value.len);
            }
        }
        values[(param & ~(uint32_t)GAP_IS_NEGATIVE) - 1] = (SessionValue){.p = value.p, .len = (uint32_t)value.len};
    }
    *out_values = values;
    return ST_OK;
}

/* Makes those values the parameters of the simple query that is about to run. */
static Status take_values(Session *s, const Source *source, Str text, const ScanGap *gaps)
{
    SessionPrivate *own = s->own;
    own->simple.submitted = (Str){arena_strndup(&own->scratch, text.p, text.len), text.len};
    if (own->simple.submitted.p == NULL) {
        return ctx_nomem(&s->cx, text.len);
    }
    TRY(read_values(s, source, own->simple.submitted, gaps, &own->scratch, &own->simple.values));
    own->simple.n_values = source->n_params;
    return ST_OK;
}

/* A bit for each pinned literal that the text has otherwise; all bits if it differs in more than its literals. */
static uint64_t misfits(const Source *source, Str text, const ScanGap *gaps, uint32_t n)
{
    const ScanText a = {source->text.p, source->text.len, source->gaps, source->n_gaps},
                   b = {text.p, text.len, gaps, n};
    if (n != source->n_gaps || !scan_same(&a, &b) ||
        text_asks_for_catalog_path(text) != text_asks_for_catalog_path(source->text)) {
        return UINT64_MAX;
    }
    uint64_t differing = 0;
    for (uint32_t i = 0; i < n; i++) {
        const ScanGap *g = &source->gaps[i];
        if (source->gap_params[i] == 0 && g->cls != SCAN_GAP_COMMENT &&
            !str_eq((Str){a.text + g->begin, g->len}, (Str){text.p + gaps[i].begin, gaps[i].len})) {
            differing |= UINT64_C(1) << i;
        }
    }
    return differing;
}

/* A source that the slot has already is replaced by one whose lists and `numbers` are parameters too. */
static Status second_time(Session *s, CachedText *slot, Str text, const ScanGap *gaps, uint32_t n, uint64_t numbers, Source **out)
{
    Source *source;
    bool useful;
    TRY(source_new(s, text, &source));
    Status st = literals_lift(s, source, gaps, n, slot->source, numbers, &useful);
    if (st == ST_OK && source->n_gaps > 0) {
        st = take_values(s, source, text, gaps);
    }
    if (st != ST_OK) {
        source_release(s, source);
        return st;
    }
    slot->useless = !useful;
    text_slot_set(s, slot, useful ? source : NULL);
    *out = source;
    return ST_OK;
}

/* Plans check themselves. But a text that has failed with parameters gets another try after any definition. */
static void forget_outdated(Session *s)
{
    SessionPrivate *own = s->own;
    if (own->plan_cache.generation != session_generation(s)) {
        own->plan_cache.generation = own->reads.generation;
        references_clear(s);
    }
    if (own->plan_cache.definitions != own->reads.definitions) {
        own->plan_cache.definitions = own->reads.definitions;
        for (uint32_t i = 0; i < own->plan_cache.slots.n; i++) {
            own->plan_cache.slots.v[i].useless = false;
        }
    }
}

/*
 * Holds a cached text, and drops its plan if a new one might have other constants. A function that is wrongly called
 * immutable works in PostgreSQL, unless the client prepares the statement.
 */
static Source *use_again(Session *s, Source *source)
{
    const Plan *p = source->statements->plan;
    if (p != NULL && (p->has_folded_routine || p->key.settings_hash != s->own->plan_cache.settings_hash)) {
        statement_forget_plan(s, source->statements);
    }
    return source_hold(source);
}

Status source_parameterized(Session *s, Str text, Source **out)
{
    const bool may_keep = text.len <= TEXT_BYTES_MAX && !source_has_old_strings(s, text);
    const uint64_t hash = may_keep ? XXH3_64bits(text.p, text.len) ^ s->own->plan_cache.settings_hash : 0;
    forget_outdated(s);
    CachedText *slot = may_keep ? text_slot_find(s, hash) : NULL;
    if (slot != NULL && slot->source != NULL && str_eq(slot->source->text, text)) {
        *out = use_again(s, slot->source);
        return ST_OK;
    }
    TRY(source_of_client(s, text, out));
    Source *source = *out;
    if (source->n > 1) {
        return err_set(&s->error, ST_SYNTAX_ERROR, "cannot insert multiple commands into a prepared statement");
    }
    Statement *st = source_only_statement(source);
    if (st != NULL && !tree_is_planned(st->tree)) {
        TRY(block_admits(s, st->tree));
        return statement_analyse(s, st); /* a command learns the types of its parameters no other way */
    }
    if (st != NULL && slot != NULL && !statement_names_a_time(st)) {
        text_slot_set(s, slot, source);
    }
    return ST_OK;
}

/* ---- the message Parse ---- */

static bool has_text_and_types(const Source *source, Str text, const Oid *types, uint32_t n)
{
    const Statement *st = &source->statements[0];
    return st->analysed && st->n_given == n && str_eq(source->text, text) &&
           (n == 0 || memcmp(st->given, types, n * sizeof *types) == 0);
}

/* Does what a Parse does, if the statement would come out of it as it is. */
static Status parse_again(Session *s, Statement *st, bool *out_is_same)
{
    TRY(statement_firewall_admit(s, st));
    if (tree_is_short_command(st->tree)) { /* its analysis depends on nothing but its text */
        *out_is_same = true;
        return ST_OK;
    }
    TRY(session_prepare(s));
    if (st->plan == NULL || st->is_cursor || st->plan->has_folded_routine || st->is_replanned) {
        return ST_OK;
    }
    return plan_lock_as_new(s, st->plan, out_is_same);
}

/*
 * Returns the seed for the hash of a Parse. The inferred types depend on the role and the search path, so each has its
 * own statement. A named statement is never the unnamed one too, whose executions would count for it.
 */
static uint64_t seed_of_parse(const Session *s, const Oid *types, uint32_t n, bool is_named)
{
    const PlanCache *cache = &s->own->plan_cache;
    return (XXH3_64bits(types, n * sizeof *types) + is_named) ^ cache->settings_hash ^ cache->names_hint;
}

Status statement_cached(Session *s, Str text, const Oid *types, uint32_t n, bool is_named, Source **out)
{
    const uint64_t seed = seed_of_parse(s, types, n, is_named);
    const bool may_keep = text.len <= TEXT_BYTES_MAX && !source_has_old_strings(s, text);
    const uint64_t hash = may_keep ? XXH3_64bits_withSeed(text.p, text.len, seed) : 0;
    CachedText *slot = may_keep ? text_slot_find(s, hash) : NULL;
    const bool has_come_before = slot != NULL;
    if (has_come_before && slot->source != NULL && has_text_and_types(slot->source, text, types, n)) {
        Statement *st = (*out = source_hold(slot->source))->statements;
        bool is_same = false;
        TRY(block_admits(s, st->tree));
        const Status status = parse_again(s, st, &is_same);
        if (status != ST_OK) {
            audit_statement_failed(s, st, NULL);
        }
        if (status != ST_OK || is_same) {
            return status;
        }
        source_release(s, *out);
        *out = NULL;
    }
    TRY(statement_new(s, text, types, n, !has_come_before, out));
    const Statement *st = (*out)->statements;
    const bool is_useful = st->tree != NULL && (tree_is_planned(st->tree) || tree_is_short_command(st->tree));
    if (has_come_before && is_useful && !statement_names_a_time(st) &&
        (slot = text_slot_find(s, hash)) != NULL) {
        text_slot_set(s, slot, *out);
    }
    return ST_OK;
}

/* ---- simple queries ---- */

/* A text with other pinned literals than those of `source` has a slot of its own. */
static uint64_t hash_with_pinned(const Source *source, uint64_t hash, Str text, const ScanGap *gaps, uint32_t n)
{
    for (uint32_t i = 0; i < n && i < source->n_gaps; i++) {
        if (source->gap_params[i] == 0 && gaps[i].cls != SCAN_GAP_COMMENT) {
            hash = XXH3_64bits_withSeed(text.p + gaps[i].begin, gaps[i].len, hash);
        }
    }
    return hash;
}

Status source_cached(Session *s, Str text, Source **out)
{
    if (source_has_old_strings(s, text) || deallocated_name(text).p != NULL) { /* no name comes twice */
        return source_of_client(s, text, out);
    }
    ScanGap gaps[GAPS_MAX];
    ScanFingerprint print;
    forget_outdated(s);
    if (text.len > TEXT_BYTES_MAX ||
        !scan_fingerprint(text.p, text.len, load_u64(s->engine->secret), gaps, GAPS_MAX, &print)) {
        return source_new(s, text, out);
    }
    const uint32_t n = print.gap_count;
    print.hash ^= s->own->plan_cache.settings_hash;
    CachedText *slot = text_slot_find(s, print.hash);
    const uint64_t differing = slot != NULL && slot->source != NULL ? misfits(slot->source, text, gaps, n) : 0;
    if (differing != 0) {
        if (tree_is_short_command(slot->source->statements->tree)) { /* its many values would evict plans */
            return source_new(s, text, out);
        }
        const uint64_t numbers = literals_numbers_to_lift(slot->source, differing);
        if (numbers != 0 || literals_gain_by_lists(slot->source)) {
            return second_time(s, slot, text, gaps, n, numbers, out);
        }
        slot = text_slot_find(s, hash_with_pinned(slot->source, print.hash, text, gaps, n));
        slot = slot != NULL && slot->source != NULL && misfits(slot->source, text, gaps, n) != 0 ? NULL : slot;
    }
    if (slot == NULL || slot->useless) {
        return source_new(s, text, out);
    }
    if (slot->source == NULL) {
        return second_time(s, slot, text, gaps, n, 0, out);
    }
    if (slot->source->n_gaps > 0) {
        TRY(take_values(s, slot->source, text, gaps));
    }
    *out = use_again(s, slot->source);
    return ST_OK;
}

Status source_find_cached(Session *s, Str text, Arena *arena, Source **out_source, SessionValue **out_values)
{
    ScanGap gaps[GAPS_MAX];
    ScanFingerprint print;
    *out_source = NULL;
    if (source_has_old_strings(s, text) || text.len > TEXT_BYTES_MAX ||
        !scan_fingerprint(text.p, text.len, load_u64(s->engine->secret), gaps, GAPS_MAX, &print)) {
        return ST_OK;
    }
    const uint32_t n = print.gap_count;
    print.hash ^= s->own->plan_cache.settings_hash;
    Source *source = text_slot_peek(s, print.hash);
    if (source != NULL && misfits(source, text, gaps, n) != 0) {
        source = text_slot_peek(s, hash_with_pinned(source, print.hash, text, gaps, n));
    }
    if (source == NULL || source->n != 1 || source->n_params == 0 || misfits(source, text, gaps, n) != 0) {
        return ST_OK;
    }
    *out_source = source;
    return read_values(s, source, text, gaps, arena, out_values);
}

Status source_plain(Session *s, Source **io_source)
{
    SessionPrivate *own = s->own;
    for (uint32_t i = 0; i < own->plan_cache.slots.n; i++) {
        if (own->plan_cache.slots.v[i].source == *io_source) {
            text_slot_set(s, &own->plan_cache.slots.v[i], NULL);
            own->plan_cache.slots.v[i].useless = true;
        }
    }
    source_release(s, *io_source);
    *io_source = NULL;
    own->simple.n_values = 0;
    return source_new(s, own->simple.submitted, io_source);
}
