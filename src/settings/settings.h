/*
 * settings/settings.h: configuration parameters: PostgreSQL's names, units, limits and texts, and some of our own.
 *
 * Key idea: one table, settings.def, lists every parameter with its type, limits and texts; SettingId numbers them. Values are typed and in the
 * base unit of the parameter as pg_settings has it (kB for work_mem, ms for statement_timeout), so reading one is a load from an array.
 * A server has one array of values (defaults < rustdb.conf < rustdb.auto.conf < command line); a session has its own, which starts as
 * the server's and is changed by SET. What a transaction changed is kept in a list of old values, so ROLLBACK, ROLLBACK TO and the end of
 * SET LOCAL put them back.
 *
 * Two-part names ("app.user") exist as soon as they are set, as in PostgreSQL.
 *
 * Threads: ServerSettings are read by all threads and replaced under a lock (settings_reload); a SessionSettings belongs to its session.
 */
#ifndef RDB_SESSION_SETTINGS_H
#define RDB_SESSION_SETTINGS_H

#include "base/observe/log.h"
#include "base/mem.h"
#include "base/status.h"
#include "base/str.h"

typedef enum SettingId {
#define SETTING(name, ...) SETTING_##name,
#define DOTTED_SETTING(prefix, name, ...) SETTING_##prefix##_##name,
#include "settings/settings.def"
#undef DOTTED_SETTING
#undef SETTING
    SETTING_COUNT
} SettingId;

typedef enum SettingType { SETTING_BOOL, SETTING_INTEGER, SETTING_REAL, SETTING_STRING, SETTING_ENUM } SettingType;

/* Who may change it, and when; in the order of PostgreSQL's GucContext. */
typedef enum SettingContext {
    SETTING_INTERNAL,   /* nobody */
    SETTING_POSTMASTER, /* at start */
    SETTING_SIGHUP,     /* rustdb.conf, read again on SIGHUP */
    SETTING_SU_BACKEND, /* superusers, when they connect */
    SETTING_BACKEND,    /* when connecting */
    SETTING_SUSET,      /* superusers */
    SETTING_USER,
} SettingContext;

typedef struct SettingDef {
    const char *name;
    SettingType type;
    SettingContext context;
    const char *unit; /* "", "kB", "8kB", "B", "MB", "ms", "s", "min" */
    const char *category;
    const char *short_desc;
    const char *boot;  /* as text; NULL = none */
    double min, max;   /* numbers */
    const char *enums; /* "on,off,...": of SETTING_ENUM; the value is the number of the word */
    bool report;       /* told to the client when it changes */
    bool inert;        /* accepted for compatibility, changes nothing here; listed in docs */
    bool secret;       /* for superusers and members of pg_read_all_settings alone */
} SettingDef;
extern const SettingDef setting_defs[SETTING_COUNT];
/* A value in its parameter's own unit, in bytes or microseconds; numbers without a unit and those that mean "off" (<= 0) as they are. */
int64_t setting_scaled(SettingId id, int64_t value);
/* What a value of log_min_messages and its like means. */
LogLevel setting_log_level(int64_t value);

typedef struct SettingValue {
    int64_t i; /* BOOL 0 and 1, INTEGER, ENUM */
    double r;  /* REAL */
    Str s;     /* STRING */
} SettingValue;

/* The value of buffer_pool_size, memory_limit and work_mem that is written "auto". */
enum { SETTING_AUTO = -1 };
bool setting_takes_auto(SettingId id);

typedef struct ServerSettings ServerSettings;
typedef struct SessionSettings SessionSettings;

/* ---- the server's ---- */

STATUS server_settings_new(Budget *budget, Error *err, ServerSettings **out);
void server_settings_free(ServerSettings *s);
/* Makes auto the default of the parameters that take it. Before any value is set. */
void server_settings_default_to_auto(ServerSettings *s);
/* What auto comes to now, in the parameter's unit. SHOW and pg_settings give this number. Any thread. */
void server_setting_note_auto(ServerSettings *s, SettingId id, int64_t value);
int64_t server_setting_auto(const ServerSettings *s, SettingId id);
typedef enum SettingSource { SETTING_FROM_DEFAULT, SETTING_FROM_FILE, SETTING_FROM_COMMAND_LINE } SettingSource;
/* Only while no session reads them. 42704, 22023 with PostgreSQL's texts. */
STATUS server_setting_set(ServerSettings *s, Str name, Str value, SettingSource source, Error *err);
/* A line that was not applied. `refusal` NULL: the parameter changes only at the start. */
typedef void SettingSkipped(void *arg, const char *name, const Error *refusal);
/*
 * Applies the text of rustdb.conf ("name = value", # comments, 'quoted'): all or nothing; errors name file and line. With `reload` what
 * can only change at start is left alone and reported by `skipped` (may be NULL). So is a refused value that settings/refused.h lets pass.
 */
STATUS server_settings_parse(ServerSettings *s, const char *file, Str text, bool reload, SettingSkipped *skipped,
                             void *arg, Error *err);
/* The same for the texts of rustdb.conf and of rustdb.auto.conf, which stands above it. */
STATUS server_settings_load(ServerSettings *s, Str conf, Str auto_conf, bool reload, SettingSkipped *skipped, void *arg,
                            Error *err);
SettingValue server_setting(ServerSettings *s, SettingId id); /* strings are valid until the engine closes */
SettingSource server_setting_source(ServerSettings *s, SettingId id);

/* ---- a session's ---- */

STATUS session_settings_new(Budget *budget, ServerSettings *server, Error *err, SessionSettings **out);
void session_settings_free(SessionSettings *s);
/* Values of the server that the session has not changed follow a reload: call between statements. */
void session_settings_refresh(SessionSettings *s);

int64_t setting_i64(const SessionSettings *s, SettingId id);
static inline bool setting_on(const SessionSettings *s, SettingId id)
{
    return setting_i64(s, id) != 0;
}
double setting_real(const SessionSettings *s, SettingId id);
Str setting_str(const SessionSettings *s, SettingId id); /* valid until the next change */
/* The major version that postgres_version selects. */
enum { POSTGRES_VERSION_OLDEST = 15 };
int setting_postgres_version(const SessionSettings *s);
/* Is it what it would be had nobody said anything? */
bool setting_is_boot(const SessionSettings *s, SettingId id, StrBuf *scratch);
/* Appends what RESET would go back to, as pg_settings shows it. */
void setting_reset_text(const SessionSettings *s, SettingId id, StrBuf *out);
/* Where the value in force comes from, as pg_settings names it; *out_waits: rustdb.conf has another one for the next start. */
const char *setting_source(const SessionSettings *s, SettingId id, bool *out_waits);
/* Rises with every change of any value. */
uint64_t settings_serial(const SessionSettings *s);

typedef enum SettingHow {
    SETTING_SET,   /* until the end of the session, if the transaction commits */
    SETTING_LOCAL, /* until the end of the transaction */
    /* While the session begins; what comes last is what RESET goes back to: */
    SETTING_EVERYWHERE,       /* ALTER ROLE ALL SET */
    SETTING_DATABASE,         /* ALTER DATABASE SET */
    SETTING_ROLE,             /* ALTER ROLE SET */
    SETTING_ROLE_IN_DATABASE, /* ALTER ROLE IN DATABASE SET */
    SETTING_CONNECT,          /* the start-up packet */
} SettingHow;
/*
 * `value` p NULL: back to the default. 42704 "unrecognized configuration parameter", 22023, 42501, 55P02 as PostgreSQL.
 * Whether the user may assume a `role` is for the caller to check.
 */
STATUS setting_set(SessionSettings *s, Str name, Str value, SettingHow how, bool superuser, Error *err);
STATUS setting_reset_all(SessionSettings *s, Error *err);
/* What the session itself finds out (is_superuser, session_authorization): without checks, not undone by a rollback. */
STATUS setting_put(SessionSettings *s, SettingId id, Str value, Error *err);
/* Appends what SHOW shows, with units ("4MB"). */
bool setting_show(const SessionSettings *s, Str name, StrBuf *out); /* false: no such parameter */
/* As pg_settings.setting shows it, without units. */
void setting_text(const SessionSettings *s, SettingId id, StrBuf *out);
/* All two-part names and values that were set: *io_at 0 at first; false at the end. */
bool setting_next_custom(const SessionSettings *s, uint32_t *io_at, Str *out_name, Str *out_value);

/*
 * Transactions. `level` counts savepoints: 0 outside of a transaction (a change is then final), 1 in a transaction, 2 after the first
 * savepoint, and so on; RELEASE leaves it as it is. Every setting_set is noted at the current level.
 */
void settings_begin_level(SessionSettings *s, uint32_t level); /* entering `level` */
void settings_rollback_to(SessionSettings *s, uint32_t level); /* undoes what was done at levels above `level` */
void settings_commit(SessionSettings *s);                      /* SET LOCAL ends; level 0 */
/* (ROLLBACK is settings_rollback_to(s, 0).) */
/*
 * For a function's SET clause: takes back the SET LOCALs of one parameter since the mark, in the same transaction. After a
 * plain SET of it since the mark, its value stays.
 */
size_t settings_mark(const SessionSettings *s);
void setting_end_local(SessionSettings *s, Str name, size_t mark);

/* Adds role and search_path to the reported parameters. Call it before the first report. */
void settings_report_role_and_path(SessionSettings *s);
/* Reported parameters whose value differs from the last one told; false: no more. At first all of them are told. */
bool settings_next_report(SessionSettings *s, const char **out_name, StrBuf *out_value); /* appends the value */

#endif
