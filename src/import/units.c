/*
 * import/units.c: what a unit of measurement looks like.
 */
#include "import/value_int.h"

enum { UNIT_BYTES_MAX = 32 };

static const char UNITS[] =
    "unit units % \u2030 pct percent ppm ppb ppt psu ntu count counts pcs "
    "m km cm mm um \u00b5m \u03bcm nm ft in mi meter meters metre metres ha l ml gal "
    "feet inches miles litres liters gram grams kilograms tonnes tons volt volts watt watts "
    "g kg mg ug \u00b5g \u03bcg ng t lb lbs oz mol mmol umol \u00b5mol \u03bcmol dl "
    "s sec seconds ms us \u00b5s \u03bcs ns min minutes h hr hours d day days yr years yyyy dd hh ss utc "
    "\u00b0 \u00b0c \u00b0f \u00b0n \u00b0e c f k deg degc degf degk degree degrees degrees_north degrees_east "
    "celsius fahrenheit kelvin rad "
    "mph kph kmh kn knots rpm hz khz mhz ghz pa hpa kpa mpa bar mbar dbar psi mmhg atm n "
    "v mv kv a ma ah mah w kw mw wh kwh mwh j kj mj cal kcal ohm db dbm lx lux b kb mb gb bytes bpm "
    "$ \u20ac \u00a3 eur usd gbp chf jpy ";

/* The bytes of what joins units or raises them to a power at the start of `text`, or 0. */
static size_t operator_bytes(Str text)
{
    static const char *const wide[] = {"\u00b7", "\u00b9", "\u00b2", "\u00b3", "\u207b"};
    for (size_t i = 0; i < ARRAY_LEN(wide); i++) {
        if (text.len >= strlen(wide[i]) && memcmp(text.p, wide[i], strlen(wide[i])) == 0) {
            return strlen(wide[i]);
        }
    }
    return strchr("/*^:- 123", text.p[0]) != NULL;
}

static bool is_product_of_units(Str text)
{
    size_t units = 0;
    for (size_t at = 0, begin = 0; at <= text.len;) {
        const size_t skipped = at < text.len ? operator_bytes((Str){text.p + at, text.len - at}) : 1;
        if (skipped > 0 && at > begin && !is_one_of((Str){text.p + begin, at - begin}, UNITS)) {
            return false;
        }
        units += skipped > 0 && at > begin;
        at += skipped > 0 ? skipped : 1;
        begin = skipped > 0 ? at : begin;
    }
    return units > 0;
}

bool looks_like_unit(Str text)
{
    if (text.len == 0 || text.len > UNIT_BYTES_MAX || looks_missing(text)) {
        return false;
    }
    const char first = text.p[0], last = text.p[text.len - 1];
    if (text.len > 2 && ((first == '[' && last == ']') || (first == '(' && last == ')'))) {
        const Str inner = str_trim((Str){text.p + 1, text.len - 2});
        return str_eq(inner, STR_LIT("-")) || is_product_of_units(inner);
    }
    /* "A" and "M2" may as well be codes, and "12 kg" and "$3" are amounts. */
    const bool has_letter_first = (first | 0x20) >= 'a' && (first | 0x20) <= 'z';
    const bool is_code = has_letter_first && text.len == 1u + ascii_digit(last);
    const bool is_amount =
        ascii_digit(first) ? text.len < 3 || text.p[1] != '/' : !has_letter_first && ascii_digit(last);
    return !is_code && !is_amount && first != '-' && is_product_of_units(text);
}
