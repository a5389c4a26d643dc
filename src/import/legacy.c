/*
 * import/legacy.c: tells apart the encodings older than Unicode.
 *
 * Almost any bytes are valid in most of them, so the sample is decoded in each and the result is judged as text:
 *  - A reading is clean if it has next to no oddities, such as a symbol or a change of script within a word.
 *  - A reading fits if it is clean and its letters are those of one language written in that encoding (CLDR's
 *    exemplar characters).
 * Windows-1252 is by far the most common, so it is taken if it fits, or if it is clean and nothing else fits. But the
 * other Latin code pages have letters for the same bytes, so it loses that advantage if its letters stand where western
 * languages do not put them. ICU's statistical detector, which needs some running text, decides among the others. What is still open is an
 * error.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unicode/uchar.h>
#include <unicode/ucsdet.h>
#include <unicode/ulocdata.h>
#include <unicode/uscript.h>

#include "base/try.h"
#include "import/input_int.h"

enum {
    LANGUAGES_MAX = 13,
    ODDITIES_PERCENT = 2,
    FOREIGN_PERCENT = 5,
    MISPLACED_PERCENT = 15,
    CONFIDENCE_MIN = 30,
    READINGS_SHOWN = 4,
};

typedef struct Candidate {
    Encoding encoding;
    const char *languages[LANGUAGES_MAX];
} Candidate;

/* By how common they are. */
static const Candidate CANDIDATES[] = {
    {ENC_WIN1252, {"de", "fr", "es", "pt", "it", "nl", "sv", "da", "nb", "fi", "ca", "is"}},
    {ENC_WIN1250, {"pl", "cs", "sk", "hu", "hr", "sl", "ro"}},
    {ENC_WIN1251, {"ru", "uk", "bg", "be", "sr", "mk"}},
    {ENC_GB18030, {"zh"}},
    {ENC_SJIS, {"ja"}},
    {ENC_UHC, {"ko"}},
    {ENC_BIG5, {"zh_Hant"}},
    {ENC_WIN1254, {"tr"}},
    {ENC_WIN1253, {"el"}},
    {ENC_WIN1255, {"he"}},
    {ENC_WIN1256, {"ar", "fa"}},
    {ENC_WIN1257, {"lt", "lv", "et"}},
    {ENC_WIN874, {"th"}},
    {ENC_LATIN2, {"pl", "cs", "sk", "hu", "hr", "sl", "ro"}},
    {ENC_EUC_JP, {"ja"}},
    {ENC_KOI8R, {"ru"}},
    {ENC_WIN866, {"ru"}},
};
enum { N_CANDIDATES = ARRAY_LEN(CANDIDATES) };

typedef struct Reading {
    StrBuf text;
    bool valid, clean, fits;
    bool misplaced; /* of Windows-1252: its letters stand as in no western language */
} Reading;

/* ---- oddities ---- */

typedef struct Character {
    UChar32 code;
    uint32_t category; /* a U_GC_*_MASK */
    UScriptCode script;
} Character;

/* The character at *io_at, or a space beyond the end. */
static Character next_character(Str text, size_t *io_at)
{
    UErrorCode status = U_ZERO_ERROR;
    unsigned bytes = 1;
    UChar32 code = *io_at < text.len ? (UChar32)utf8_decode(text.p + *io_at, text.len - *io_at, &bytes) : ' ';
    *io_at += bytes;
    return (Character){code, U_GET_GC_MASK(code), uscript_getScript(code, &status)};
}

static bool is_letter(Character c)
{
    return (c.category & U_GC_L_MASK) != 0;
}

static bool is_east_asian(Character c)
{
    return c.code >= 0x2e80;
}

/* Two neighboring letters, one of them beyond ASCII. East Asian text does run on into Latin capitals. */
static bool is_odd_pair(Character a, Character b)
{
    if (is_east_asian(a) || is_east_asian(b)) {
        return ((a.category | b.category) & U_GC_LL_MASK) != 0;
    }
    return a.script != b.script || (a.category == U_GC_LL_MASK && b.category == U_GC_LU_MASK);
}

static bool is_odd_symbol(Character before, Character c, Character after, size_t word_letters)
{
    static const UChar32 in_words[] = {u'´', u'·', u'’', u'‘', u'…', u'“', u'”',
                                       u'«', u'»', u'®', u'™', u'°', u'€', 0xad};
    if ((c.code == u'“' || c.code == u'”') && is_letter(before) && is_letter(after) && !is_east_asian(after)) {
        return true;
    }
    for (size_t i = 0; i < ARRAY_LEN(in_words); i++) {
        if (c.code == in_words[i]) {
            return false;
        }
    }
    if ((c.category & U_GC_C_MASK) != 0 || c.code == u'¤' || (c.code >= 0x2500 && c.code <= 0x259f)) {
        return true; /* not characters at all, or parts of boxes */
    }
    if (is_east_asian(c) || (c.category & (U_GC_Z_MASK | U_GC_PD_MASK | U_GC_M_MASK)) != 0) {
        return false;
    }
    if ((c.category & U_GC_P_MASK) != 0 && !is_letter(before)) {
        return false; /* an opening quote, or Spanish */
    }
    return is_letter(after) || (word_letters > 2 && c.script == USCRIPT_COMMON && before.script == USCRIPT_LATIN);
}

static bool is_clean(Str text)
{
    size_t at = 0, beyond_ascii = 0, oddities = 0, word_letters = 0, accented_run = 0;
    Character before = {' ', U_GC_ZS_MASK, USCRIPT_COMMON}, c = next_character(text, &at);
    while (at <= text.len) {
        Character after = next_character(text, &at);
        beyond_ascii += c.code >= 0x80;
        accented_run = c.code >= 0x80 && c.script == USCRIPT_LATIN ? accented_run + 1 : 0;
        if (is_letter(c) && is_letter(before) && (c.code >= 0x80 || before.code >= 0x80)) {
            bool capital_inside = c.code >= 0x80 && c.category == U_GC_LU_MASK && after.category == U_GC_LL_MASK;
            bool no_plain_letter = accented_run >= 3 && accented_run == word_letters + 1 && !is_letter(after);
            oddities += is_odd_pair(before, c) || capital_inside || no_plain_letter || accented_run > 4;
        } else if (!is_letter(c) && c.code >= 0x80) {
            oddities += is_odd_symbol(before, c, after, word_letters);
        }
        word_letters = is_letter(c) ? word_letters + 1 : 0;
        before = c;
        c = after;
    }
    return 100 * oddities <= ODDITIES_PERCENT * beyond_ascii;
}

/* ---- languages ---- */

static bool is_of_language(Str text, const char *language)
{
    UErrorCode status = U_ZERO_ERROR;
    ULocaleData *data = ulocdata_open(language, &status);
    USet *alphabet = ulocdata_getExemplarSet(data, NULL, USET_CASE_INSENSITIVE, ULOCDATA_ES_STANDARD, &status);
    size_t letters = 0, foreign = 0;
    for (size_t at = 0; U_SUCCESS(status) && at < text.len;) {
        Character c = next_character(text, &at);
        size_t behind = at;
        const bool is_ordinal = (c.code == u'º' || c.code == u'ª') && !is_letter(next_character(text, &behind));
        if (c.code >= 0x80 && is_letter(c) && c.code != u'µ' && !is_ordinal) {
            letters++;
            /* Code pages write Romanian's ș and ț with a cedilla. */
            const UChar32 lower = u_tolower(c.code), with_comma = lower == u'ş' ? u'ș' : lower == u'ţ' ? u'ț' : c.code;
            foreign += !uset_contains(alphabet, c.code) && !uset_contains(alphabet, with_comma);
        }
    }
    uset_close(alphabet);
    ulocdata_close(data);
    return U_SUCCESS(status) && 100 * foreign <= FOREIGN_PERCENT * letters;
}

/* Where western languages have a letter. A space stands for the border of a word, and NULL for any neighbor. */
typedef struct Place {
    UChar32 letter;
    const char *before, *after;
} Place;

#define CONSONANTS "bcçdfghjklmnpqrstvwxz"
#define VOWELS "aeiouyáéíóúãõ"

/* The comments name the letters that Central European, Turkish and Baltic code pages have for the same byte. */
static const Place WESTERN_PLACES[] = {
    {u'è', CONSONANTS "iouyé", "bcdfglmnpqrstvxz"}, /* č */
    {u'è', CONSONANTS "ou ", " "},
    {u'è', " ", "rs"},
    {u'æ', CONSONANTS " ", CONSONANTS "ðþ "},  /* ć ę */
    {u'ø', CONSONANTS " ", CONSONANTS "y "},   /* ř ų */
    {u'ì', NULL, " "},                         /* ě ģ */
    {u'ù', NULL, " "},                         /* ů ł */
    {u'ò', CONSONANTS "iu ", CONSONANTS " "},  /* ň ņ */
    {u'ñ', NULL, VOWELS},                      /* ń */
    {u'ê', "bcdfghlmnpqrstuv ", "clmnpqstv "}, /* ę ź */
    {u'ã', NULL, "eios"},                      /* ă ć */
    {u'õ', NULL, "e"},                         /* ő */
    {u'û', NULL, "clmnrt"},                    /* ű ū */
    {u'œ', NULL, "iu"},                        /* ś */
    {u'ë', VOWELS, NULL},                      /* ė */
    {u'ï', VOWELS, NULL},                      /* ď ļ */
    {u'î', NULL, "clmnt"},                     /* ī */
    {u'ç', NULL, "aâàouãõéóú "},               /* ē */
    {u'ý', "", ""},                            /* ı; this and the next two are only Icelandic */
    {u'ð', "", ""},                            /* đ ğ š */
    {u'þ', "", ""},                            /* ţ ş ž */
    {u'º', " n", " "},                         /* ş */
    {u'ª', " dmr", " "},                       /* Ş */
};

static bool is_among(Character c, const char *letters)
{
    char bytes[5] = {0};
    (void)utf8_encode(is_letter(c) ? (uint32_t)u_tolower(c.code) : ' ', bytes);
    return letters == NULL || strstr(letters, bytes) != NULL;
}

static bool has_misplaced_letters(Str text)
{
    size_t at = 0, letters = 0, misplaced = 0;
    Character before = {' ', U_GC_ZS_MASK, USCRIPT_COMMON}, c = next_character(text, &at);
    while (at <= text.len) {
        const Character after = next_character(text, &at);
        bool is_listed = false, is_in_place = false;
        for (size_t i = 0; c.code >= 0x80 && i < ARRAY_LEN(WESTERN_PLACES); i++) {
            const Place *place = &WESTERN_PLACES[i];
            if (place->letter == u_tolower(c.code)) {
                is_listed = true;
                is_in_place |= is_among(before, place->before) && is_among(after, place->after);
            }
        }
        letters += is_listed;
        misplaced += is_listed && !is_in_place;
        before = c;
        c = after;
    }
    return 100 * misplaced > MISPLACED_PERCENT * letters;
}

static Status read_as(Ctx *cx, Str sample, const Candidate *candidate, Reading *r)
{
    Error err;
    Ctx quiet;
    Converter converter;
    err_clear(&err);
    ctx_init(&quiet, &err, cx->budget, NULL);
    converter_init(&converter, candidate->encoding, cx->budget);
    Status st = converter_to_utf8(&converter, &quiet, sample, &r->text);
    converter_done(&converter);
    if (st == ST_OUT_OF_MEMORY || r->text.failed) {
        return ctx_nomem(cx, sample.len);
    }
    r->valid = st == ST_OK;
    r->clean = r->valid && is_clean(strbuf_str(&r->text));
    r->misplaced = r->clean && candidate->encoding == ENC_WIN1252 && has_misplaced_letters(strbuf_str(&r->text));
    for (size_t i = 0; r->clean && !r->fits && candidate->languages[i] != NULL; i++) {
        r->fits = is_of_language(strbuf_str(&r->text), candidate->languages[i]);
    }
    return ST_OK;
}

/* ---- the choice ---- */

/* The detector names the ISO encoding when the sample has none of the characters that Windows added to it. */
static Encoding windows_superset(Encoding e)
{
    switch (e) {
    case ENC_LATIN1: return ENC_WIN1252;
    case ENC_LATIN2: return ENC_WIN1250;
    case ENC_LATIN5: return ENC_WIN1254;
    case ENC_ISO_8859_7: return ENC_WIN1253;
    case ENC_ISO_8859_8: return ENC_WIN1255;
    case ENC_EUC_KR: return ENC_UHC;
    default: return e;
    }
}

/* The clean reading that ICU's detector prefers to all other clean ones; -1 if there is none. */
static int ask_detector(Str sample, const Reading *readings)
{
    UErrorCode status = U_ZERO_ERROR;
    int32_t n = 0, best_confidence = CONFIDENCE_MIN;
    int best = -1;
    UCharsetDetector *detector = ucsdet_open(&status);
    ucsdet_setText(detector, sample.p, (int32_t)sample.len, &status);
    const UCharsetMatch **matches = ucsdet_detectAll(detector, &n, &status); /* the most confident first */
    for (int32_t m = 0; U_SUCCESS(status) && m < n && ucsdet_getConfidence(matches[m], &status) >= best_confidence;
         m++) {
        Encoding named;
        if (!encoding_find(str_from(ucsdet_getName(matches[m], &status)), &named)) {
            continue;
        }
        for (int i = 0; i < N_CANDIDATES; i++) {
            if (!readings[i].clean ||
                (CANDIDATES[i].encoding != named && CANDIDATES[i].encoding != windows_superset(named))) {
                continue;
            }
            if (best >= 0 && best != i) {
                ucsdet_close(detector);
                return -1;
            }
            best = i;
            best_confidence = ucsdet_getConfidence(matches[m], &status);
        }
    }
    ucsdet_close(detector);
    return best;
}

static int choose(Str sample, const Reading *readings)
{
    int rivals = 0, rival = -1;
    for (int i = 1; i < N_CANDIDATES; i++) {
        rivals += readings[i].fits;
        rival = readings[i].fits ? i : rival;
    }
    const Reading *western = &readings[0];
    if (western->misplaced ? western->fits && rivals == 0 : western->fits || (western->clean && rivals == 0)) {
        return 0;
    }
    if (!readings[0].clean && rivals == 1) {
        return rival;
    }
    int detected = ask_detector(sample, readings);
    if (detected < 0 || readings[detected].misplaced) {
        return -1;
    }
    return readings[detected].fits || (rivals == 0 && !western->misplaced) ? detected : -1;
}

/* The first line from the word of its first character beyond ASCII on. */
static Shown example_of(const Reading *r)
{
    Str text = strbuf_str(&r->text);
    size_t first = ascii_prefix(text), begin = first;
    while (begin > 0 && first - begin < SHOWN_BYTES / 3 && text.p[begin - 1] >= 'A') {
        begin--;
    }
    return import_show((Str){text.p + begin, first - begin + strcspn(text.p + first, "\n\t,;|\"")});
}

static Status fail_undecided(Ctx *cx, const Reading *readings, uint64_t line)
{
    char list[READINGS_SHOWN * (sizeof(Shown) + 32)] = "";
    bool any_fits = false;
    for (int i = 0; i < N_CANDIDATES; i++) {
        any_fits |= readings[i].fits;
    }
    for (int i = 0, shown = 0; i < N_CANDIDATES && shown < READINGS_SHOWN; i++) {
        if (any_fits ? readings[i].fits || (i == 0 && readings[i].clean) : readings[i].valid) {
            size_t len = strlen(list);
            (void)snprintf(list + len, sizeof list - len, "%s%s in %s", shown++ > 0 ? ", " : "",
                           example_of(&readings[i]).text, encoding_name(CANDIDATES[i].encoding));
        }
    }
    (void)err_set(cx->err, ST_CHARACTER_NOT_IN_REPERTOIRE,
                  "line %" PRIu64 " is not UTF-8, and the text does not show which encoding it has", line);
    if (list[0] != '\0') {
        err_detail(cx->err, "It reads %s.", list);
    }
    err_hint(cx->err, "Name the encoding with --encoding.");
    return ST_CHARACTER_NOT_IN_REPERTOIRE;
}

Status legacy_choose(Ctx *cx, Str sample, uint64_t line, Encoding *out_encoding, Shown *out_example)
{
    Reading readings[N_CANDIDATES] = {0};
    Status st = ST_OK;
    for (int i = 0; i < N_CANDIDATES; i++) {
        strbuf_init(&readings[i].text, cx->budget);
        const bool is_settled = readings[0].fits && !readings[0].misplaced;
        st = st == ST_OK && !is_settled ? read_as(cx, sample, &CANDIDATES[i], &readings[i]) : st;
        for (int earlier = 0; earlier < i; earlier++) { /* the same text is no alternative */
            if (readings[earlier].valid && str_eq(strbuf_str(&readings[earlier].text), strbuf_str(&readings[i].text))) {
                readings[earlier].fits |= readings[i].fits;
                readings[i].valid = readings[i].clean = readings[i].fits = false;
            }
        }
    }
    int chosen = st == ST_OK ? choose(sample, readings) : -1;
    if (chosen >= 0) {
        *out_encoding = CANDIDATES[chosen].encoding;
        *out_example = example_of(&readings[chosen]);
    } else if (st == ST_OK) {
        st = fail_undecided(cx, readings, line);
    }
    for (int i = 0; i < N_CANDIDATES; i++) {
        strbuf_done(&readings[i].text);
    }
    return st;
}
