/*
 * types/datetime/template_date.h: templates of dates and times ("YYYY-MM-DD HH24:MI"), for to_char, to_date and to_timestamp. Private.
 */
#ifndef RDB_TYPES_TEMPLATE_DATE_H
#define RDB_TYPES_TEMPLATE_DATE_H

#include "types/func.h"

/* What a field is about. An upper- or lower-case spelling makes no other field, only another style. */
typedef enum DateField {
    DF_ERA,
    DF_HALF, /* of the day: AM, PM */
    DF_CENTURY,
    DF_DAY_NAME,
    DF_DAY_SHORT,
    DF_DAY_OF_YEAR,
    DF_DAY,
    DF_WEEKDAY,
    DF_FRACTION, /* FF1 to FF6, MS, US: `digits` digits */
    DF_EXACT,    /* FX: from here on positions count */
    DF_HOUR24,
    DF_HOUR12,
    DF_ISO_DAY_OF_YEAR,
    DF_ISO_WEEKDAY,
    DF_ISO_WEEK,
    DF_ISO_YEAR,
    DF_JULIAN,
    DF_MINUTE,
    DF_MONTH,
    DF_MONTH_NAME,
    DF_MONTH_SHORT,
    DF_MONTH_ROMAN,
    DF_OFFSET,
    DF_QUARTER,
    DF_SECOND_OF_DAY,
    DF_SECOND,
    DF_ZONE_HOUR,
    DF_ZONE_MINUTE,
    DF_ZONE,
    DF_WEEK,
    DF_WEEK_OF_MONTH,
    DF_YEAR_COMMA,
    DF_YEAR,
} DateField;

/* Fields of one calendar cannot be mixed with those of the other when a date is read. */
typedef enum Calendar { CALENDAR_ANY, CALENDAR_GREGORIAN, CALENDAR_ISO } Calendar;

typedef struct DateWord {
    const char *name;
    uint8_t field;
    uint8_t digits; /* of a year or fraction */
    bool is_number; /* its input begins with a digit: the field before it cannot take all digits it finds */
    uint8_t calendar;
} DateWord;

typedef enum ItemKind { ITEM_FIELD, ITEM_SPACE, ITEM_SEPARATOR, ITEM_CHAR } ItemKind;
typedef enum LetterStyle { STYLE_UPPER, STYLE_LOWER, STYLE_CAPITAL } LetterStyle;
enum { ITEM_FILL = 1, ITEM_TH_UPPER = 2, ITEM_TH_LOWER = 4, ITEM_LOCALE = 8 }; /* FM, TH, th, TM */

typedef struct TemplateItem {
    uint8_t kind; /* ItemKind */
    uint8_t flags;
    uint8_t style;        /* LetterStyle */
    const DateWord *word; /* of a field */
    Str text;             /* as it stands in the template */
} TemplateItem;

typedef struct DateTemplate {
    TemplateItem *items;
    uint32_t n;
} DateTemplate;

/* Every text is a template: what is no field stands for itself. Memory from fx->arena; the text must outlive it. */
STATUS date_template_parse(FnCtx *fx, Str text, DateTemplate *out);

extern const char *const roman_months[12]; /* "I" ... "XII" */

/* For jsonpath's .datetime(), which follows the standard: text and template must agree in every separator. */
STATUS date_template_check(FnCtx *fx, Str picture); /* 22007: it has a separator that the standard lacks */
/* *out is the date, the time or both in ISO 8601, with an offset if the template has one; in fx->arena. */
STATUS date_template_read_iso(FnCtx *fx, Str text, Str picture, Str *out);

#endif
