/*
 * types/extensions/unaccent/unaccent.c: replaces accented letters, ligatures and typographic signs by plain ones.
 *
 * The rules are PostgreSQL's, read when the program is built, so texts and index keys are the same in both.
 */
#include <stdlib.h>

#include "types/extensions/declare.h"
#include "types/extensions/letters.h"
#include "types/extensions/row.h"
#include "types/text/database_bytes.h"

#define THIS EXTENSION_unaccent
enum { OID_UNACCENT_TEMPLATE = EXTENSION_OID(THIS, BLOCK_DICTIONARIES, 0), OID_UNACCENT_DICTIONARY };

typedef struct Rule {
    uint32_t character;
    const char *replacement;
} Rule;

static const Rule rules[] = {
#include "pg_text/unaccent_rules.def"
};

static int by_character(const void *character, const void *rule)
{
    const uint32_t a = *(const uint32_t *)character, b = ((const Rule *)rule)->character;
    return (a > b) - (a < b);
}

static Status unaccent_text(Ctx *cx, Str text, StrBuf *out)
{
    const char *kept = text.p;
    while (text.len > 0) {
        const char *at = text.p;
        const uint32_t c = take_char(&text);
        const Rule *rule = c >= 0x80 ? bsearch(&c, rules, ARRAY_LEN(rules), sizeof *rules, by_character) : NULL;
        if (rule != NULL) {
            strbuf_append(out, kept, (size_t)(at - kept));
            strbuf_puts(out, rule->replacement);
            kept = text.p;
        }
        TRY(ctx_work(cx, c >= 0x80 ? 16 : 1));
    }
    strbuf_append(out, kept, (size_t)(text.p - kept));
    return ST_OK;
}

ROW_FN(unaccent)
{
    if (r->n_args == 2 && *(const Oid *)r->args[0] != OID_UNACCENT_DICTIONARY) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "unaccent is supported only with the dictionary unaccent");
    }
    const Str text = row_str(r, r->n_args - 1);
    if (byte_encoding_id(fn_encoding(r->fx)) == ENC_SQL_ASCII) { /* Its bytes beyond ASCII are no letters. */
        return row_give(r, text);
    }
    return unaccent_text(r->cx, text, &r->text);
}

KERNEL_LIST(unaccent_kernel_list, K("unaccent_dict", k_unaccent, FN_READS_CATALOG))

static const FnRow functions[] = {
    STABLE(0, "unaccent", "unaccent_dict", OID_TEXT, ARGS(OID_REGDICTIONARY, OID_TEXT)),
    STABLE(1, "unaccent", "unaccent_dict", OID_TEXT, ARGS(OID_TEXT)),
    FUNCTION(2, "unaccent_init", 'v', 0, "unaccent_init", OID_INTERNAL, ARGS(OID_INTERNAL)),
    FUNCTION(3, "unaccent_lexize", 'v', 0, "unaccent_lexize", OID_INTERNAL,
             ARGS(OID_INTERNAL, OID_INTERNAL, OID_INTERNAL, OID_INTERNAL)),
};

static const ExtensionDictionary dictionary = {.oid = OID_UNACCENT_DICTIONARY,
                                               .template = OID_UNACCENT_TEMPLATE,
                                               .init_function = FUNCTION_OID(2),
                                               .lexize_function = FUNCTION_OID(3),
                                               .name = "unaccent",
                                               .options = "rules = 'unaccent'",
                                               .name_in_errors = "Unaccent",
                                               .filter = unaccent_text};

const Extension unaccent_extension = {.name = "unaccent",
                                      .version = "1.1",
                                      .comment = PG_TEXT_EXTENSION_unaccent,
                                      .is_trusted = true,
                                      .dictionary = &dictionary,
                                      KERNELS(&unaccent_kernel_list),
                                      LIST(functions)};
