/*
 * cli/describe/template.h: the notation of the describe commands' queries and titles.
 *
 *     @name         pg_catalog.name
 *     $1, $2        a parameter
 *     IF("ab", x)   x if the flag a or b is set; UNLESS: if neither is. They nest, and braces mean nothing else.
 *
 * A flag is one character: a letter or + after the command's name, or one of those named below and in relation.c.
 * What a user has typed or a server has sent is never read as a template.
 */
#ifndef RDB_CLI_DESCRIBE_TEMPLATE_H
#define RDB_CLI_DESCRIBE_TEMPLATE_H

#define HAS_PATTERN "*"
#define HAS_SECOND_PATTERN "&"
#define HAS_ARRAY_PATTERN "[" /* the pattern contains [] */

/* clang-format off */
#define IF(flags, text) "{" flags ":" text "}"
#define UNLESS(flags, text) "{!" flags ":" text "}"
#define VERBOSE(text) IF("+", text)

/* A query reads one catalog, as `x`, and looks up by OID whatever else it shows. */
#define FIRST_COLUMN(title, value) value " AS \"" title "\""
#define COLUMN(title, value) ", " FIRST_COLUMN(title, value)
#define LOOKUP(catalog, column, oid) "(SELECT " column " FROM @" catalog " WHERE oid = " oid ")"
/* The word for a code, or NULL. `words` has them in the order of the letters of `codes`. */
#define WORD(code, codes, words) "(@string_to_array('" words "', ','))[@strpos('" codes "', nullif(" code \
    "::@text, ''))]"
#define WHEN(condition, text) "CASE WHEN " condition " THEN '" text "' END"
#define YES_NO(condition) "CASE WHEN " condition " THEN 'yes' ELSE 'no' END"
/* NULL if there are no rows. */
#define JOINED(value, separator, order, rows) \
    "(SELECT @string_agg(" value ", E'" separator "' ORDER BY " order ") FROM @" rows ")"
#define OR_EMPTY(value) "coalesce(" value ", '')"

#define TYPE_NAME(oid) "@format_type(" oid ", NULL)"
#define SCHEMA_NAME(oid) LOOKUP("pg_namespace", "nspname", oid)
#define RELATION_NAME(oid) oid "::@regclass::@text"
#define QUALIFIED_NAME SCHEMA_NAME("relnamespace") " || '.' || relname"
#define OWN_COLLATION(oid, type) \
    LOOKUP("pg_collation", "collname::@text", "nullif(" oid ", " LOOKUP("pg_type", "typcollation", type) ")")
#define POLICY_ROLES(separator) JOINED("rolname", separator, "rolname", "pg_roles WHERE oid = ANY (polroles)")
#define FDW_OPTIONS(array) "(SELECT '(' || @string_agg(@format('%I %L', option_name, option_value), ', ') || ')'" \
    " FROM @pg_options_to_table(" array "))"
/* The columns and the row filter of a row of pg_publication_rel. */
#define PUBLISHED_PART "@concat(' (' || " \
    JOINED("attname", ", ", "attnum", "pg_attribute WHERE attrelid = prrelid AND attnum = ANY (prattrs::@int2[])") \
    " || ')', ' WHERE ' || @pg_get_expr(prqual, prrelid))"
/* clang-format on */

#endif
