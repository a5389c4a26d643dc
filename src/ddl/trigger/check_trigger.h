/*
 * ddl/trigger/check_trigger.h: what CREATE TRIGGER may say. Private to ddl.
 */
#ifndef RDB_DDL_CHECK_TRIGGER_H
#define RDB_DDL_CHECK_TRIGGER_H

#include "ddl/trigger/table_part.h"

/* Fails with 42809 unless a relation of this kind can have a trigger of this type (tgtype). */
STATUS trigger_check_relation(Ddl *d, const CatRelation *rel, uint8_t type);
/* Refuses what an INSTEAD OF or TRUNCATE trigger cannot have. */
STATUS trigger_check_form(Ddl *d, const AstCreateTriggerStmt *q, uint8_t type);

/* Checks the REFERENCING clause, and stores its names in io->old_table and io->new_table. */
STATUS trigger_read_transitions(Ddl *d, const AstCreateTriggerStmt *q, const CatRelation *rel, CatTrigger *io);

/* Fails if the WHEN condition refers to a row (OLD, NEW) or a column that a trigger of this type cannot use. */
STATUS trigger_check_when(Ddl *d, const CatRelation *rel, uint8_t type, AstNode *when);

#endif
