/*
 * cli/replay/traits.c: see traits.h.
 */
#include "cli/replay/traits.h"

#include <stdio.h>

#include "client/query.h"

enum { NAME_BYTES_MAX = 63, NOTED_NAMES_MAX = 1 << 20, ARENA_BYTES = 64 * 1024 };
enum {
    INHERITED = TRAIT_PICKS_ROWS | TRAIT_COLLECTS | TRAIT_CLOCK | TRAIT_CATALOG | TRAIT_VOLATILE | TRAIT_RANDOM |
                TRAIT_SEQUENCE | TRAIT_DURATION
};

SqlWalk sql_walk(Str sql)
{
    return (SqlWalk){.scanner = scan_begin(sql.p, sql.len), .text = {sql.p, 0}};
}

bool sql_walk_next(SqlWalk *w)
{
    const ScanToken t = scan_next(&w->scanner);
    w->depth += w->kind == SCAN_OPERATOR && is_type_in(w->text.p[0], "([");
    w->last = w->text;
    w->kind = t.kind;
    w->text = (Str){w->scanner.text + t.begin, t.len};
    w->depth -= w->kind == SCAN_OPERATOR && is_type_in(w->text.p[0], ")]");
    return t.kind != SCAN_END;
}

Str sql_walk_peek(const SqlWalk *w)
{
    SqlWalk ahead = *w;
    (void)sql_walk_next(&ahead);
    return ahead.text;
}

Str sql_walk_name(const SqlWalk *w)
{
    return w->kind == SCAN_QUOTED_IDENT ? (Str){w->text.p + 1, w->text.len - 2}
           : w->kind == SCAN_IDENT      ? w->text
                                        : STR_LIT("");
}

/* ---- names ---- */

static uint64_t name_key(NameUse use, Str name)
{
    char folded[NAME_BYTES_MAX + 1] = {(char)use};
    size_t n = 1;
    for (size_t i = 0; i < name.len && n < sizeof folded; i++) {
        folded[n] = (char)(name.p[i] | 0x20);
        n += name.p[i] != '"';
    }
    return key_of_bytes((Str){folded, n});
}

unsigned traits_of_name(const NameTraits *names, NameUse use, Str name)
{
    uint64_t traits = 0;
    (void)u64map_get(&names->map, name_key(use, name), &traits);
    return (unsigned)traits;
}

bool traits_is_user_table(const NameTraits *names, uint32_t oid)
{
    char digits[16];
    (void)snprintf(digits, sizeof digits, "%u", oid);
    return traits_of_name(names, NAME_OF_OID, str_from(digits)) != 0;
}

/* True if that is news. */
static bool add(NameTraits *names, NameUse use, Str name, unsigned traits)
{
    const unsigned old = traits_of_name(names, use, name);
    if ((old | traits) == old || name.len == 0) {
        return false;
    }
    names->failed |= !u64map_put(&names->map, name_key(use, name), old | traits);
    return !names->failed;
}

/* Adds the traits of PostgreSQL's built-in functions and keywords to `names`. */
static void add_built_in(NameTraits *names)
{
    static const struct {
        NameUse use;
        unsigned traits;
        const char *words;
    } rows[] = {
        {NAME_OF_FUNCTION, TRAIT_CLOCK, "now clock_timestamp statement_timestamp transaction_timestamp timeofday age"},
        {NAME_OF_RELATION, TRAIT_CLOCK, "current_timestamp current_time localtimestamp localtime"},
        {NAME_OF_FUNCTION, TRAIT_RANDOM,
         "random random_normal gen_random_uuid gen_random_bytes gen_salt uuidv4 uuidv7 uuid_generate_v1 "
         "uuid_generate_v1mc uuid_generate_v4 pgp_sym_encrypt array_shuffle array_sample"},
        {NAME_OF_FUNCTION, TRAIT_SEQUENCE, "nextval currval lastval"},
        {NAME_OF_FUNCTION, TRAIT_DURATION, "extract date_part to_char"},
        {NAME_OF_FUNCTION, TRAIT_COLLECTS,
         "array array_agg string_agg json_agg jsonb_agg json_object_agg json_arrayagg xmlagg"},
        {NAME_OF_FUNCTION, TRAIT_PICKS_ROWS,
         "row_number first_value last_value nth_value lag lead ntile any_value system bernoulli"},
        {NAME_OF_FUNCTION, TRAIT_CATALOG,
         "version current_database inet_server_addr inet_server_port inet_client_addr inet_client_port txid_current "
         "txid_current_snapshot"},
        {NAME_OF_RELATION, TRAIT_CATALOG, "information_schema current_catalog"},
        {NAME_OF_FUNCTION, TRAIT_VOLATILE, "txid_current pg_current_xact_id"},
    };
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        for (SqlWalk w = sql_walk(str_from(rows[i].words)); sql_walk_next(&w);) {
            (void)add(names, rows[i].use, w.text, rows[i].traits);
        }
    }
}

/*
 * The columns are a NameUse, the name, a kind, and the definition. The kind is a function's volatility, 'd' for a table's
 * default, 'c' for a name that tells about the server, or 't' for a table's OID.
 */
static const char NAMES_SQL[] =
    "SELECT 0, proname::text, provolatile::text, CASE WHEN oid < 16384 OR prokind NOT IN ('f', 'p') THEN ''"
    " WHEN prosrc = '' THEN pg_catalog.pg_get_functiondef(oid) ELSE prosrc END"
    " FROM pg_catalog.pg_proc WHERE provolatile = 'v' OR oid >= 16384"
    " UNION ALL SELECT 1, relname::text, '', pg_catalog.pg_get_viewdef(oid)"
    " FROM pg_catalog.pg_class WHERE relkind = 'v' AND oid >= 16384"
    " UNION ALL SELECT 2, attname::text, '', pg_catalog.pg_get_expr(adbin, adrelid)"
    " FROM pg_catalog.pg_attrdef JOIN pg_catalog.pg_attribute ON attrelid = adrelid AND attnum = adnum"
    " UNION ALL SELECT 1, relname::text, 'd', pg_catalog.pg_get_expr(adbin, adrelid)"
    " FROM pg_catalog.pg_attrdef JOIN pg_catalog.pg_class c ON c.oid = adrelid"
    " UNION ALL SELECT 0, proname::text, 'c', '' FROM pg_catalog.pg_proc WHERE proname ~ '^pg_'"
    " AND proname !~ 'advisory|^pg_(notify|sleep|typeof|get_serial_sequence|size_|input_)'"
    " AND (oid < 16384 OR probin IS NOT NULL)"
    " UNION ALL SELECT 1, relname::text, 'c', '' FROM pg_catalog.pg_class"
    " WHERE relname ~ '^pg_' AND (oid < 16384 OR relname ~ '^pg_stat_')"
    " UNION ALL SELECT 3, oid::text, 't', '' FROM pg_catalog.pg_class WHERE relkind IN ('r', 'p') AND oid >= 16384"
    " UNION ALL SELECT 2, attname::text, '', 'nextval()' FROM pg_catalog.pg_attribute WHERE attidentity IN ('a', 'd')";

static unsigned inherited(const NameTraits *names, Str definition)
{
    const unsigned traits = traits_of(names, definition);
    return (traits & INHERITED) |
           ((traits & (TRAIT_LIMIT | TRAIT_OFFSET | TRAIT_INNER_LIMIT)) != 0 ? TRAIT_PICKS_ROWS : 0);
}

static unsigned traits_of_kind(char kind, unsigned of_definition, bool is_source)
{
    switch (kind) {
    case 'v': return of_definition | TRAIT_VOLATILE;
    case 'd': return (of_definition & TRAIT_RANDOM) != 0 ? TRAIT_RANDOM_DEFAULT : 0;
    case 'c': return TRAIT_CATALOG;
    case 't': return is_source ? TRAIT_USER_TABLE : 0;
    default: return of_definition;
    }
}

Status traits_load(NameTraits *names, Client *c, bool is_source, Error *err)
{
    ClientRows rows = {0};
    Arena arena;
    arena_init(&arena, c->budget, ARENA_BYTES);
    add_built_in(names);
    const Status st = client_query(c, NAMES_SQL, &arena, err, &rows);
    for (bool has_news = st == ST_OK; has_news;) { /* Traits are only added, so this ends. */
        has_news = false;
        for (size_t i = 0; i < rows.n; i++) {
            const unsigned traits = traits_of_kind(rows_text(&rows, i, 2)[0],
                                                   inherited(names, str_from(rows_text(&rows, i, 3))), is_source);
            has_news |=
                add(names, (NameUse)(rows_text(&rows, i, 0)[0] - '0'), str_from(rows_text(&rows, i, 1)), traits);
        }
    }
    arena_done(&arena);
    return st == ST_OK && names->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : st;
}

/* ---- statements ---- */

static unsigned traits_of_set(SqlWalk w)
{
    const unsigned traits = is_word_in(sql_walk_peek(&w), "local") ? TRAIT_SET_LOCAL : TRAIT_SET;
    while (sql_walk_next(&w)) {
        if (is_word_in(sql_walk_name(&w), "transaction constraints transaction_read_only default_transaction_read_only "
                                          "statement_timeout standard_conforming_strings") ||
            (w.kind == SCAN_QUOTED_IDENT && w.text.p[0] != '"')) {
            return TRAIT_TRANSACTION;
        }
    }
    return traits;
}

/* Returns the traits that follow from a statement's first words. */
static unsigned traits_of_start(SqlWalk w)
{
    static const struct {
        const char *words;
        unsigned traits;
    } rows[] = {
        {"select with values table (", TRAIT_QUERY | TRAIT_HAS_PLAN},
        {"insert update delete merge execute", TRAIT_HAS_PLAN | TRAIT_WRITES},
        {"begin start commit end rollback abort savepoint release", TRAIT_TRANSACTION},
        {"show", TRAIT_QUERY | TRAIT_CATALOG},
        {"explain", TRAIT_CATALOG},
        {"deallocate", TRAIT_DEALLOCATES},
    };
    (void)sql_walk_next(&w);
    if (sql_walk_is(&w, "discard") && is_word_in(sql_walk_peek(&w), "all")) {
        return TRAIT_SET | TRAIT_DEALLOCATES;
    }
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        if (sql_walk_is(&w, rows[i].words)) {
            return rows[i].traits;
        }
    }
    return sql_walk_is(&w, "set reset") ? traits_of_set(w) : 0;
}

static unsigned traits_of_keyword(const SqlWalk *w)
{
    if (sql_walk_is(w, "insert update delete merge into") ||
        (sql_walk_is(w, "share") && is_word_in(w->last, "for key"))) {
        return sql_walk_is(w, "insert") ? TRAIT_WRITES | TRAIT_INSERTS : TRAIT_WRITES;
    }
    if (sql_walk_is(w, "limit offset") || sql_walk_is_fetch_first(w)) {
        return w->depth > 0 ? TRAIT_INNER_LIMIT : sql_walk_is(w, "offset") ? TRAIT_OFFSET : TRAIT_LIMIT;
    }
    if (sql_walk_is(w, "fetch") || (sql_walk_is(w, "on") && is_word_in(w->last, "distinct"))) {
        return TRAIT_PICKS_ROWS;
    }
    return sql_walk_is(w, "join union") ? TRAIT_JOINS : 0;
}

/* Is it current_setting() of one of the server's own settings? Those of applications have a dot. */
static bool reads_server_setting(SqlWalk w)
{
    return sql_walk_is(&w, "current_setting") && sql_walk_next(&w) && sql_walk_next(&w) &&
           memchr(w.text.p, '.', w.text.len) == NULL;
}

static unsigned traits_of_identifier(const NameTraits *names, const SqlWalk *w)
{
    const Str name = sql_walk_name(w);
    unsigned traits = traits_of_name(names, NAME_OF_RELATION, name);
    const unsigned of_function = traits_of_name(names, NAME_OF_FUNCTION, name);
    if (of_function != 0 && is_word_in(sql_walk_peek(w), "(")) {
        traits |= of_function;
    }
    if (w->kind == SCAN_QUOTED_IDENT && w->text.p[0] != '"') { /* U&"..." can spell any name */
        traits |= TRAIT_VOLATILE;
    }
    return reads_server_setting(*w) ? traits | TRAIT_CATALOG : traits;
}

unsigned traits_of(const NameTraits *names, Str sql)
{
    SqlWalk w = sql_walk(sql);
    unsigned traits = traits_of_start(w);
    Str clause = {"", 0};
    while (sql_walk_next(&w)) {
        if (w.kind == SCAN_IDENT || w.kind == SCAN_QUOTED_IDENT) {
            const unsigned own = traits_of_keyword(&w) | traits_of_identifier(names, &w);
            clause =
                w.depth == 0 && sql_walk_is(&w, "select from on where group order set returning") ? w.text : clause;
            traits |=
                (own & TRAIT_CLOCK) != 0 && !is_word_in(clause, "on where order set") ? own | TRAIT_SHOWS_CLOCK : own;
        } else if (w.depth == 0 && sql_walk_is(&w, ",") && is_word_in(clause, "from")) {
            traits |= TRAIT_JOINS;
        } else if (sql_walk_is(&w, "'now'")) {
            traits |= TRAIT_CLOCK;
        }
    }
    return traits;
}

/* Moves to the last part of the name that follows. */
static Str next_qualified_name(SqlWalk *w)
{
    while (sql_walk_next(w) && (sql_walk_is(w, ". from only if not exists") || is_word_in(sql_walk_peek(w), "."))) {
    }
    return sql_walk_name(w);
}

static void add_to_written(NameTraits *names, Str sql, unsigned traits)
{
    for (SqlWalk w = sql_walk(sql); names->map.count < NOTED_NAMES_MAX && sql_walk_next(&w);) {
        if (sql_walk_is(&w, "into update delete") && !is_word_in(w.last, "for key do on then")) {
            (void)add(names, NAME_OF_RELATION, next_qualified_name(&w), traits);
        }
    }
}

void traits_note_diverged(NameTraits *names, Str sql)
{
    add_to_written(names, sql, TRAIT_DIVERGED);
}

void traits_note_effects(NameTraits *names, Str sql, unsigned traits)
{
    SqlWalk w = sql_walk(sql);
    const bool defines = is_word_in(sql_walk_peek(&w), "create alter");
    Str routine = {"", 0};
    if ((traits & TRAIT_INSERTS) != 0 && (traits & (TRAIT_RANDOM | TRAIT_RANDOM_DEFAULT)) != 0) {
        add_to_written(names, sql, TRAIT_RANDOM_ROWS);
    }
    if (!defines && ((traits & TRAIT_WRITES) == 0 || (traits & TRAIT_RANDOM) == 0)) {
        return;
    }
    while (names->map.count < NOTED_NAMES_MAX && sql_walk_next(&w)) {
        if (defines && sql_walk_is(&w, "function procedure")) {
            routine = next_qualified_name(&w);
        } else if (defines && sql_walk_is(&w, "view")) {
            (void)add(names, NAME_OF_RELATION, next_qualified_name(&w), inherited(names, sql));
        } else if (defines && sql_walk_is(&w, "table") && (traits & TRAIT_RANDOM) != 0) {
            (void)add(names, NAME_OF_RELATION, next_qualified_name(&w), TRAIT_RANDOM_DEFAULT);
        } else if (w.kind == SCAN_DOLLAR_STRING) {
            const char *tag_end = memchr(w.text.p + 1, '$', w.text.len - 1);
            (void)add(names, NAME_OF_FUNCTION, routine,
                      inherited(names, str_after(w.text, (size_t)(tag_end - w.text.p) + 1)));
        } else if (!defines && sql_walk_is(&w, "random")) {
            traits_note_diverged(names, sql);
            return;
        } else {
            (void)add(names, NAME_OF_COLUMN, sql_walk_name(&w), traits & TRAIT_RANDOM);
        }
    }
}
