/*
 * bind/modify/settings_view.h: UPDATE pg_settings SET setting, which is a query of set_config and returns its rows.
 * Private.
 */
#ifndef RDB_BIND_MODIFY_SETTINGS_VIEW_H
#define RDB_BIND_MODIFY_SETTINGS_VIEW_H

#include "bind/bind_int.h"

/* Binds an UPDATE that is a whole statement, of that view or of any other relation. */
STATUS bind_update_statement(Binder *b, AstUpdateStmt *q, Rows *out);

#endif
