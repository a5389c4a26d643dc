/*
 * copy/copy_reroute.c: restores a dump whose range partitions were filled under another order of text.
 *
 * A dump loads each partition by its name, and does not say whether libc locales had ICU's order or glibc's. Under the
 * other order a row may belong into another partition. So below the level of BEHAVIOR_glibc_order the rows of such a
 * COPY go through the partitioned table, as those of pg_dump --load-via-partition-root do.
 */
#include "catalog/partition/partition.h"
#include "copy/copy_int.h"
#include "session/access/restoring.h"
#include "session/engine/table_counts.h"
#include "settings/compatibility.h"
#include "types/text/collator.h"

static bool depends_on_text_order(const CatPartitioning *p)
{
    bool depends = false;
    for (unsigned i = 0; p->strategy == PARTITION_RANGE && i < p->key.n_keys; i++) {
        const ValueType *type = &p->key.columns[i].type;
        depends |= type->collation != 0 && collator_order(type->collator) != NULL;
    }
    return depends;
}

/*
 * A parallel restore truncates each partition just before its COPY, and would so remove rows that others have put
 * there.
 */
static bool was_truncated(Session *s, const CatRelation *rel)
{
    const RelationCounts *counts = table_changes_of(s, rel->oid);
    return counts == NULL || counts->outcome.is_emptied;
}

static Status name_table(Session *s, const CatRelation *rel, AstRangeVar *io_name)
{
    CatObject schema;
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, rel->schema, &schema));
    const char *in = arena_strdup(s->cx.arena, schema.name), *name = arena_strdup(s->cx.arena, rel->name);
    if (in == NULL || name == NULL) {
        return ctx_nomem(&s->cx, CAT_NAME_MAX);
    }
    io_name->schema = str_from(in);
    io_name->name = str_from(name);
    return ST_OK;
}

/* Sets *io_name to the highest ancestor whose ranges depend on the order, and *out_found to whether there is one. */
static Status find_ancestor(Session *s, const CatRelation *rel, AstRangeVar *io_name, bool *out_found)
{
    *out_found = false;
    for (Oid parent = rel->parents[0]; parent != 0;) {
        CatRelation *above = NULL;
        Status st = ST_OK;
        TRY(catalog_relation(&s->cx, &s->view, parent, &above));
        if (above->partitioning != NULL && above->n_triggers == 0 && depends_on_text_order(above->partitioning)) {
            *out_found = true;
            st = name_table(s, above, io_name);
        }
        parent = above->is_partition ? above->parents[0] : 0;
        catalog_release(above);
        TRY(st);
    }
    return ST_OK;
}

Status copy_reroute(Session *s, const AstCopyStmt *q, const CatRelation *rel, AstNode **io_tree)
{
    ASSERT(q->is_from && *io_tree == &q->node);
    if (!rel->is_partition || rel->n_triggers > 0 || q->columns.count == 0 || !s->superuser || !restoring_is_on(s) ||
        setting_has_behavior(s->settings, BEHAVIOR_glibc_order) || was_truncated(s, rel)) {
        return ST_OK;
    }
    AstCopyStmt *rerouted = arena_copy(s->cx.arena, q, sizeof *q);
    AstRangeVar *name = arena_copy(s->cx.arena, q->relation, sizeof *name);
    bool is_found = false;
    if (rerouted == NULL || name == NULL) {
        return ctx_nomem(&s->cx, sizeof *q);
    }
    TRY(find_ancestor(s, rel, name, &is_found));
    if (!is_found) {
        return ST_OK;
    }
    rerouted->relation = name;
    *io_tree = &rerouted->node;
    return restoring_note_statement(s, *io_tree);
}
