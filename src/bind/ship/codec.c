/*
 * bind/ship/codec.c: numbers, strings, arrays, shared objects, types and values, in both directions (see ship_int.h).
 *
 * A number has seven bits in each byte, the lowest first; the high bit says that another byte follows.
 */
#include "base/rng.h"
#include "base/varint.h"
#include "base/work.h"
#include "bind/ship/ship_int.h"
#include "catalog/objects/nested_collation.h"
#include "os/thread.h"

enum { NUMERIC_DIGITS_MAX = 38 };

/* ---- state ---- */

void ship_begin(Ship *s, Ctx *cx)
{
    *s = (Ship){.cx = cx, .next_column = UINT32_MAX};
    s->types.budget = s->relations.budget = s->identified.budget = cx->budget;
    for (unsigned i = 0; i < SHARED_KINDS; i++) {
        s->shared[i].budget = cx->budget;
    }
    u64map_init(&s->numbers, cx->budget);
    u64map_init(&s->type_numbers, cx->budget);
    u64map_init(&s->relation_numbers, cx->budget);
    u64map_init(&s->identities, cx->budget);
}

Status ship_end(Ship *s)
{
    ship_has_memory(s, s->out == NULL || !s->out->failed);
    VEC_DONE(&s->types);
    VEC_DONE(&s->relations);
    VEC_DONE(&s->identified);
    for (unsigned i = 0; i < SHARED_KINDS; i++) {
        VEC_DONE(&s->shared[i]);
    }
    u64map_done(&s->numbers);
    u64map_done(&s->type_numbers);
    u64map_done(&s->relation_numbers);
    u64map_done(&s->identities);
    return s->status;
}

bool ship_try(Ship *s, Status st)
{
    s->status = ship_ok(s) ? st : s->status;
    return ship_ok(s);
}

Status ship_malformed(Ctx *cx, const char *what)
{
    return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid %s in a message from another group", what);
}

bool ship_expect(Ship *s, bool holds, const char *what)
{
    if (!holds && ship_ok(s)) {
        s->status = s->is_taking
                        ? ship_malformed(s->cx, what)
                        : err_set(s->cx->err, ST_INTERNAL, "invalid %s in a statement for another group", what);
    }
    return holds && ship_ok(s);
}

void ship_own_only(Ship *s, const char *what)
{
    if (ship_ok(s) && !s->is_taking && !s->stays_here) {
        s->status = s->judge != NULL
                        ? ST_END
                        : err_set(s->cx->err, ST_FEATURE_NOT_SUPPORTED, "%s cannot be sent to another group", what);
    }
}

bool ship_deeper(Ship *s)
{
    return ship_ok(s) &&
           ship_try(s, os_stack_ok(OS_STACK_RESERVE) ? ctx_work(s->cx, WORK_NODE)
                                                     : err_set(s->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
}

bool ship_has_memory(Ship *s, bool has)
{
    if (!has && ship_ok(s)) {
        s->status = ctx_nomem(s->cx, sizeof(Expr));
    }
    return has && ship_ok(s);
}

/* ---- numbers and strings ---- */

static void put_bytes(Ship *s, const void *p, size_t len)
{
    if (s->out != NULL && ship_ok(s)) {
        strbuf_append(s->out, p, len);
    }
}

/* NULL after a failure. */
static const char *take_bytes(Ship *s, size_t len)
{
    const char *p = s->in.p;
    if (!ship_expect(s, len <= s->in.len, "length")) {
        return NULL;
    }
    s->in = (Str){p + len, s->in.len - len};
    return p;
}

static void put_number(Ship *s, uint64_t value)
{
    if (s->out != NULL && ship_ok(s)) {
        varint_append(s->out, value);
    }
}

static uint64_t take_number(Ship *s)
{
    uint64_t value = 0;
    if (!varint_take(&s->in, &value)) {
        ship_expect(s, false, "number");
    }
    return value;
}

uint64_t ship_number(Ship *s, uint64_t value, uint64_t max)
{
    if (s->is_taking) {
        value = take_number(s);
    } else {
        put_number(s, value);
    }
    return ship_expect(s, value <= max, "number") ? value : 0;
}

void ship_bool(Ship *s, bool *io)
{
    SHIP_UP_TO(s, *io, 1);
}

void ship_letter(Ship *s, char *io)
{
    SHIP_UP_TO(s, *io, INT8_MAX);
}

void ship_u32(Ship *s, uint32_t *io)
{
    SHIP_UP_TO(s, *io, UINT32_MAX);
}

/* The sign is the lowest bit, so that -1 takes one byte. */
static int64_t signed_number(Ship *s, int64_t value, uint64_t max)
{
    const uint64_t n = ship_number(s, (uint64_t)(value < 0 ? -2 * value - 1 : 2 * value), max);
    return (n & 1) != 0 ? -(int64_t)(n / 2) - 1 : (int64_t)(n / 2);
}

void ship_i32(Ship *s, int32_t *io)
{
    const int64_t value = signed_number(s, *io, UINT32_MAX);
    if (s->is_taking) {
        *io = (int32_t)value;
    }
}

void ship_i16(Ship *s, int16_t *io)
{
    const int64_t value = signed_number(s, *io, UINT16_MAX);
    if (s->is_taking) {
        *io = (int16_t)value;
    }
}

void ship_column_id(Ship *s, ColumnId *io)
{
    ship_u32(s, io);
    ship_expect(s, *io < s->next_column, "column");
}

void ship_text(Ship *s, const char **io)
{
    const size_t size = ship_number(s, *io != NULL ? strlen(*io) + 1 : 0, VALUE_BYTES_MAX);
    if (size > 0 && s->is_taking) {
        const char *p = take_bytes(s, size - 1);
        *io = p != NULL ? arena_strndup(s->cx->arena, p, size - 1) : NULL;
        ship_has_memory(s, *io != NULL);
    } else if (size > 0) {
        put_bytes(s, *io, size - 1);
    }
}

void ship_name(Ship *s, const char **io)
{
    ship_text(s, io);
    ship_expect(s, *io != NULL, "name");
}

/* ---- arrays and objects ---- */

static void *pointer_at(const void *address)
{
    void *p;
    memcpy((void *)&p, address, sizeof p);
    return p;
}

static void set_pointer(void *address, const void *p)
{
    memcpy(address, (const void *)&p, sizeof p);
}

void *ship_elements(Ship *s, void *io_pointer, size_t n, size_t element_bytes)
{
    if (!s->is_taking) {
        return ship_expect(s, n == 0 || pointer_at(io_pointer) != NULL, "array") ? pointer_at(io_pointer) : NULL;
    }
    void *p = ship_expect(s, n <= s->in.len, "count") ? arena_array0(s->cx->arena, n, element_bytes) : NULL;
    set_pointer(io_pointer, p);
    return ship_has_memory(s, p != NULL) ? p : NULL;
}

void ship_u32s(Ship *s, const uint32_t **io, size_t n)
{
    uint32_t *v = SHIP_ARRAY(s, *io, n);
    for (size_t i = 0; i < n && ship_ok(s); i++) {
        ship_u32(s, &v[i]);
    }
}

void ship_column_ids(Ship *s, const ColumnId **io, size_t n)
{
    ColumnId *v = SHIP_ARRAY(s, *io, n);
    for (size_t i = 0; i < n && ship_ok(s); i++) {
        ship_column_id(s, &v[i]);
    }
}

void ship_names(Ship *s, const char *const **io, size_t n)
{
    if (ship_flag(s, *io != NULL)) {
        const char **v = SHIP_ARRAY(s, *io, n);
        for (size_t i = 0; i < n && ship_ok(s); i++) {
            ship_text(s, &v[i]);
        }
    }
}

enum { REFERENCE_NULL, REFERENCE_NEW, REFERENCE_FIRST };

void *ship_shared(Ship *s, ShipSharing kind, void *io_pointer, size_t bytes)
{
    const void *object = pointer_at(io_pointer);
    uint64_t reference = object != NULL ? REFERENCE_NEW : REFERENCE_NULL;
    if (object != NULL) {
        u64map_get(&s->numbers, (uintptr_t)object, &reference);
    }
    reference = ship_number(s, reference, (uint64_t)REFERENCE_FIRST + s->n_shared[kind] - 1);
    if (reference >= REFERENCE_FIRST && s->is_taking) {
        set_pointer(io_pointer, s->shared[kind].v[reference - REFERENCE_FIRST]);
    }
    return reference == REFERENCE_NEW && ship_deeper(s) ? ship_elements(s, io_pointer, 1, bytes) : NULL;
}

void ship_shared_end(Ship *s, ShipSharing kind, const void *object)
{
    const uint64_t reference = (uint64_t)REFERENCE_FIRST + s->n_shared[kind];
    if (ship_ok(s) && ship_has_memory(s, s->is_taking ? VEC_PUSH(&s->shared[kind], object)
                                                      : u64map_put(&s->numbers, (uintptr_t)object, reference))) {
        s->n_shared[kind]++;
    }
}

/* ---- temporary objects ---- */

static bool may_be_temporary(const Ship *s, Oid oid)
{
    return s->judge != NULL && s->judge->temp != 0 && oid >= OID_FIRST_NORMAL && ship_ok(s);
}

static void judge_type(Ship *s, Oid type)
{
    CatObject object;
    if (may_be_temporary(s, type) && ship_try(s, catalog_object(s->cx, s->judge, CAT_TYPE, type, &object)) &&
        object.oid != 0 && object.schema == s->judge->temp) {
        ship_own_only(s, "a temporary type");
    }
}

/* The object whose row is found by `index` has its schema in `column`. */
static void judge_row(Ship *s, CatIndexNo index, unsigned column, Oid oid)
{
    const HeapValue key = cat_oid(oid);
    CatRow row;
    if (may_be_temporary(s, oid) && ship_try(s, cat_find_one(s->cx, s->judge, index, &key, 1, &row)) &&
        row.values != NULL && cat_get_oid(&row.values[column]) == s->judge->temp) {
        ship_own_only(s, "a temporary object");
    }
}

static void judge_value(Ship *s, Oid type, const void *value)
{
    if (type == OID_REGCLASS) {
        judge_row(s, pg_class_oid_index, pg_class_relnamespace, load_u32(value));
    } else if (type == OID_REGTYPE) {
        judge_type(s, load_u32(value));
    }
}

/* ---- types and values ---- */

void ship_collator(Ship *s, Oid collation, const Collator **io)
{
    const BindCatalog *c = s->is_taking ? s->env->catalog : NULL;
    if (ship_flag(s, *io != NULL) && c != NULL && ship_expect(s, c->collator != NULL, "collation")) {
        ship_try(s, c->collator(c->arg, s->cx, collation, io));
    }
}

bool ship_is_form(unsigned phys, unsigned precision, int scale)
{
    if (precision == 0) {
        return phys == P_STR && scale == 0;
    }
    return (phys == P_I64 || phys == P_I128) && precision <= NUMERIC_DIGITS_MAX && scale >= 0 &&
           scale <= NUMERIC_DIGITS_MAX;
}

/* A column of a catalog whose type is known only by name lies as a string. */
static bool is_type(const ValueType *t)
{
    const TypeRow *row = type_by_oid(t->oid);
    if (t->oid == OID_NUMERIC) {
        return ship_is_form(t->phys, t->precision, t->scale);
    }
    return row != NULL && t->precision == 0 && t->scale == 0 &&
           (t->phys == row->phys || (row->phys == P_NONE && t->phys == P_STR));
}

enum { COLLATOR_NESTED = 2 }; /* in the place of the flag of ship_collator */

static void ship_collator_of(Ship *s, Oid collation, const Collator **io);

/* The collator of a record or a jsonb value travels as the collations of its fields (types/text/nested_collator.h). */
static void ship_nested_collator(Ship *s, const Collator **io)
{
    const uint32_t n = (uint32_t)ship_number(s, s->is_taking ? 0 : (*io)->n_fields, UINT16_MAX);
    const CollatorField *known = s->is_taking ? NULL : (*io)->fields;
    CollatorField *fields = SHIP_ARRAY(s, known, n);
    for (uint32_t i = 0; i < n && ship_deeper(s); i++) {
        ship_u32(s, &fields[i].collation);
        ship_collator_of(s, fields[i].collation, &fields[i].collator);
    }
    const BindCatalog *c = s->is_taking ? s->env->catalog : NULL;
    if (s->is_taking && ship_expect(s, c != NULL && c->view != NULL, "collation")) {
        ship_try(s, collator_of_record(s->cx, catalog_locale_order(c->view), fields, n, io));
    }
}

/* A type without a collation has a collator only under FEATURE_NESTED_COLLATIONS. */
static void ship_collator_of(Ship *s, Oid collation, const Collator **io)
{
    if (collation != 0) {
        ship_collator(s, collation, io);
    } else if (ship_number(s, collator_order(*io) != NULL ? COLLATOR_NESTED : 0, COLLATOR_NESTED) == COLLATOR_NESTED) {
        ship_nested_collator(s, io);
    }
    judge_row(s, pg_collation_oid_index, pg_collation_collnamespace, collation);
}

static void type_fields(Ship *s, ValueType *t)
{
    ship_u32(s, &t->oid);
    ship_u32(s, &t->collation);
    ship_i32(s, &t->typmod);
    SHIP_UP_TO(s, t->phys, P_NONE);
    SHIP_UP_TO(s, t->precision, NUMERIC_DIGITS_MAX);
    ship_i16(s, &t->scale);
    ship_u32(s, &t->domain);
    ship_collator_of(s, t->collation, &t->collator);
    ship_expect(s, is_type(t), "type");
    judge_type(s, t->oid);
    judge_type(s, t->domain);
}

static uint64_t type_hash_of(const ValueType *t)
{
    const uint64_t form = (uint64_t)t->phys << 24 | (uint64_t)t->precision << 16 | (uint64_t)(uint16_t)t->scale << 1 |
                          (t->collator != NULL);
    const uint64_t named = mix64((uint64_t)t->oid << 32 | t->domain);
    return mix64(mix64(named ^ ((uint64_t)t->collation << 32 | (uint32_t)t->typmod)) ^ form) >> 1;
}

static bool same_type(const ValueType *a, const ValueType *b)
{
    return a->oid == b->oid && a->collation == b->collation && a->typmod == b->typmod && a->phys == b->phys &&
           a->precision == b->precision && a->scale == b->scale && a->domain == b->domain && a->collator == b->collator;
}

/* A type travels once. Its number is from 1; 0 says that its fields follow. */
void ship_declared_type(Ship *s, ValueType *io)
{
    const uint64_t hash = s->is_taking ? 0 : type_hash_of(io);
    uint64_t number = 0;
    if (!s->is_taking && u64map_get(&s->type_numbers, hash, &number) && !same_type(io, &s->types.v[number - 1])) {
        number = 0;
    }
    number = ship_number(s, number, s->types.n);
    if (number == 0) {
        type_fields(s, io);
        ship_has_memory(s,
                        VEC_PUSH(&s->types, *io) && (s->is_taking || u64map_put(&s->type_numbers, hash, s->types.n)));
    } else if (s->is_taking) {
        *io = s->types.v[number - 1];
    }
}

void ship_type(Ship *s, ValueType *io)
{
    ship_declared_type(s, io);
    ship_expect(s, io->phys < PHYS_COUNT, "type");
}

void ship_types(Ship *s, const ValueType **io, size_t n)
{
    ValueType *v = SHIP_ARRAY(s, *io, n);
    for (size_t i = 0; i < n && ship_ok(s); i++) {
        ship_type(s, &v[i]);
    }
}

static void take_value(Ship *s, PhysType phys, ExprValue *out)
{
    const size_t len = phys == P_STR ? ship_number(s, 0, VALUE_BYTES_MAX) : phys_bytes(phys);
    const char *p = take_bytes(s, len);
    if (p != NULL && phys == P_STR) {
        ship_has_memory(s, heap_str(s->cx->arena, p, len, &out->str));
    } else if (p != NULL) {
        memcpy(out, p, len);
    }
}

void ship_value(Ship *s, const ValueType *type, void *io_pointer)
{
    if (!ship_flag(s, pointer_at(io_pointer) != NULL)) {
        return;
    }
    void *value = ship_elements(s, io_pointer, 1, sizeof(ExprValue));
    if (value == NULL) {
        return;
    }
    if (s->is_taking) {
        take_value(s, (PhysType)type->phys, value);
    } else if (type->phys == P_STR) {
        const Str bytes = strview_str(value);
        put_number(s, bytes.len);
        put_bytes(s, bytes.p, bytes.len);
    } else {
        put_bytes(s, value, phys_bytes((PhysType)type->phys));
        judge_value(s, type->oid, value);
    }
}
