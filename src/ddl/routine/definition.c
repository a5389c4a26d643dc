/*
 * ddl/routine/definition.c: the list of attributes in CREATE AGGREGATE and CREATE OPERATOR.
 */
#include <strings.h>

#include "ddl/routine/routine_ddl.h"

void routine_sort_attributes(Ddl *d, const AstDefineStmt *q, const RoutineAttribute *known,
                             const AstDefElem **out_given)
{
    for (uint32_t i = 0; i < q->definition.count; i++) {
        const AstDefElem *e = AST_CAST(q->definition.items[i], DefElem, DEF_ELEM);
        const RoutineAttribute *a = known;
        while (a->name != NULL && strcmp(a->name, e->name.p) != 0) {
            a++;
        }
        if (a->name != NULL) {
            out_given[a->slot] = e;
        } else {
            session_notice(d->s, "WARNING", ST_SYNTAX_ERROR, NULL, "%s attribute \"%s\" not recognized",
                           ast_object_name(q->kind), e->name.p);
        }
    }
}

Status routine_attribute_name(Ddl *d, const AstDefElem *e, AstNames *out)
{
    if (e->arg == NULL) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s requires a parameter", e->name.p);
    }
    switch (e->arg->tag) {
    case AST_TYPE_NAME: *out = AST_CAST(e->arg, TypeName, TYPE_NAME)->names; return ST_OK;
    case AST_NAME: *out = AST_CAST(e->arg, Name, NAME)->names; return ST_OK;
    case AST_STRING: *out = (AstNames){&AST_CAST(e->arg, String, STRING)->text, 1}; return ST_OK;
    default: return ddl_fail(d, -1, ST_SYNTAX_ERROR, "argument of %s must be a name", e->name.p);
    }
}

Status routine_attribute_type(Ddl *d, const AstDefElem *e, AstTypeName *out)
{
    if (e->arg != NULL && e->arg->tag == AST_TYPE_NAME) {
        *out = *AST_CAST(e->arg, TypeName, TYPE_NAME);
        return ST_OK;
    }
    *out = (AstTypeName){.node = {AST_TYPE_NAME, -1}};
    return routine_attribute_name(d, e, &out->names);
}

Status routine_attribute_choice(Ddl *d, const AstDefElem *e, const char *const words[3], uint32_t *io_choice)
{
    Str text;
    if (e == NULL) {
        return ST_OK;
    }
    TRY(ddl_option_text(d, e, &text));
    for (*io_choice = 0; *io_choice < 3; ++*io_choice) {
        if (strcasecmp(text.p, words[*io_choice]) == 0) {
            return ST_OK;
        }
    }
    return ddl_fail(d, -1, ST_SYNTAX_ERROR, "parameter \"%s\" must be %s, %s, or %s", e->name.p, words[0], words[1],
                    words[2]);
}

Status routine_may_use(Ddl *d, Oid function)
{
    CatRow row;
    TRY(object_row(d, &ROUTINE_CLASS, function, &row));
    return row.values != NULL ? catalog_may_execute(d->cx, d->v, row.values) : ST_OK;
}
