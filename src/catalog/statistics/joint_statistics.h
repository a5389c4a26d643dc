/*
 * catalog/statistics/joint_statistics.h: extended statistics (CREATE STATISTICS), which identifiers call *joint*
 * statistics: the rows of pg_statistic_ext and pg_statistic_ext_data.
 *
 * Values of pg_ndistinct and pg_dependencies are stored as the text that they show. A pg_mcv_list is a series of arrays, each behind
 * its length in 4 bytes: the frequencies, the base frequencies, and the values of each column.
 */
#ifndef RDB_CATALOG_JOINT_STATISTICS_H
#define RDB_CATALOG_JOINT_STATISTICS_H

#include "catalog/catalog.h"
#include "types/array/array.h"

enum { JOINT_COLUMNS_MAX = 8, JOINT_SETS = 1 << JOINT_COLUMNS_MAX };

/* Bit i stands for letter i of JOINT_KIND_LETTERS (stxkind), and for name i of joint_kind_names. */
typedef enum JointKind { JOINT_DISTINCT = 1, JOINT_DEPENDENCIES = 2, JOINT_COMMON = 4, JOINT_ALL_KINDS = 7 } JointKind;
enum { JOINT_KINDS = 3 };
#define JOINT_KIND_LETTERS "dfm"
extern const char *const joint_kind_names[JOINT_KINDS];

/* The definition of a statistics object: a row of pg_statistic_ext. */
typedef struct CatJointDefinition {
    Oid oid, table;
    int32_t target; /* -1: the largest of its columns' */
    unsigned kinds;
    unsigned n_columns;
    int16_t attnums[JOINT_COLUMNS_MAX]; /* ascending */
    Str expressions;                    /* SQL, separated by ", "; empty: there are none */
    /* After catalog_bind_joint the expressions count as further columns, numbered -1, -2, ... Their columns are as in CatComputed. */
    const Expr *computed[JOINT_COLUMNS_MAX];
} CatJointDefinition;

/* One n-distinct count or functional dependency of a set of columns. Bit i of `columns` stands for attnums[i]. */
typedef struct JointFigure {
    uint8_t columns;
    uint8_t implied; /* of a dependency: the number of the column that follows from `columns` */
    double value;    /* the combinations that there are, or the part of the rows for which the dependency holds */
} JointFigure;

/* A multi-column MCV list. All arrays have one element for each combination of values. */
typedef struct JointCommon {
    unsigned n_columns; /* 0: there are none */
    ArrayView fractions,
        base_fractions; /* float8: of all rows, falling; and as they would be for independent columns */
    ArrayView values[JOINT_COLUMNS_MAX];
} JointCommon;

/* What ANALYZE found for one object. */
typedef struct CatJointStatistics {
    CatJointDefinition of;
    JointFigure *distinct, *dependencies;
    uint32_t n_distinct, n_dependencies;
    JointCommon common;
    const struct CatJointStatistics *next; /* of the same table */
} CatJointStatistics;

/* The statistics in the form that pg_statistic_ext_data stores. An empty string stands for NULL. */
typedef struct CatJointData {
    Str distinct, dependencies, common;
} CatJointData;

/* Decodes a row of pg_statistic_ext. out->expressions points into the row. */
void joint_read_definition(const HeapValue *row, CatJointDefinition *out);
/* Lists the definitions of the table's statistics objects, in cx->arena. */
STATUS catalog_joint_definitions(Ctx *cx, CatView *v, Oid table, CatJointDefinition **out, uint32_t *out_n);
/* Binds the object's expressions, in cx->arena, and adds them to *io as further columns. */
STATUS catalog_bind_joint(Ctx *cx, CatView *v, const CatRelation *table, CatJointDefinition *io);
/*
 * Makes a copy of the table, in cx->arena, whose only index has the columns of a bound statistics object as its keys.
 * catalog_index_values can then compute them for a row.
 */
STATUS catalog_joint_as_index(Ctx *cx, CatView *v, const CatRelation *table, const CatJointDefinition *of,
                              CatRelation *out);
/*
 * Adds a row to pg_statistic_ext and sets io->oid. The caller has checked that the name is free, and records the
 * dependencies.
 */
STATUS catalog_add_joint(Ctx *cx, CatView *v, Oid schema, Str name, Oid owner, CatJointDefinition *io);

/* Reads what ANALYZE found for the table's statistics objects, as a linked list in cx->arena. It is NULL if empty. */
STATUS catalog_joint_statistics(Ctx *cx, CatView *v, Oid table, const CatJointStatistics **out);
/*
 * Converts statistics to the form that pg_statistic_ext_data stores, in cx->arena. `common` is used in place of
 * s->common: it is 2 + n_columns arrays as a pg_mcv_list has them, or NULL for none.
 */
STATUS joint_encode(Ctx *cx, const CatJointStatistics *s, const StrView *common, CatJointData *out_data);
/* Replaces the object's row of pg_statistic_ext_data. */
STATUS catalog_set_joint_statistics(Ctx *cx, CatView *v, const CatJointDefinition *of, const CatJointData *data);
/* Deletes the object's rows of pg_statistic_ext_data. Its definition stays. */
STATUS catalog_forget_joint_statistics(Ctx *cx, CatView *v, Oid object);
/* Deletes the data of all statistics objects of the table that have this column, or have expressions. */
STATUS catalog_forget_joint_column(Ctx *cx, CatView *v, Oid table, int16_t attnum);
/* Reads a pg_mcv_list, whose bytes must outlive the result. */
void joint_read_common(Str value, JointCommon *out);

#endif
