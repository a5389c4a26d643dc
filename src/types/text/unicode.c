/*
 * types/text/unicode.c: which version of Unicode is known, which is ICU's, and which characters it has.
 */
#include <unicode/uchar.h>

#include "base/try.h"
#include "types/text/database_bytes.h"
#include "types/text/text_part.h"

KERNEL0(k_version, StrView, char text[U_MAX_VERSION_STRING_LENGTH]; UVersionInfo version; u_getUnicodeVersion(version);
        u_versionToString(version, text); RESULT_STR(text, strlen(text));)

static Status all_assigned(FnCtx *fx, Str text, uint8_t *out)
{
    Ctx *cx = fx->cx;
    if (fn_encoding(fx) != NULL) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "Unicode categorization can only be performed if server encoding is UTF8");
    }
    *out = true;
    for (size_t at = 0; at < text.len && *out;) {
        unsigned bytes = 0;
        *out = u_charType((UChar32)utf8_decode(text.p + at, text.len - at, &bytes)) != U_UNASSIGNED;
        at += bytes;
        TRY(ctx_work(cx, 4));
    }
    return ST_OK;
}
KERNEL1(k_assigned, StrView, uint8_t, FAIL_IF(all_assigned(fx, STR(a), &r));)

KERNEL_LIST(unicode_kernel_list, K("unicode_version", k_version), K("icu_unicode_version", k_version),
            K("unicode_assigned", k_assigned))
