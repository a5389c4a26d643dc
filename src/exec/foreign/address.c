/*
 * exec/foreign/address.c: the addresses of foreign rows (see foreign.h).
 */
#include "base/map.h"
#include "base/try.h"
#include "exec/foreign/foreign.h"

enum { CTID_LOW_BITS = 48, PLACES_MAX = 1 << 15, MEMBER_BITS = 24 };
#define CTID_LOW_MASK ((UINT64_C(1) << CTID_LOW_BITS) - 1)

/* A place is one word: the server's tableoid, 8 high bits of the ctid, and the member. */
typedef struct ForeignPlaces {
    VEC(uint64_t) places;
    U64Map numbers;
} ForeignPlaces;

static Status number_of_place(Exec *e, uint64_t place, uint64_t *out_number)
{
    if (e->foreign_places == NULL) {
        e->foreign_places = mem_alloc0(&e->budget, sizeof *e->foreign_places);
        if (e->foreign_places == NULL) {
            return ctx_nomem(e->cx, sizeof *e->foreign_places);
        }
        e->foreign_places->places.budget = &e->budget;
        u64map_init(&e->foreign_places->numbers, &e->budget);
    }
    ForeignPlaces *all = e->foreign_places;
    if (u64map_get(&all->numbers, place + 1, out_number)) {
        return ST_OK;
    }
    if (all->places.n == PLACES_MAX) {
        return err_set(e->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "a statement cannot change or lock rows of more than %d remote tables", PLACES_MAX);
    }
    *out_number = all->places.n;
    return VEC_PUSH(&all->places, place) && u64map_put(&all->numbers, place + 1, *out_number)
               ? ST_OK
               : ctx_nomem(e->cx, sizeof place);
}

Status foreign_tid_make(Exec *e, uint32_t member, ForeignAddress address, Tid *out_tid)
{
    uint64_t number = 0;
    ASSERT(member < 1U << MEMBER_BITS && address.ctid >> CTID_LOW_BITS <= UINT8_MAX);
    TRY(number_of_place(e, (uint64_t)address.table << 32 | address.ctid >> CTID_LOW_BITS << MEMBER_BITS | member,
                        &number));
    out_tid->v = TID_FOREIGN_BIT | number << CTID_LOW_BITS | (address.ctid & CTID_LOW_MASK);
    return ST_OK;
}

static uint64_t place_of(const Exec *e, Tid tid)
{
    const ForeignPlaces *all = (e->first != NULL ? e->first : e)->foreign_places;
    const uint64_t number = (tid.v & ~TID_FOREIGN_BIT) >> CTID_LOW_BITS;
    ASSERT(tid_is_foreign(tid) && all != NULL && number < all->places.n);
    return all->places.v[number];
}

ForeignAddress foreign_tid_address(const Exec *e, Tid tid)
{
    const uint64_t place = place_of(e, tid);
    return (ForeignAddress){.table = (Oid)(place >> 32),
                            .ctid = (place >> MEMBER_BITS & UINT8_MAX) << CTID_LOW_BITS | (tid.v & CTID_LOW_MASK)};
}

Status exec_member_at(Exec *e, const Hierarchy *h, Tid tid, uint32_t *out_member)
{
    if (!tid_is_foreign(tid)) {
        return hierarchy_member_at(e->cx, e->env->txn, h, tid, out_member);
    }
    *out_member = (uint32_t)(place_of(e, tid) & ((1U << MEMBER_BITS) - 1));
    ASSERT(*out_member < h->n_members);
    return ST_OK;
}

void foreign_places_end(Exec *e)
{
    if (e->foreign_places != NULL) {
        VEC_DONE(&e->foreign_places->places);
        u64map_done(&e->foreign_places->numbers);
        mem_free(&e->budget, e->foreign_places, sizeof *e->foreign_places);
        e->foreign_places = NULL;
    }
}
