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
/*
 * Returns what seeding does with a catalog table. A shared table is SEED_LEFT unless `database` is 0, and a
 * per-database table is SEED_LEFT if it is 0.
 */
SeedTreatment seed_treatment(Catalog *c, CatTableNo table, Oid database);

/* ---- bytes ---- */

/* Appends a number as 8 bytes. */
static inline void seed_put(StrBuf *out, uint64_t number)
{
    strbuf_append(out, &number, sizeof number);
}

/* Begins a part, which is a length followed by that many bytes. Returns the offset that seed_part_end needs. */
size_t seed_part_begin(StrBuf *out);
/* Ends the part that began at offset `begin`, by filling in its length. */
void seed_part_end(StrBuf *out, size_t begin);
/*
 * Returns the table's OID and column count as one number. It precedes the table's parts, and both sides must agree on
 * it.
 */
uint64_t seed_table_stamp(const Catalog *c, CatTableNo table);

/* Records error 08P01 for malformed input from the other group. */
STATUS seed_malformed(Ctx *cx);
/* Removes an 8-byte number from the front of *io. Fails with 08P01 if the input is too short. */
STATUS seed_take(Ctx *cx, Str *io, uint64_t *out_number);
/* Removes a part from the front of *io, and returns its bytes. Fails with 08P01 if the input is too short. */
STATUS seed_take_part(Ctx *cx, Str *io, Str *out_part);
/* Removes a table stamp from the front of *io. Fails with 08P01 unless it equals seed_table_stamp. */
STATUS seed_take_stamp(Ctx *cx, const Catalog *c, CatTableNo table, Str *io);

/* Appends a catalog row in serialized form. Equal rows give equal bytes. */
void seed_put_row(const Catalog *c, CatTableNo table, const HeapValue *row, StrBuf *out);
/* Removes a serialized row from the front of *io, and decodes it. Its strings point into the input. */
STATUS seed_take_row(Ctx *cx, const Catalog *c, CatTableNo table, Str *io, HeapValue *out_row);
/* Returns the 63-bit hash of a serialized row. */
uint64_t seed_row_hash(Str row);

/* Adds a sequence of hashes to a multiset, which maps each hash to its count: pg_depend may have a row twice. */
STATUS seed_bag_fill(Ctx *cx, Str hashes, U64Map *io_bag);
/* Removes one occurrence of the hash from the multiset. Returns false if it has none. */
bool seed_bag_take(U64Map *bag, uint64_t hash);

/* Gives a relation of the view's database empty storage like that in another group's row of rdb_storage (take.c). */
STATUS seed_create_storage(Ctx *cx, CatView *v, const HeapValue *home);

/* ---- temporary.c ---- */

/* Adds the OIDs of the temporary objects of all sessions to the map. Fails if a permanent object depends on one. */
STATUS seed_find_temporary(Ctx *cx, CatView *v, U64Map *io_oids);
/* Returns whether a catalog row belongs to one of the temporary objects that seed_find_temporary has found. */
bool seed_is_temporary(const U64Map *oids, CatTableNo table, const HeapValue *row);

#endif
