/*
 * session/engine/conf_check.h: an engine obeys the configuration in its directory, or does not open.
 *
 * Two things could be ignored: a line whose value the loader passes over (settings/refused.h), and a file with which
 * PostgreSQL is configured, such as pg_hba.conf. Each is refused, unless it is *tolerated*: an earlier release has stored
 * it, or the cluster has written it. The engine then logs it at each start.
 *
 * A directory of a format before 8 tolerates all that it has. From then on the file rustdb.tolerated lists what is
 * tolerated, in the syntax of rustdb.auto.conf: a parameter with its value, or a file with a digest of its text. An entry
 * ends at the first start at which its line or file has changed.
 */
#ifndef RDB_SESSION_ENGINE_CONF_CHECK_H
#define RDB_SESSION_ENGINE_CONF_CHECK_H

#include "session/engine/engine.h"
#include "settings/settings.h"

#define TOLERATED_FILE "rustdb.tolerated"

/*
 * Fails, and names the line or file, if the engine would ignore something that is not tolerated. Otherwise it brings
 * rustdb.tolerated up to date. Call it with the settings loaded and the directory locked, before its format is raised.
 */
STATUS conf_check_at_start(Engine *e, const EngineOptions *o, Error *err);

/* Logs what the engine ignores beyond the values that the loader reports. The caller holds Engine.reload_mutex. */
void conf_check_at_reload_locked(Engine *e);

/*
 * Fails if the next start would refuse `auto_conf` as rustdb.auto.conf, because parameter `id` has changed and does not
 * fit the others. SETTING_COUNT stands for all parameters. The caller holds Engine.reload_mutex.
 */
STATUS conf_check_change_locked(Engine *e, SettingId id, Str auto_conf, Error *err);

/*
 * Tolerates the lines of `text`, which the cluster is about to store as rustdb.conf or rustdb.auto.conf. A value of
 * another node must not keep this one from starting. The caller holds Engine.reload_mutex.
 */
STATUS conf_check_tolerate_locked(Engine *e, const char *file, Str text, Error *err);

#endif
