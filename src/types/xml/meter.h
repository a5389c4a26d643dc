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

/* Starts or resumes metering: what libxml2 allocates in this thread from now on counts for `m`. */
void xml_meter_resume(XmlMeter *m);
/* Charges the memory counted so far to the budget and checks for interrupts. After a failure, every later call returns
 * that failure. */
STATUS xml_meter_check(XmlMeter *m);
/* Raises the meter's total charge to at least `bytes`. Fails if the budget is exhausted. */
STATUS xml_meter_reserve(XmlMeter *m, size_t bytes);
/* Makes each allocation of libxml2 in this thread check the meter, until it is called with NULL. A failed check sets
 * *steps_max to 1. */
void xml_meter_watch(XmlMeter *m, unsigned long *steps_max);
/* Returns the meter's whole charge to the budget. */
void xml_meter_done(XmlMeter *m);

/* Fails with 54000 if `count` exceeds XML_ATTRIBUTES_MAX. */
STATUS xml_limit_attributes(Ctx *cx, size_t count);
/* Fails with 54000 if a tag in `text` has more than XML_ATTRIBUTES_MAX attributes. The text is UTF-8, and need not be
 * well formed or complete. */
STATUS xml_limit_tags(Ctx *cx, Str text);

#endif
