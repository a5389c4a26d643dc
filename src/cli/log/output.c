/*
 * cli/log/output.c: see output.h.
 */
#include "cli/log/output.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/log/collector.h"
#include "cli/log/postgres_format.h"
#include "os/thread.h"
#include "settings/compatibility.h"

typedef enum FormatWord { FORMAT_TEXT, FORMAT_JSON, FORMAT_POSTGRESQL, FORMAT_AUTO } FormatWord; /* of log_format */

/* One reading of the settings. Other threads may still use an older one, so all are kept until the end. */
typedef struct Config {
    struct Config *older;
    const char *key; /* all the values that it was made from, as one text */
    FormatWord format;
    unsigned destinations; /* a bit for each LogDestination */
    Str prefix;
    CollectorOptions files;
    TimeZone zone_room;
} Config;

struct LogOutput {
    Log *log;
    Log plain;     /* writes to standard error or to log_file */
    Log collected; /* writes to the collector's file of the destination stderr, or else as `plain` */
    LogRecordSink sink;
    LogControl control;
    _Atomic bool is_postgres;
    const Config *_Atomic config;
    Collector collector;
    bool is_for_new_directory;
    int64_t start_us;
    _Atomic uint64_t n_lines; /* of the server itself */
    Mutex mutex;              /* guards the rest */
    Budget budget;
    Arena arena;
    TzCache *zones;
    Config *newest;
};

/* ---- writing ---- */

static void write_collected(void *arg, const char *line, size_t len)
{
    LogOutput *out = arg;
    if (!collector_has(&out->collector, LOG_TO_STDERR) || !collector_write(&out->collector, LOG_TO_STDERR, line, len)) {
        out->plain.write_line(out->plain.sink, line, len);
    }
}

/* Returns false if the format needs a file of the collector, and there is none or it cannot be written. */
static bool write_as(LogOutput *out, const LogEntry *entry, LogDestination destination)
{
    char small[POSTGRES_SMALL_BYTES];
    bool is_written = true;
    if (destination != LOG_TO_STDERR && !collector_has(&out->collector, destination)) {
        return false;
    }
    LogBuffer b = log_buffer_for(entry->record, small, sizeof small, POSTGRES_TAIL_BYTES);
    postgres_format(&b, entry, destination);
    if (destination == LOG_TO_STDERR) {
        write_collected(out, b.p, b.len);
    } else {
        is_written = collector_write(&out->collector, destination, b.p, b.len);
    }
    log_buffer_done(&b);
    return is_written;
}

static LogEntry entry_of(LogOutput *out, const Config *config, const LogRecord *r)
{
    LogEntry e = {.record = r, .now_us = os_wall_us(), .zone = config->files.zone, .prefix = config->prefix};
    e.source = r->source != NULL ? *r->source : (LogSource){.pid = getpid()};
    e.client = r->client != NULL ? *r->client : (LogClient){.backend_type = "postmaster"};
    if (e.client.start_us == 0) {
        e.client.start_us = out->start_us;
        e.client.line_number = atomic_fetch_add(&out->n_lines, 1) + 1;
    }
    return e;
}

static void write_record(void *arg, const LogRecord *record)
{
    LogOutput *out = arg;
    const Config *config = atomic_load(&out->config);
    if (config->format != FORMAT_POSTGRESQL) {
        log_write_plain(&out->collected, config->format == FORMAT_JSON ? LOG_JSON : LOG_TEXT, record);
        return;
    }
    const LogEntry entry = entry_of(out, config, record);
    bool needs_stderr = (config->destinations & 1U << LOG_TO_STDERR) != 0;
    for (LogDestination d = LOG_TO_CSV; d < LOG_DESTINATIONS; d++) {
        needs_stderr |= (config->destinations & 1U << d) != 0 && !write_as(out, &entry, d);
    }
    if (needs_stderr) {
        (void)write_as(out, &entry, LOG_TO_STDERR);
    }
}

/* ---- settings ---- */

static bool is_set(ServerSettings *s, SettingId id)
{
    return server_setting_source(s, id) != SETTING_FROM_DEFAULT;
}

/* Returns the value of log_format, or the default of the data directory or level. `home` is NULL before there is an engine. */
static FormatWord format_word(const LogOutput *out, ServerSettings *s, const LogHome *home)
{
    const FormatWord word = (FormatWord)server_setting(s, SETTING_log_format).i;
    const bool may_be_upgraded = home != NULL ? home->keeps_own_format : !out->is_for_new_directory;
    const bool has_earlier_level =
        !level_number_has_behavior(server_setting(s, SETTING_compatibility_level).i, BEHAVIOR_postgres_logs);
    return (may_be_upgraded || has_earlier_level) && !is_set(s, SETTING_log_format) ? FORMAT_TEXT : word;
}

/* A word that is not known stands for stderr, so that no message is lost. */
static unsigned read_destinations(LogOutput *out, const char *list, bool warns)
{
    static const char *const words[] = {[LOG_TO_STDERR] = "stderr", [LOG_TO_CSV] = "csvlog", [LOG_TO_JSON] = "jsonlog"};
    static const char separators[] = ", \t\"";
    unsigned destinations = 0;
    for (const char *at = list + strspn(list, separators); *at != '\0'; at += strspn(at, separators)) {
        const Str word = {at, strcspn(at, separators)};
        unsigned d = 0;
        while (d < LOG_DESTINATIONS && !str_eq_ascii_nocase(word, str_from(words[d]))) {
            d++;
        }
        if (d == LOG_DESTINATIONS && warns) {
            log_line(out->log, LOG_WARNING, "log_destination \"%.*s\" is not supported, so stderr takes its place",
                     (int)word.len, word.p);
        }
        destinations |= 1U << (d < LOG_DESTINATIONS ? d : LOG_TO_STDERR);
        at += word.len;
    }
    return destinations != 0 ? destinations : 1U << LOG_TO_STDERR;
}

static const char *text_of(ServerSettings *s, SettingId id)
{
    const Str text = server_setting(s, id).s;
    return text.p != NULL ? text.p : "";
}

static const TimeZone *read_zone(LogOutput *out, const char *name, TimeZone *room)
{
    const TimeZone *zone = NULL;
    const Status st = tz_find(out->zones, str_from(name), NULL, room, &zone);
    if (st != ST_OK || zone == NULL) {
        log_line(out->log, LOG_WARNING, "log_timezone \"%s\" %s, so the log is in UTC", name,
                 st != ST_OK ? "could not be read" : "names no time zone");
        return NULL;
    }
    return zone;
}

/* Fills the options of the collector, which stays off if it has no directory to write to. */
static void read_files(LogOutput *out, ServerSettings *s, const LogHome *home, Config *c)
{
    CollectorOptions *o = &c->files;
    const char *directory = text_of(s, SETTING_log_directory);
    if (directory[0] != '/' && home->path == NULL) {
        log_line(out->log, LOG_WARNING, "logging_collector is off: this server needs an absolute log_directory");
        return;
    }
    o->directory = arena_strdup(&out->arena, directory);
    o->path = directory[0] == '/' ? o->directory : arena_printf(&out->arena, "%s/%s", home->path, directory);
    o->home = home->path != NULL ? arena_strdup(&out->arena, home->path) : NULL;
    o->name_pattern = arena_strdup(&out->arena, text_of(s, SETTING_log_filename));
    o->age_s = server_setting(s, SETTING_log_rotation_age).i * 60;
    o->size_bytes = server_setting(s, SETTING_log_rotation_size).i * 1024;
    o->mode = ((mode_t)server_setting(s, SETTING_log_file_mode).i | S_IWUSR) & DEFFILEMODE;
    o->truncates = server_setting(s, SETTING_log_truncate_on_rotation).i != 0;
    const bool has_texts =
        o->directory != NULL && o->path != NULL && o->name_pattern != NULL && (o->home != NULL || home->path == NULL);
    o->destinations = has_texts ? c->destinations : 0;
}

/* Returns NULL without memory. */
static Config *read_config(LogOutput *out, ServerSettings *s, const LogHome *home, const char *key)
{
    Config *c = ARENA_ARRAY(&out->arena, Config, 1);
    const char *prefix = arena_strdup(&out->arena, text_of(s, SETTING_log_line_prefix));
    const char *kept_key = arena_strdup(&out->arena, key);
    if (c == NULL || prefix == NULL || kept_key == NULL) {
        return NULL;
    }
    const FormatWord word = format_word(out, s, home);
    *c = (Config){.older = out->newest, .key = kept_key, .format = word, .prefix = str_from(prefix)};
    c->destinations = 1U << LOG_TO_STDERR;
    out->newest = c;
    if (word == FORMAT_TEXT || word == FORMAT_JSON) {
        return c;
    }
    const bool is_asked =
        word == FORMAT_POSTGRESQL || is_set(s, SETTING_log_line_prefix) || is_set(s, SETTING_log_destination);
    c->format = is_asked ? FORMAT_POSTGRESQL : FORMAT_TEXT;
    c->destinations = read_destinations(out, text_of(s, SETTING_log_destination), home != NULL);
    c->files.zone = read_zone(out, text_of(s, SETTING_log_timezone), &c->zone_room);
    if (home != NULL && server_setting(s, SETTING_logging_collector).i != 0) {
        read_files(out, s, home, c);
    }
    return c;
}

static void put_key(const LogOutput *out, ServerSettings *s, const LogHome *home, StrBuf *key)
{
    static const SettingId ids[] = {
        SETTING_log_destination, SETTING_log_directory,    SETTING_log_file_mode,     SETTING_log_filename,
        SETTING_log_line_prefix, SETTING_log_rotation_age, SETTING_log_rotation_size, SETTING_log_truncate_on_rotation,
        SETTING_log_timezone,    SETTING_logging_collector};
    strbuf_printf(key, "%d %d", home != NULL, (int)format_word(out, s, home));
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        const SettingValue v = server_setting(s, ids[i]);
        strbuf_printf(key, " %d %lld %zu %s", is_set(s, ids[i]), (long long)v.i, v.s.len, text_of(s, ids[i]));
    }
}

/* A reload that brings nothing new takes no memory. Returns NULL without memory. */
static const Config *find_or_read_config(LogOutput *out, ServerSettings *s, const LogHome *home)
{
    StrBuf key;
    strbuf_init(&key, &out->budget);
    put_key(out, s, home, &key);
    const Config *c = key.failed ? NULL : out->newest;
    while (c != NULL && strcmp(c->key, key.p) != 0) {
        c = c->older;
    }
    if (c == NULL && !key.failed) {
        c = read_config(out, s, home, key.p);
    }
    strbuf_done(&key);
    return c;
}

/* Without memory the log stays as it is. */
static void configure(void *arg, ServerSettings *s, const LogHome *home)
{
    LogOutput *out = arg;
    mutex_lock(&out->mutex);
    const Config *c = find_or_read_config(out, s, home);
    if (c != NULL) {
        if (out->config != NULL && out->config->files.destinations == 0 && c->files.destinations != 0) {
            log_line(out->log, LOG_ASKED, "redirecting log output to directory \"%s\"", c->files.path);
        }
        collector_configure(&out->collector, &c->files);
        atomic_store(&out->config, c);
        atomic_store(&out->is_postgres, c->format == FORMAT_POSTGRESQL);
    }
    mutex_unlock(&out->mutex);
}

/* ---- the whole ---- */

static bool current_file(void *arg, LogDestination destination, StrBuf *name)
{
    return collector_current_file(&((LogOutput *)arg)->collector, destination, name);
}

static bool rotate(void *arg)
{
    return collector_rotate(&((LogOutput *)arg)->collector);
}

LogOutput *log_output_new(Log *log, ServerSettings *settings, bool is_for_new_directory)
{
    LogOutput *out = calloc(1, sizeof *out); /* it holds the budget itself */
    if (out == NULL) {
        return NULL;
    }
    out->log = log;
    out->is_for_new_directory = is_for_new_directory;
    out->plain = (Log){.write_line = log->write_line, .sink = log->sink};
    out->collected = (Log){.write_line = write_collected, .sink = out, .now_us = log->now_us, .clock = log->clock};
    out->control = (LogControl){.arg = out, .configure = configure, .current_file = current_file, .rotate = rotate};
    out->sink = (LogRecordSink){write_record, out, &out->is_postgres, &out->control};
    out->start_us = os_wall_us();
    collector_init(&out->collector, log);
    mutex_init(&out->mutex, RANK_SESSION);
    budget_init(&out->budget, "log", NULL, 0, 0);
    arena_init(&out->arena, &out->budget, 2048);
    if (tz_cache_new(&out->budget, NULL, NULL, &out->zones) == ST_OK) {
        configure(out, settings, NULL);
    }
    if (out->config == NULL) {
        log_output_free(out);
        return NULL;
    }
    log_route(log, &out->sink);
    return out;
}

void log_output_free(LogOutput *out)
{
    if (out == NULL) {
        return;
    }
    out->log->write_line = out->plain.write_line;
    out->log->sink = out->plain.sink;
    collector_done(&out->collector);
    tz_cache_free(out->zones);
    arena_done(&out->arena);
    budget_done(&out->budget);
    mutex_done(&out->mutex);
    free(out);
}
