/*
 * client/money.h: finds the `money` of PostgreSQL that RustDB would read as another amount.
 *
 * PostgreSQL stores an integer, and lc_monetary says how many of its digits are decimals. RustDB always has two.
 */
#ifndef RDB_CLIENT_MONEY_H
#define RDB_CLIENT_MONEY_H

/*
 * A query for a `locale` of this database or one of its roles that has another number of `decimals`. It changes
 * lc_monetary until its transaction ends.
 */
#define CLIENT_OTHER_LOCALE                                                                                            \
    "WITH locales AS MATERIALIZED (SELECT locale, scale((length(set_config('lc_monetary', locale, true)) * 0)"         \
    "::money::numeric) AS decimals FROM (SELECT reset_val FROM pg_settings WHERE name = 'lc_monetary'"                 \
    " UNION SELECT substr(c, 13) FROM pg_db_role_setting, unnest(setconfig) c WHERE c ~ '^lc_monetary='"               \
    " AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))) l (locale))"           \
    " SELECT * FROM locales WHERE decimals <> 2 LIMIT 1"

/* The rows of a query, with `relation` and `name` of each column that holds money, also inside another type. */
#define CLIENT_WITH_MONEY(query)                                                                                       \
    "WITH RECURSIVE parts (part, whole) AS (SELECT greatest(typelem, typbasetype), oid FROM pg_type"                   \
    " UNION ALL SELECT rngsubtype, rngtypid FROM pg_range UNION ALL SELECT refobjid, objid FROM pg_depend"             \
    " WHERE classid = refclassid AND classid = 'pg_type'::regclass"                                                    \
    " UNION ALL SELECT atttypid, reltype FROM pg_attribute JOIN pg_class c ON c.oid = attrelid AND reltype <> 0),"     \
    " types (id) AS (SELECT 'money'::regtype::oid UNION SELECT whole FROM parts JOIN types ON id = part)"              \
    " SELECT attrelid AS relation, attname AS name, l.* FROM (" query ") l,"                                           \
    " pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE relkind IN ('r', 'p')"                                    \
    " AND atttypid IN (TABLE types)"
#define CLIENT_OTHER_MONEY CLIENT_WITH_MONEY(CLIENT_OTHER_LOCALE)

#endif
