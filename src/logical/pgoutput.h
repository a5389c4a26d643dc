/*
 * logical/pgoutput.h: the options of the plugin pgoutput. Private to this folder.
 */
#ifndef RDB_LOGICAL_PGOUTPUT_H
#define RDB_LOGICAL_PGOUTPUT_H

#include "logical/route.h"

typedef struct PgoutputOptions {
    Publications publications; /* in Decoder.arena */
    bool binary, messages;
} PgoutputOptions;

/* Parses and validates the plugin's options, and checks that the publications exist. Fails with 0A000 for two_phase. */
STATUS pgoutput_read_options(Decoder *d, const DecoderOption *options, uint32_t n, PgoutputOptions *out);
/* Fails with 42704 unless all the publications exist now. */
STATUS pgoutput_check_publications(Decoder *d, const Publications *publications);
/* Splits identifiers that commas separate, as SQL reads them. Fails with 42602. */
STATUS pgoutput_split_names(Ctx *cx, Arena *arena, const char *text, Publications *out);

#endif
