/*
 * bind/modify/settings_view.h: UPDATE pg_settings SET setting, which is a query of set_config and returns its rows.
 * Private.
 */
#ifndef RDB_BIND_MODIFY_SETTINGS_VIEW_H
#define RDB_BIND_MODIFY_SETTINGS_VIEW_H

#include "bind/bind_int.h"

/*
 * Binds a top-level UPDATE. One that sets pg_settings.setting becomes a query of set_config; any other goes to
 * bind_modify.
 */
STATUS bind_update_statement(Binder *b, AstUpdateStmt *q, Rows *out);

#endif
