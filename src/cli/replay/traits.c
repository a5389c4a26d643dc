/*
 * cli/replay/traits.c: the traits of names, from the catalogs and from the statements that have run. See traits.h.
 */
#include "cli/replay/traits.h"

#include <stdio.h>

#include "client/query.h"

enum { NAME_BYTES_MAX = 63, NOTED_NAMES_MAX = 1 << 20, ARENA_BYTES = 64 * 1024 };
enum {
    INHERITED = TRAIT_PICKS_ROWS | TRAIT_COLLECTS | TRAIT_CLOCK | TRAIT_CATALOG | TRAIT_VOLATILE | TRAIT_RANDOM |
                TRAIT_SEQUENCE | TRAIT_DURATION
};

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

/* Returns the traits that a view or routine passes on to the statements that use it. */
static unsigned inherited(unsigned traits)
{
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
            const unsigned of_definition = inherited(traits_of(names, str_from(rows_text(&rows, i, 3))));
            const unsigned traits = traits_of_kind(rows_text(&rows, i, 2)[0], of_definition, is_source);
            has_news |=
                add(names, (NameUse)(rows_text(&rows, i, 0)[0] - '0'), str_from(rows_text(&rows, i, 1)), traits);
        }
    }
    arena_done(&arena);
    return st == ST_OK && names->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : st;
}

/* ---- the effects of statements ---- */

/* A walk that adds `traits` to the names that it meets. */
typedef struct Marking {
    NameTraits *names;
    unsigned traits;
    bool calls_random;
} Marking;

static void note(NameTraits *names, NameUse use, Str name, unsigned traits)
{
    if (names->map.count < NOTED_NAMES_MAX) {
        (void)add(names, use, name, traits);
    }
}

/* Returns the table that the node writes to, or NULL. */
static const AstRangeVar *written_table(const AstNode *node)
{
    switch (node->tag) {
    case AST_INSERT_STMT: return ((const AstInsertStmt *)node)->relation;
    case AST_UPDATE_STMT: return ((const AstUpdateStmt *)node)->relation;
    case AST_DELETE_STMT: return ((const AstDeleteStmt *)node)->relation;
    case AST_MERGE_STMT: return ((const AstMergeStmt *)node)->relation;
    case AST_INTO_CLAUSE: return ((const AstIntoClause *)node)->relation;
    default: return NULL;
    }
}

static Status mark_written_tables(void *marking, AstNode *node)
{
    const Marking *m = marking;
    const AstRangeVar *table = written_table(node);
    if (table != NULL) {
        note(m->names, NAME_OF_RELATION, table->name, m->traits);
    }
    return sql_each_child(node, mark_written_tables, marking);
}

/* Marks each column that the statement names, since the tree does not tell which of them gets a random value. */
static Status mark_columns(void *marking, AstNode *node)
{
    Marking *m = marking;
    if (node->tag == AST_RES_TARGET) {
        note(m->names, NAME_OF_COLUMN, ((AstResTarget *)node)->name, m->traits);
    } else if (node->tag == AST_COLUMN_REF) {
        note(m->names, NAME_OF_COLUMN, sql_last_name(((AstColumnRef *)node)->names), m->traits);
    } else if (node->tag == AST_FUNC_CALL) {
        m->calls_random |= str_eq(sql_last_name(((AstFuncCall *)node)->name), STR_LIT("random"));
    }
    return sql_each_child(node, mark_columns, marking);
}

static Status mark_random_defaults(void *names, AstNode *node)
{
    const Str column = node->tag == AST_COLUMN_DEF        ? ((AstColumnDef *)node)->name
                       : node->tag == AST_ALTER_TABLE_CMD ? ((AstAlterTableCmd *)node)->name
                                                          : STR_LIT("");
    if (column.len > 0) {
        note(names, NAME_OF_COLUMN, column, traits_of_node(names, node) & TRAIT_RANDOM);
    }
    return sql_each_child(node, mark_random_defaults, names);
}

static void note_table(NameTraits *names, AstNode *statement, const AstRangeVar *table, unsigned traits)
{
    if ((traits & TRAIT_RANDOM) != 0) {
        note(names, NAME_OF_RELATION, table->name, TRAIT_RANDOM_DEFAULT);
        (void)mark_random_defaults(names, statement);
    }
}

static void note_routine(NameTraits *names, const AstCreateFunctionStmt *routine)
{
    unsigned traits = routine->sql_body != NULL ? traits_of_node(names, routine->sql_body) : 0;
    for (uint32_t i = 0; i < routine->options.count; i++) {
        const AstDefElem *option = AST_CAST(routine->options.items[i], DefElem, DEF_ELEM);
        if (str_eq(option->name, STR_LIT("as")) && option->arg != NULL && option->arg->tag == AST_NAME) {
            traits |= traits_of(names, sql_last_name(((AstName *)option->arg)->names));
        }
    }
    note(names, NAME_OF_FUNCTION, sql_last_name(routine->name), inherited(traits));
}

/* A value of random() also decides which rows a statement writes, so its tables diverge. */
static void note_written_values(NameTraits *names, AstNode *statement, unsigned traits)
{
    Marking columns = {names, traits & TRAIT_RANDOM, false}, tables = {names, 0, false};
    if ((traits & TRAIT_RANDOM) != 0) {
        (void)mark_columns(&columns, statement);
    }
    if (columns.calls_random) {
        tables.traits |= TRAIT_DIVERGED;
    }
    if ((traits & TRAIT_INSERTS) != 0) {
        tables.traits |= TRAIT_RANDOM_ROWS;
    }
    (void)mark_written_tables(&tables, statement);
}

static void note_statement(NameTraits *names, AstNode *statement, unsigned traits)
{
    switch (statement->tag) {
    case AST_CREATE_FUNCTION_STMT: note_routine(names, (AstCreateFunctionStmt *)statement); break;
    case AST_VIEW_STMT: note(names, NAME_OF_RELATION, ((AstViewStmt *)statement)->view->name, inherited(traits)); break;
    case AST_CREATE_STMT: note_table(names, statement, ((AstCreateStmt *)statement)->relation, traits); break;
    case AST_ALTER_TABLE_STMT: note_table(names, statement, ((AstAlterTableStmt *)statement)->relation, traits); break;
    default: note_written_values(names, statement, traits);
    }
}

void traits_note_diverged(NameTraits *names, Str sql)
{
    SqlTree tree;
    AstNode *statement = sql_tree_parse(&tree, names->map.budget, sql);
    if (statement != NULL) {
        (void)mark_written_tables(&(Marking){names, TRAIT_DIVERGED, false}, statement);
    }
    sql_tree_done(&tree);
}

void traits_note_effects(NameTraits *names, Str sql, unsigned traits)
{
    const unsigned random = (traits & TRAIT_INSERTS) != 0 ? TRAIT_RANDOM | TRAIT_RANDOM_DEFAULT : TRAIT_RANDOM;
    if ((traits & TRAIT_DEFINES) == 0 && ((traits & TRAIT_WRITES) == 0 || (traits & random) == 0)) {
        return;
    }
    SqlTree tree;
    AstNode *statement = sql_tree_parse(&tree, names->map.budget, sql);
    if (statement != NULL) {
        note_statement(names, statement, traits);
    }
    sql_tree_done(&tree);
}
