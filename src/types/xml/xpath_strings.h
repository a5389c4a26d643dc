/*
 * types/xml/xpath_strings.h: XPath's functions on strings that take quadratic time in libxml2.
 *
 * Nothing can stop libxml2 within a function. These versions of concat, contains, substring-before, substring-after and
 * translate take linear time, and heed the meter between their arguments.
 */
#ifndef RDB_TYPES_XML_XPATH_STRINGS_H
#define RDB_TYPES_XML_XPATH_STRINGS_H

#include <libxml/xpath.h>

#include "types/xml/meter.h"

/* Makes the context use them. If one of them ends the evaluation, the meter has the failure. */
void xpath_use_linear_functions(xmlXPathContext *context, XmlMeter *meter);

#endif
