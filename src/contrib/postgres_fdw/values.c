/*
 * contrib/postgres_fdw/values.c: values as texts. Texts let a column have another type on the server than here.
 */
#include "contrib/postgres_fdw/postgres_fdw.h"
#include "session/statement/frame_statement.h"

enum { EXACT_FLOAT_DIGITS = 3 };

SessionFacts pgfdw_transfer_facts(const Session *s)
{
    SessionFacts facts = s->facts;
    facts.date_style = DATESTYLE_ISO;
    facts.interval_style = INTERVALSTYLE_POSTGRES;
    facts.extra_float_digits = EXACT_FLOAT_DIGITS;
    facts.bytea_escape = facts.xml_document = false;
    return facts;
}

Status pgfdw_value_in(FnCtx *fx, const ValueType *type, Str text, uint32_t row, Vector *out)
{
    if (text.p == NULL) {
        vec_set_null(out, row);
        return ST_OK;
    }
    return type_in(fx, type, text, &out->heap, vec_at(out, row));
}

void pgfdw_name_column(Error *err, const ForeignRelation *relation, int16_t attribute)
{
    const CatRelation *rel = relation->rel;
    if (attribute > 0) {
        frame_error_context(err, "column \"%s\" of foreign table \"%s\"", rel->columns[attribute - 1].name, rel->name);
    } else {
        frame_error_context(err, "expression in the select list of foreign table \"%s\"", rel->name);
    }
}
