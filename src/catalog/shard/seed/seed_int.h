/*
 * catalog/shard/seed/seed_int.h: what both sides of a seeding share. The README has the formats. Private.
 */
#ifndef RDB_CATALOG_SHARD_SEED_SEED_INT_H
#define RDB_CATALOG_SHARD_SEED_SEED_INT_H

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/other_database.h"
#include "catalog/shard/seed/seed.h"

typedef enum SeedTreatment {
    SEED_LEFT,    /* the group keeps its own rows */
    SEED_COPIED,  /* it gets those of home */
    SEED_EMPTIED, /* it is to have none */
} SeedTreatment;
/* A table of another scope than the database's is left. */
SeedTreatment seed_treatment(Catalog *c, CatTableNo table, Oid database);

/* ---- bytes ---- */

static inline void seed_put(StrBuf *out, uint64_t number)
{
    strbuf_append(out, &number, sizeof number);
}

/* A part is its length and its bytes. Answers what seed_part_end needs. */
size_t seed_part_begin(StrBuf *out);
void seed_part_end(StrBuf *out, size_t begin);
/* What both sides must agree on before the parts of a table. */
uint64_t seed_table_stamp(const Catalog *c, CatTableNo table);

STATUS seed_malformed(Ctx *cx);
STATUS seed_take(Ctx *cx, Str *io, uint64_t *out_number);
STATUS seed_take_part(Ctx *cx, Str *io, Str *out_part);
STATUS seed_take_stamp(Ctx *cx, const Catalog *c, CatTableNo table, Str *io);

/* Equal rows have equal bytes. */
void seed_put_row(const Catalog *c, CatTableNo table, const HeapValue *row, StrBuf *out);
/* Strings point into the bytes. */
STATUS seed_take_row(Ctx *cx, const Catalog *c, CatTableNo table, Str *io, HeapValue *out_row);
uint64_t seed_row_hash(Str row);

/* A bag of hashes is a map to their counts: pg_depend may have a row twice. */
STATUS seed_bag_fill(Ctx *cx, Str hashes, U64Map *io_bag);
bool seed_bag_take(U64Map *bag, uint64_t hash);

/* ---- temporary.c ---- */

/* Adds the OIDs of the temporary objects of all sessions. */
STATUS seed_find_temporary(Ctx *cx, CatView *v, U64Map *io_oids);
bool seed_is_temporary(const U64Map *oids, CatTableNo table, const HeapValue *row);

#endif
