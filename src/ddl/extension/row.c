/*
 * ddl/extension/row.c: writes an extension's row in all groups.
 *
 * Only home reads the files. The other groups get what it has found there on the tape, and each statement of a script as
 * a definition of its own. So they need no extension directory.
 */
#include "catalog/objects/extension.h"
#include "catalog/upgrade/features.h"
#include "ddl/extension/extension.h"
#include "ddl/shard/steps.h"
#include "ddl/locale/text_search.h"

/* extconfig and extcondition as they lie in the row; empty for NULL. */
typedef struct Configuration {
    Str tables, conditions;
} Configuration;

enum { ROW_IS_RELOCATABLE = 1, ROW_ADDS_SUPPLEMENT = 2, ROW_HIDES_BUILT_IN = 4 }; /* on the tape */

static HeapValue array_or_null(Str bytes)
{
    return bytes.len > 0 ? cat_str(bytes) : heap_null();
}

static bool is_usable(const Ddl *d, const Extension *built_in)
{
    return built_in != NULL && built_in->format <= catalog_active_format(d->v->catalog);
}

static Status agree(Ddl *d, ExtensionRow *io, Configuration *io_configuration)
{
    /* Release 0.5 would take any flag for ROW_IS_RELOCATABLE. insert_row needs none while the format is its. */
    const bool tells_of_hiding = io->hides_built_in && is_usable(d, extension_named(io->name));
    const uint32_t flags = (io->is_relocatable ? ROW_IS_RELOCATABLE : 0U) |
                           (io->adds_supplement ? ROW_ADDS_SUPPLEMENT : 0U) |
                           (tells_of_hiding ? ROW_HIDES_BUILT_IN : 0U);
    uint32_t numbers[] = {io->oid, io->owner, io->schema, flags};
    Str required = {(const char *)io->required, io->n_required * sizeof *io->required};
    Str *const texts[] = {
        &io->name, &io->version, &io->comment, &io_configuration->tables, &io_configuration->conditions, &required};
    TRY(tape_agree(d->cx, d->v, numbers, sizeof numbers));
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        TRY(tape_agree_text(d->cx, d->v, texts[i]));
    }
    if (!ddl_replays(d)) {
        return ST_OK;
    }
    *io = (ExtensionRow){.oid = numbers[0],
                         .owner = numbers[1],
                         .schema = numbers[2],
                         .is_relocatable = (numbers[3] & ROW_IS_RELOCATABLE) != 0,
                         .adds_supplement = (numbers[3] & ROW_ADDS_SUPPLEMENT) != 0,
                         .hides_built_in = (numbers[3] & ROW_HIDES_BUILT_IN) != 0,
                         .name = io->name,
                         .version = io->version,
                         .comment = io->comment,
                         .required = arena_copy(d->cx->arena, required.p, required.len + 1),
                         .n_required = (uint32_t)(required.len / sizeof *io->required)};
    return io->required != NULL ? ST_OK : ctx_nomem(d->cx, required.len);
}

static Status insert_row(Ddl *d, ExtensionRow *io)
{
    const Extension *named = extension_named(io->name);
    const Extension *built_in = !io->hides_built_in && is_usable(d, named) ? named : NULL;
    TRY(ddl_keep_role(d, io->owner));
    TRY(catalog_draw_oid(d->cx, d->v, &io->oid));
    const CatAddress address = {CLASS_EXTENSION, io->oid, 0};
    const HeapValue values[] = {
        [pg_extension_oid] = cat_oid(io->oid),
        [pg_extension_extname] = cat_str(io->name),
        [pg_extension_extowner] = cat_oid(io->owner),
        [pg_extension_extnamespace] = cat_oid(io->schema),
        [pg_extension_extrelocatable] = cat_bool(io->is_relocatable),
        [pg_extension_extversion] = cat_str(io->version),
        [pg_extension_extconfig] = heap_null(),
        [pg_extension_extcondition] = heap_null(),
    };
    TRY(cat_insert(d->cx, d->v, CAT_pg_extension, values));
    TRY(catalog_depend(d->cx, d->v, address, (CatAddress){CLASS_NAMESPACE, io->schema, 0}, 'n'));
    TRY(built_in != NULL ? catalog_add_extension_members(d->cx, d->v, built_in, io->oid, io->schema) : ST_OK);
    if (built_in != NULL && built_in->stems_as_18) {
        TRY(ddl_stemmers_changed(d));
    }
    return ddl_set_comment(d, address, io->comment);
}

static Status update_row(Ddl *d, const ExtensionRow *x, const Configuration *configuration)
{
    const CatAddress address = {CLASS_EXTENSION, x->oid, 0};
    const CatSet sets[] = {{pg_extension_extversion, cat_str(x->version)},
                           {pg_extension_extrelocatable, cat_bool(x->is_relocatable)},
                           {pg_extension_extconfig, array_or_null(configuration->tables)},
                           {pg_extension_extcondition, array_or_null(configuration->conditions)}};
    CatDependency *on = NULL;
    uint32_t n = 0;
    CatRow row;
    TRY(object_row(d, &EXTENSION_CLASS, x->oid, &row));
    TRY(row.values != NULL ? object_set(d, &EXTENSION_CLASS, &row, sets, ARRAY_LEN(sets)) : tape_diverged(d->cx));
    TRY(catalog_dependencies(d->cx, d->v, address, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(on[i].object.class_id == CLASS_EXTENSION ? catalog_independent(d->cx, d->v, address, on[i].object) : ST_OK);
    }
    return ST_OK;
}

static Status write_here(Ddl *d, ExtensionRow *io, const Configuration *configuration)
{
    TRY(io->oid == 0 ? insert_row(d, io) : update_row(d, io, configuration));
    if (io->adds_supplement) {
        TRY(catalog_add_extension_supplement(d->cx, d->v, extension_named(io->name), io->oid, io->schema));
    }
    for (uint32_t i = 0; i < io->n_required; i++) {
        TRY(object_depend(d, (CatAddress){CLASS_EXTENSION, io->oid, 0},
                          (CatAddress){CLASS_EXTENSION, io->required[i], 0}));
    }
    return ST_OK;
}

static Status read_configuration(Ddl *d, const ExtensionRow *x, Configuration *out)
{
    CatRow row;
    TRY(object_row(d, &EXTENSION_CLASS, x->oid, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "extension \"%s\" was dropped by its own script", x->name.p);
    }
    if (row.values[pg_extension_extconfig].state == HEAP_PRESENT) {
        *out = (Configuration){cat_get_str(&row.values[pg_extension_extconfig]),
                               cat_get_str(&row.values[pg_extension_extcondition])};
    }
    return ST_OK;
}

/* A group of an earlier format runs the statement's text. Only the extensions that it knows get this far then. */
Status extension_write_row(Ddl *d, ExtensionRow *io)
{
    const bool sends_step = feature_is_active(d->v->catalog, FEATURE_EXTENSION_SCRIPTS) && !ddl_replays(d);
    Configuration configuration = {0};
    TRY(io->oid != 0 ? read_configuration(d, io, &configuration) : ST_OK);
    TRY(sends_step ? agree(d, io, &configuration) : ST_OK);
    TRY(write_here(d, io, &configuration));
    return sends_step ? definition_send_step(d->s, STEP_EXTENSION_ROW, NULL, 0) : ST_OK;
}

Status step_extension_row(Ddl *d)
{
    ExtensionRow row = {0};
    Configuration configuration = {0};
    TRY(agree(d, &row, &configuration));
    return write_here(d, &row, &configuration);
}
