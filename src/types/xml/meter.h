/*
 * types/xml/meter.h: holds libxml2 to a statement's budget and interrupts.
 *
 * Key idea: libxml2 does not survive every failed allocation, so none is refused. Its allocator counts what each thread
 * takes. A meter charges that afterwards, at the places where the parser or an XPath expression can be stopped.
 * If the program that embeds the engine has given libxml2 an allocator, nothing is counted.
 */
#ifndef RDB_TYPES_XML_METER_H
#define RDB_TYPES_XML_METER_H

#include "base/ctx.h"
#include "base/str.h"

/* libxml2 compares each attribute of a tag with all others, and cannot be stopped meanwhile. */
enum { XML_ATTRIBUTES_MAX = 10000 };

/* It begins zeroed but for `cx`. */
typedef struct XmlMeter {
    Ctx *cx;
    Status status; /* the first failure; cx->err has the details */
    int64_t used_bytes, mark;
    size_t charged_bytes;
} XmlMeter;

/* From here on, what libxml2 takes in this thread counts for the meter. */
void xml_meter_resume(XmlMeter *m);
/* Charges it, and polls. A failure stays. */
STATUS xml_meter_check(XmlMeter *m);
/* Raises the charge to `bytes`. */
STATUS xml_meter_reserve(XmlMeter *m, size_t bytes);
/* Until it is called with NULL, each allocation of this thread checks the meter, and a failure sets *steps_max to 1. */
void xml_meter_watch(XmlMeter *m, unsigned long *steps_max);
void xml_meter_done(XmlMeter *m);

/* Both fail with 54000 beyond XML_ATTRIBUTES_MAX. The text is in UTF-8, and need not be well formed or complete. */
STATUS xml_limit_attributes(Ctx *cx, size_t count);
STATUS xml_limit_tags(Ctx *cx, Str text);

#endif
