/*
 * settings/settings.c: the values in force, of the server and of a session (see settings.h).
 *
 * A session keeps only what differs from the server: a *cell* for each parameter that was ever set, found through one byte for each
 * parameter. So an idle session costs little, and a reload reaches all that did not say otherwise.
 *
 * Invariants
 *  G1  A cell's `now` is in force when `is_set`; otherwise its `reset`, if it has one (`has_reset`); otherwise the server's value.
 *      Its `stored`, if it has one, takes the place of a server's value that is only the program's default.
 *  G2  Strings of cells and of the undo list are owned by them.
 *  G3  Levels in the undo list never fall from its start to its end.
 */
#include "base/text/scrub.h"
#include "base/map.h"
#include "base/rng.h"
#include "base/try.h"
#include "os/thread.h"
#include "settings/changes.h"
#include "settings/conf_file.h"
#include "settings/copies.h"
#include "settings/defaults.h"
#include "settings/pending.h"
#include "settings/refused.h"
#include "settings/undo.h"
#include "settings/value.h"

/* ---- the server's ---- */

typedef struct Values {
    struct Values *older; /* kept until the end: sessions may look at them */
    SettingValue v[SETTING_COUNT];
    uint8_t source[SETTING_COUNT]; /* SettingSource */
    bool waits[SETTING_COUNT];     /* rustdb.conf says otherwise: from the next start on */
} Values;

struct ServerSettings {
    Budget *budget;
    Mutex mutex; /* of those who change: everything below */
    _Atomic(Values *) values;
    Values *newest; /* of all that have been in use */
    Arena strings;
    bool defaults_to_auto;
    SettingCanonicalizer *canonicalize; /* may be NULL */
    void *canonicalize_arg;
    _Atomic int64_t automatic[SETTING_COUNT]; /* what auto comes to; relaxed, as it publishes nothing */
};

static Status keep_string(ServerSettings *s, SettingValue *v, Error *err)
{
    if (v->s.p == NULL) {
        return ST_OK;
    }
    v->s.p = arena_strndup(&s->strings, v->s.p, v->s.len);
    return v->s.p != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

void server_settings_set_canonicalizer(ServerSettings *s, SettingCanonicalizer *fn, void *arg)
{
    s->canonicalize = fn;
    s->canonicalize_arg = arg;
}

Status server_setting_read(ServerSettings *s, SettingId id, Str text, SettingSource source, StrBuf *canonical,
                           Error *err, SettingValue *out_value)
{
    char room[SETTING_CANONICAL_BYTES];
    ASSERT(id < SETTING_COUNT);
    if (source != SETTING_FROM_DEFAULT) {
        TRY(setting_check_source(id, source, err));
    }
    if (source != SETTING_FROM_DEFAULT && s->canonicalize != NULL) {
        TRY(s->canonicalize(s->canonicalize_arg, id, &text, room, err));
    }
    TRY(setting_read(&setting_defs[id], text, canonical, err, out_value));
    if (out_value->s.p == room) {
        strbuf_reset(canonical);
        strbuf_append(canonical, room, out_value->s.len);
        out_value->s = strbuf_str(canonical);
    }
    return canonical->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

static Status set_value(ServerSettings *s, Values *values, SettingId id, Str text, SettingSource source, Error *err)
{
    StrBuf canonical;
    SettingValue v;
    const SettingDef *d = &setting_defs[id];
    strbuf_init(&canonical, s->budget);
    strbuf_append(&canonical, values->v[id].s.p, values->v[id].s.len);
    Status st = server_setting_read(s, id, text, source, &canonical, err, &v);
    if (st == ST_OK && d->type == SETTING_STRING) {
        st = keep_string(s, &v, err);
    }
    if (st == ST_OK) {
        values->v[id] = v;
        values->source[id] = (uint8_t)source;
    }
    strbuf_done(&canonical);
    return st;
}

Status server_settings_new(Budget *budget, Error *err, ServerSettings **out)
{
    ServerSettings *s = mem_alloc0(budget, sizeof *s);
    Values *values = mem_alloc0(budget, sizeof *values);
    if (s == NULL || values == NULL) {
        mem_free(budget, s, s != NULL ? sizeof *s : 0);
        mem_free(budget, values, values != NULL ? sizeof *values : 0);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    s->budget = budget;
    mutex_init(&s->mutex, RANK_SESSION);
    arena_init(&s->strings, budget, 1024);
    atomic_init(&s->values, values);
    s->newest = values;
    Status st = ST_OK;
    for (unsigned i = 0; i < SETTING_COUNT && st == ST_OK; i++) {
        if (setting_defs[i].boot != NULL) {
            st = set_value(s, values, (SettingId)i, str_from(setting_defs[i].boot), SETTING_FROM_DEFAULT, err);
        }
    }
    if (st != ST_OK) {
        server_settings_free(s);
        return st;
    }
    *out = s;
    return ST_OK;
}

void server_settings_free(ServerSettings *s)
{
    if (s == NULL) {
        return;
    }
    for (Values *v = s->newest, *older; v != NULL; v = older) {
        older = v->older;
        mem_free(s->budget, v, sizeof *v);
    }
    arena_done(&s->strings);
    mutex_done(&s->mutex);
    mem_free(s->budget, s, sizeof *s);
}

static Status unrecognized(Str name, Error *err)
{
    return err_set(err, ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%.*s\"", (int)name.len, name.p);
}

static Status server_set(ServerSettings *s, Values *values, Str name, Str value, SettingSource source, Error *err)
{
    SettingId id = setting_find(name);
    if (id == SETTING_COUNT) {
        return unrecognized(name, err);
    }
    if (source < values->source[id]) {
        return ST_OK; /* the command line stands above the file */
    }
    return set_value(s, values, id, value, source, err);
}

SettingSource server_setting_source(ServerSettings *s, SettingId id)
{
    return (SettingSource)atomic_load(&s->values)->source[id];
}

bool server_setting_is_pending(ServerSettings *s, SettingId id)
{
    return atomic_load(&s->values)->waits[id];
}

Status server_setting_set(ServerSettings *s, Str name, Str value, SettingSource source, Error *err)
{
    mutex_lock(&s->mutex);
    Status st = server_set(s, atomic_load(&s->values), name, value, source, err);
    mutex_unlock(&s->mutex);
    return st;
}

SettingValue server_setting(ServerSettings *s, SettingId id)
{
    /* Acquire: the values were written before the pointer. */
    return atomic_load_explicit(&s->values, memory_order_acquire)->v[id];
}

void server_settings_default_to_auto(ServerSettings *s)
{
    Values *values = atomic_load(&s->values);
    s->defaults_to_auto = true;
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        ASSERT(values->source[i] == SETTING_FROM_DEFAULT);
        values->v[i].i = setting_takes_auto((SettingId)i) ? SETTING_AUTO : values->v[i].i;
    }
}

void server_setting_note_auto(ServerSettings *s, SettingId id, int64_t value)
{
    ASSERT((setting_takes_auto(id) || id == SETTING_wal_buffers) && value > 0);
    atomic_store_explicit(&s->automatic[id], value, memory_order_relaxed);
}

int64_t server_setting_auto(const ServerSettings *s, SettingId id)
{
    return atomic_load_explicit(&s->automatic[id], memory_order_relaxed);
}

/* ---- the configuration files ---- */

/* Values that the files no longer set go back to their defaults. */
static Status forget_files(ServerSettings *s, Values *values, Error *err)
{
    Status st = ST_OK;
    for (unsigned i = 0; i < SETTING_COUNT && st == ST_OK; i++) {
        const char *boot = s->defaults_to_auto && setting_takes_auto((SettingId)i) ? "auto" : setting_defs[i].boot;
        if (values->source[i] == SETTING_FROM_FILE) {
            values->v[i] = (SettingValue){0};
            values->source[i] = SETTING_FROM_DEFAULT;
            st = boot != NULL ? set_value(s, values, (SettingId)i, str_from(boot), SETTING_FROM_DEFAULT, err) : ST_OK;
        }
    }
    return st;
}

typedef struct Loading {
    bool reload;
    SettingSkipped *skipped;
    void *arg;
} Loading;

/* Goes on after a line whose value is refused, as settings/refused.h describes. */
static Status pass_over(ServerSettings *s, Values *values, const ConfReader *line, SettingId id, const Loading *how,
                        Error *err)
{
    const char *safe = setting_safe_value(id);
    if (how->skipped != NULL) {
        conf_locate(line, err);
        how->skipped(how->arg, setting_defs[id].name, err);
    }
    err_clear(err);
    if (how->reload) {
        const Values *before = atomic_load(&s->values);
        values->v[id] = before->v[id];
        values->source[id] = before->source[id];
        return ST_OK;
    }
    return safe != NULL ? set_value(s, values, id, str_from(safe), SETTING_FROM_FILE, err) : ST_OK;
}

static Status apply_file(ServerSettings *s, Values *values, ConfReader r, const Loading *how, Error *err)
{
    StrBuf value;
    Str name;
    Status st;
    strbuf_init(&value, s->budget);
    while ((st = conf_next(&r, err, &name, &value)) == ST_OK) {
        st = server_set(s, values, name, strbuf_str(&value), SETTING_FROM_FILE, err);
        const SettingId id = setting_find(name);
        if (st != ST_OK && id != SETTING_COUNT && setting_was_lenient(id, st)) {
            st = pass_over(s, values, &r, id, how, err);
        }
        if (st != ST_OK) {
            break;
        }
    }
    strbuf_done(&value);
    if (st != ST_END) {
        conf_locate(&r, err);
    }
    return st == ST_END ? ST_OK : st;
}

static bool same_value(const SettingValue *a, const SettingValue *b)
{
    return a->i == b->i && memcmp(&a->r, &b->r, sizeof a->r) == 0 && str_eq(a->s, b->s);
}

/* What changes only at the start keeps its value. */
static void keep_fixed(Values *values, const Values *before, const Loading *how)
{
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        values->waits[i] = setting_defs[i].context == SETTING_POSTMASTER && !same_value(&values->v[i], &before->v[i]);
        if (!values->waits[i]) {
            continue;
        }
        values->v[i] = before->v[i];
        values->source[i] = before->source[i];
        if (how->skipped != NULL) {
            how->skipped(how->arg, setting_defs[i].name, NULL);
        }
    }
}

/* Values are never freed, so a reload reuses an equal set. Returns `values` if there is none. */
static Values *find_equal(Values *values)
{
    for (Values *known = values->older; known != NULL; known = known->older) {
        unsigned i = 0;
        while (i < SETTING_COUNT && same_value(&known->v[i], &values->v[i]) && known->source[i] == values->source[i] &&
               known->waits[i] == values->waits[i]) {
            i++;
        }
        if (i == SETTING_COUNT) {
            return known;
        }
    }
    return values;
}

/* A later file stands above an earlier one. */
static Status apply_files(ServerSettings *s, const ConfReader *files, size_t n, const Loading *how, Error *err)
{
    Values *values = mem_alloc0(s->budget, sizeof *values);
    if (values == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    mutex_lock(&s->mutex);
    Values *before = atomic_load(&s->values);
    *values = *before;
    values->older = s->newest;
    const ArenaMark mark = arena_mark(&s->strings);
    Status st = forget_files(s, values, err);
    for (size_t i = 0; i < n && st == ST_OK; i++) {
        st = apply_file(s, values, files[i], how, err);
    }
    if (st == ST_OK && how->reload) {
        keep_fixed(values, before, how);
    }
    Values *chosen = st == ST_OK ? find_equal(values) : before;
    /* Release: sessions that see the pointer see the values. */
    atomic_store_explicit(&s->values, chosen, memory_order_release);
    if (chosen == values) {
        s->newest = values;
    } else {
        arena_rewind(&s->strings, mark);
        mem_free(s->budget, values, sizeof *values);
    }
    mutex_unlock(&s->mutex);
    return st;
}

Status server_settings_parse(ServerSettings *s, const char *file, Str text, bool reload, SettingSkipped *skipped,
                             void *arg, Error *err)
{
    const ConfReader reader = {.file = file, .rest = text, .quotes = CONF_QUOTES_ESCAPED};
    return apply_files(s, &reader, 1, &(Loading){reload, skipped, arg}, err);
}

Status server_settings_load(ServerSettings *s, Str conf, Str auto_conf, bool reload, SettingSkipped *skipped, void *arg,
                            Error *err)
{
    const ConfReader files[] = {{.file = CONF_NAME, .rest = conf, .quotes = CONF_QUOTES_ESCAPED},
                                {.file = AUTO_CONF_NAME, .rest = auto_conf, .quotes = CONF_QUOTES_DOUBLED}};
    return apply_files(s, files, ARRAY_LEN(files), &(Loading){reload, skipped, arg}, err);
}

/* ---- a session's ---- */

enum { NO_CELL = UINT32_MAX };

typedef struct Cell {
    SettingId id;  /* SETTING_COUNT: a two-part name */
    Str name;      /* of a two-part one */
    uint32_t next; /* with the same hash of the name */
    bool is_set;
    bool has_reset;
    bool has_stored;
    uint8_t reset_by; /* SettingHow; SETTING_SET: by the session itself (setting_put) */
    bool decided;     /* while a commit goes through the undo list */
    uint64_t touched; /* the serial after its last change */
    SettingValue now;
    SettingValue reset;
    SettingValue stored; /* setting_put_default */
    SettingValue automatic; /* setting_resolve_auto */
} Cell;

typedef struct Undo {
    uint32_t cell;
    uint32_t level;
    bool is_local;
    bool was_set;
    SettingValue old;
} Undo;

struct SessionSettings {
    Budget *budget;
    ServerSettings *server;
    const Values *base;
    uint64_t serial;
    uint64_t builtin_serial;  /* the serial after the last change of anything but a two-part name */
    uint64_t base_serial;     /* the serial after `base` was last replaced */
    uint64_t reported_serial; /* nothing to report while it equals serial */
    uint32_t report_at;
    bool reports_role_and_path;
    uint32_t level;
    uint16_t slot[SETTING_COUNT]; /* subscript of the cell + 1 */
    VEC(Cell) cells;
    VEC(Undo) undo;
    U64Map customs; /* hash of a two-part name -> first cell */
    VEC(struct Told {
        SettingId id;
        uint64_t hash; /* of the text told last */
    })
    told;
};

static uint64_t text_hash(Str s, bool any_case)
{
    uint64_t h = s.len;
    for (size_t i = 0; i < s.len; i++) {
        char c = s.p[i];
        c = any_case && c >= 'A' && c <= 'Z' ? (char)(c + 32) : c;
        h = (h ^ (uint8_t)c) * UINT64_C(0x100000001b3);
    }
    return h >> 1; /* the map reserves the largest key */
}

Status session_settings_new(Budget *budget, ServerSettings *server, Error *err, SessionSettings **out)
{
    SessionSettings *s = mem_alloc0(budget, sizeof *s);
    if (s == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    s->budget = s->cells.budget = s->undo.budget = s->told.budget = budget;
    s->server = server;
    s->serial = s->builtin_serial = s->base_serial = 1;
    s->base = atomic_load_explicit(&server->values, memory_order_acquire); /* as server_setting */
    u64map_init(&s->customs, budget);
    *out = s;
    return ST_OK;
}

static void string_free(SessionSettings *s, SettingValue *v)
{
    if (v->s.p != NULL) {
        mem_free(s->budget, (char *)(uintptr_t)v->s.p, v->s.len + 1);
        v->s = (Str){0};
    }
}

static bool string_copy(SessionSettings *s, Str from, Str *out)
{
    char *p = mem_alloc(s->budget, from.len + 1);
    if (p == NULL) {
        return false;
    }
    if (from.len > 0) {
        memcpy(p, from.p, from.len);
    }
    p[from.len] = '\0';
    *out = (Str){p, from.len};
    return true;
}

void session_settings_free(SessionSettings *s)
{
    if (s == NULL) {
        return;
    }
    for (size_t i = 0; i < s->cells.n; i++) {
        Cell *c = &s->cells.v[i];
        string_free(s, &c->now);
        string_free(s, &c->reset);
        string_free(s, &c->stored);
        string_free(s, &(SettingValue){.s = c->name});
    }
    for (size_t i = 0; i < s->undo.n; i++) {
        string_free(s, &s->undo.v[i].old);
    }
    VEC_DONE(&s->cells);
    VEC_DONE(&s->undo);
    VEC_DONE(&s->told);
    u64map_done(&s->customs);
    mem_free(s->budget, s, sizeof *s);
}

void session_settings_refresh(SessionSettings *s)
{
    const Values *now = atomic_load_explicit(&s->server->values, memory_order_acquire); /* as server_setting */
    if (UNLIKELY(now != s->base)) {
        s->base = now;
        s->builtin_serial = s->base_serial = ++s->serial;
    }
}

const char *setting_source(const SessionSettings *s, SettingId id, bool *out_waits)
{
    static const char *const names[] = {"default", "configuration file", "command line"};
    static const char *const resets[] = {[SETTING_SET] = "override",
                                         [SETTING_EVERYWHERE] = "global",
                                         [SETTING_DATABASE] = "database",
                                         [SETTING_ROLE] = "user",
                                         [SETTING_ROLE_IN_DATABASE] = "database user",
                                         [SETTING_CONNECT] = "client"};
    const Cell *c = s->slot[id] != 0 ? &s->cells.v[s->slot[id] - 1] : NULL;
    *out_waits = s->base->waits[id];
    return c != NULL && c->is_set      ? "session"
           : c != NULL && c->has_reset ? resets[c->reset_by]
                                       : names[s->base->source[id]];
}

uint64_t settings_serial(const SessionSettings *s)
{
    return s->serial;
}

bool settings_builtin_changed_since(const SessionSettings *s, uint64_t serial)
{
    return s->builtin_serial > serial;
}

/* ---- reading ---- */

static const SettingValue *reset_value(const SessionSettings *s, const Cell *c)
{
    if (c->has_reset || c->id == SETTING_COUNT) {
        return &c->reset;
    }
    return c->has_stored && s->base->source[c->id] == SETTING_FROM_DEFAULT ? &c->stored : &s->base->v[c->id];
}

static const SettingValue *resolved(const Cell *c, const SettingValue *v)
{
    return c->automatic.i != 0 && v->i == 0 ? &c->automatic : v;
}

static const SettingValue *cell_value(const SessionSettings *s, const Cell *c)
{
    return resolved(c, c->is_set ? &c->now : reset_value(s, c));
}

static const SettingValue *value_of(const SessionSettings *s, SettingId id)
{
    uint32_t slot = s->slot[id];
    return slot == 0 ? &s->base->v[id] : cell_value(s, &s->cells.v[slot - 1]);
}

int64_t setting_i64(const SessionSettings *s, SettingId id)
{
    return value_of(s, id)->i;
}
double setting_real(const SessionSettings *s, SettingId id)
{
    return value_of(s, id)->r;
}
Str setting_str(const SessionSettings *s, SettingId id)
{
    return value_of(s, id)->s;
}

static uint32_t custom_find(const SessionSettings *s, Str name)
{
    uint64_t at = NO_CELL;
    (void)u64map_get(&s->customs, text_hash(name, true), &at);
    while (at != NO_CELL && !str_eq_ascii_nocase(s->cells.v[at].name, name)) {
        at = s->cells.v[at].next;
    }
    return (uint32_t)at;
}

int setting_postgres_version(const SessionSettings *s)
{
    return POSTGRES_VERSION_OLDEST + (int)setting_i64(s, SETTING_postgres_version);
}

/* The value that clients see, where it follows from another parameter or from the state of the server. */
static SettingValue shown_value(const SessionSettings *s, SettingId id, const SettingValue *v)
{
    static const struct {
        const char *text;
        int64_t number;
    } releases[] = {{"15.18", 150018}, {"16.14", 160014}, {"17.10", 170010}, {"18.6", 180006}};
    SettingValue shown = *v;
    if (id == SETTING_server_version || id == SETTING_server_version_num) {
        const int64_t at = setting_i64(s, SETTING_postgres_version);
        ASSERT(at >= 0 && (size_t)at < ARRAY_LEN(releases));
        shown = (SettingValue){.i = releases[at].number, .s = str_from(releases[at].text)};
    } else if (v->i == SETTING_AUTO && setting_takes_auto(id)) { /* programs read a number */
        shown.i = server_setting_auto(s->server, id);
    } else if (id == SETTING_shared_buffers && s->base->source[id] == SETTING_FROM_DEFAULT) {
        const int64_t pool_kb = server_setting_auto(s->server, SETTING_buffer_pool_size);
        shown.i = pool_kb > 0 ? pool_kb * 1024 / setting_scaled(id, 1) : v->i; /* monitors read the pool's size here */
    } else if (id == SETTING_data_checksums) { /* every page has one; monitors read checksum_failures only if this is on */
        shown.i = true;
    } else if (id == SETTING_wal_buffers && v->i == -1) { /* as in PostgreSQL, -1 shows the size that the server chose */
        const int64_t ring_kb = server_setting_auto(s->server, id);
        shown.i = ring_kb > 0 ? ring_kb * 1024 / setting_scaled(id, 1) : v->i;
    }
    return shown;
}

/* A value from rustdb.conf or the command line, such as a path, can hold any bytes, but SQL text must be UTF-8. */
static void write_for_sql(const SessionSettings *s, SettingId id, const SettingValue *v, bool units, StrBuf *out)
{
    const SettingValue shown = shown_value(s, id, v);
    size_t start = out->len;
    setting_write(&setting_defs[id], &shown, units, out);
    if (out->len > start) {
        utf8_scrub(out->p + start, out->len - start);
    }
}

bool setting_show(const SessionSettings *s, Str name, StrBuf *out)
{
    SettingId id = setting_find(name);
    if (id != SETTING_COUNT) {
        write_for_sql(s, id, value_of(s, id), true, out);
        return true;
    }
    uint32_t at = custom_find(s, name);
    if (at != NO_CELL) {
        Str text = cell_value(s, &s->cells.v[at])->s;
        strbuf_append(out, text.p, text.len);
    }
    return at != NO_CELL;
}

void setting_text(const SessionSettings *s, SettingId id, StrBuf *out)
{
    write_for_sql(s, id, value_of(s, id), false, out);
}

bool setting_is_boot(const SessionSettings *s, SettingId id, StrBuf *scratch)
{
    const char *boot = setting_defs[id].boot;
    if (s->server->defaults_to_auto && setting_takes_auto(id)) {
        return value_of(s, id)->i == SETTING_AUTO;
    }
    strbuf_reset(scratch);
    setting_text(s, id, scratch);
    return str_eq(strbuf_str(scratch), str_from(boot != NULL ? boot : ""));
}

void setting_reset_text(const SessionSettings *s, SettingId id, StrBuf *out)
{
    const Cell *c = s->slot[id] != 0 ? &s->cells.v[s->slot[id] - 1] : NULL;
    write_for_sql(s, id, c != NULL ? resolved(c, reset_value(s, c)) : &s->base->v[id], false, out);
}

bool setting_touched_since(const SessionSettings *s, SettingId id, uint64_t serial)
{
    return s->slot[id] != 0 && s->cells.v[s->slot[id] - 1].touched > serial;
}

bool setting_next_custom(const SessionSettings *s, uint32_t *io_at, Str *out_name, Str *out_value)
{
    return setting_next_touched_custom(s, 0, io_at, out_name, out_value);
}

bool setting_next_touched_custom(const SessionSettings *s, uint64_t serial, uint32_t *io_at, Str *out_name,
                                 Str *out_value)
{
    while (*io_at < s->cells.n) {
        const Cell *c = &s->cells.v[(*io_at)++];
        if (c->id == SETTING_COUNT && c->touched > serial) {
            *out_name = c->name;
            *out_value = cell_value(s, c)->s;
            return true;
        }
    }
    return false;
}

static void write_exactly(SettingId id, const SettingValue *v, StrBuf *out)
{
    if (setting_defs[id].type == SETTING_REAL) {
        strbuf_printf(out, "%.17g", v->r);
    } else if (setting_takes_auto(id) && v->i == SETTING_AUTO) {
        strbuf_puts(out, "auto");
    } else {
        setting_write(&setting_defs[id], v, false, out);
    }
}

static Str exact_text(const Cell *c, const SettingValue *v, StrBuf *scratch)
{
    if (c->id == SETTING_COUNT) {
        return v->s;
    }
    const size_t begin = scratch->len;
    write_exactly(c->id, v, scratch);
    return (Str){scratch->p + begin, scratch->len - begin};
}

void settings_each_own(const SessionSettings *s, StrBuf *scratch, SettingCopier *fn, void *arg)
{
    ASSERT(s->undo.n == 0);
    for (size_t i = 0; i < s->cells.n; i++) {
        const Cell *c = &s->cells.v[i];
        const Str name = c->id == SETTING_COUNT ? c->name : str_from(setting_defs[c->id].name);
        if (c->has_reset && c->reset_by != SETTING_SET) {
            fn(arg, name, exact_text(c, &c->reset, scratch), (SettingHow)c->reset_by);
        }
        if (c->is_set || c->id == SETTING_COUNT) { /* A two-part name goes on existing after RESET. */
            fn(arg, name, c->is_set ? exact_text(c, &c->now, scratch) : (Str){0}, SETTING_SET);
        }
    }
}

/* ---- changing ---- */

/* Records that the cell has changed. */
static void touch(SessionSettings *s, Cell *c)
{
    c->touched = ++s->serial;
    if (c->id != SETTING_COUNT) {
        s->builtin_serial = s->serial;
    }
}

static bool new_cell(SessionSettings *s, SettingId id, Str name, uint32_t *out)
{
    Cell c = {.id = id, .next = NO_CELL};
    uint64_t first = NO_CELL, hash = text_hash(name, true);
    if (!VEC_RESERVE(&s->cells, 1)) {
        return false;
    }
    if (id == SETTING_COUNT) {
        (void)u64map_get(&s->customs, hash, &first);
        if (!u64map_reserve(&s->customs, s->customs.count + 1) || !string_copy(s, name, &c.name)) {
            return false;
        }
        c.next = (uint32_t)first;
        bool put = u64map_put(&s->customs, hash, s->cells.n);
        ASSERT(put);
    } else {
        s->slot[id] = (uint16_t)(s->cells.n + 1);
    }
    touch(s, &c);
    *out = (uint32_t)s->cells.n;
    s->cells.v[s->cells.n++] = c;
    return true;
}

/* Notes the old value and puts the new one (owned) in its place. */
static Status change(SessionSettings *s, uint32_t at, bool is_set, SettingValue value, bool is_local, Error *err)
{
    Cell *c = &s->cells.v[at];
    if (s->level > 0) {
        Undo u = {.cell = at, .level = s->level, .is_local = is_local, .was_set = c->is_set, .old = c->now};
        if (!VEC_PUSH(&s->undo, u)) {
            string_free(s, &value);
            return err_set(err, ST_OUT_OF_MEMORY, NULL);
        }
    } else {
        string_free(s, &c->now);
    }
    c->now = value;
    c->is_set = is_set;
    touch(s, c);
    return ST_OK;
}

static Status may_change(const SettingDef *d, SettingHow how, bool superuser, Error *err)
{
    bool connecting = how >= SETTING_EVERYWHERE;
    switch (d->context) {
    case SETTING_INTERNAL:
        return err_set(err, ST_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be changed", d->name);
    case SETTING_POSTMASTER:
        return err_set(err, ST_CANT_CHANGE_RUNTIME_PARAM,
                       "parameter \"%s\" cannot be changed without restarting the server", d->name);
    case SETTING_SIGHUP:
        return err_set(err, ST_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be changed now", d->name);
    case SETTING_SU_BACKEND:
    case SETTING_BACKEND:
        if (!connecting) {
            return err_set(err, ST_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be set after connection start",
                           d->name);
        }
        break;
    case SETTING_SUSET:
    case SETTING_USER: break;
    }
    return superuser || d->context == SETTING_USER || d->context == SETTING_BACKEND
               ? ST_OK
               : err_set(err, ST_INSUFFICIENT_PRIVILEGE, "permission denied to set parameter \"%s\"", d->name);
}

/* Two or more identifiers with dots between. */
static bool is_custom_name(Str name)
{
    bool start = true, dot = false;
    for (size_t i = 0; i < name.len; i++) {
        char c = name.p[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || (uint8_t)c >= 0x80;
        if (c == '.' ? start : !(letter || (!start && ((c >= '0' && c <= '9') || c == '$')))) {
            return false;
        }
        dot |= c == '.';
        start = c == '.';
    }
    return dot && !start;
}

static Status custom_name(Str name, Error *err)
{
    if (memchr(name.p, '.', name.len) == NULL) {
        return unrecognized(name, err);
    }
    if (is_custom_name(name)) {
        return ST_OK;
    }
    Status st = err_set(err, ST_INVALID_NAME, "invalid configuration parameter name \"%.*s\"", (int)name.len, name.p);
    err_detail(err, "Custom parameter names must be two or more simple identifiers separated by dots.");
    return st;
}

static Status read_value(SessionSettings *s, SettingId id, Str text, Error *err, SettingValue *out)
{
    StrBuf canonical;
    if (id == SETTING_COUNT) {
        *out = (SettingValue){0};
        return string_copy(s, text, &out->s) ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    strbuf_init(&canonical, s->budget);
    Str before = value_of(s, id)->s;
    strbuf_append(&canonical, before.p, before.len);
    Status st = setting_read(&setting_defs[id], text, &canonical, err, out);
    if (st == ST_OK && setting_defs[id].type == SETTING_STRING) {
        st = string_copy(s, out->s, &out->s) ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    if (st != ST_OK) {
        *out = (SettingValue){0}; /* callers free its string, which is not yet a copy */
    }
    strbuf_done(&canonical);
    return st;
}

static Status cell_for(SessionSettings *s, SettingId id, Str name, Error *err, uint32_t *out)
{
    uint32_t at = id != SETTING_COUNT ? s->slot[id] - 1u : custom_find(s, name);
    if (at == NO_CELL && !new_cell(s, id, name, &at)) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *out = at;
    return ST_OK;
}

static void put_reset(SessionSettings *s, Cell *c, SettingValue value, SettingHow by)
{
    string_free(s, &c->reset);
    c->reset = value;
    c->has_reset = true;
    c->reset_by = (uint8_t)by;
    touch(s, c);
}

Status setting_set(SessionSettings *s, Str name, Str value, SettingHow how, bool superuser, Error *err)
{
    uint32_t at = NO_CELL;
    SettingValue v = {0};
    SettingId id = setting_find(name);
    Status st = id != SETTING_COUNT ? may_change(&setting_defs[id], how, superuser, err) : custom_name(name, err);
    if (st == ST_OK && how >= SETTING_EVERYWHERE && id == SETTING_session_authorization) {
        st = err_set(err, ST_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be set at connection start",
                     setting_defs[id].name);
    }
    if (st == ST_OK && value.p != NULL) {
        st = read_value(s, id, value, err, &v);
    }
    if (st != ST_OK) {
        return st;
    }
    st = cell_for(s, id, name, err, &at);
    if (st != ST_OK) {
        string_free(s, &v);
        return st;
    }
    if (how >= SETTING_EVERYWHERE) {
        put_reset(s, &s->cells.v[at], v, how);
        return ST_OK;
    }
    if (how == SETTING_LOCAL && s->level == 0) { /* its transaction is over at once */
        string_free(s, &v);
        return ST_OK;
    }
    return change(s, at, value.p != NULL, v, how == SETTING_LOCAL, err);
}

Status setting_put(SessionSettings *s, SettingId id, Str value, Error *err)
{
    uint32_t at = NO_CELL;
    SettingValue v = {0};
    Status st = read_value(s, id, value, err, &v);
    if (st == ST_OK) {
        st = cell_for(s, id, (Str){0}, err, &at);
    }
    if (st != ST_OK) {
        string_free(s, &v);
        return st;
    }
    put_reset(s, &s->cells.v[at], v, SETTING_SET);
    return ST_OK;
}

Status setting_put_default(SessionSettings *s, SettingId id, Str value, Error *err)
{
    uint32_t at = NO_CELL;
    SettingValue v = {0};
    ASSERT(id < SETTING_COUNT);
    TRY(cell_for(s, id, (Str){0}, err, &at));
    TRY(read_value(s, id, value, err, &v));
    Cell *c = &s->cells.v[at];
    if (!c->has_stored || !same_value(&c->stored, &v)) {
        touch(s, c);
    }
    string_free(s, &c->stored);
    c->stored = v;
    c->has_stored = true;
    return ST_OK;
}

Status setting_resolve_auto(SessionSettings *s, SettingId id, int64_t word, Error *err)
{
    uint32_t at = NO_CELL;
    ASSERT(setting_defs[id].type == SETTING_ENUM);
    if (word == (s->slot[id] != 0 ? s->cells.v[s->slot[id] - 1].automatic.i : 0)) {
        return ST_OK;
    }
    TRY(cell_for(s, id, (Str){0}, err, &at));
    s->cells.v[at].automatic.i = word;
    touch(s, &s->cells.v[at]);
    return ST_OK;
}

Status setting_unset(SessionSettings *s, Str name, Error *err)
{
    const SettingId id = setting_find(name);
    const uint32_t at = id != SETTING_COUNT ? s->slot[id] - 1u : custom_find(s, name);
    return at != NO_CELL && s->cells.v[at].is_set ? change(s, at, false, (SettingValue){0}, false, err) : ST_OK;
}

/* RESET ALL leaves alone what belongs to the transaction or names a user, as PostgreSQL's GUC_NO_RESET_ALL. */
static bool stays_at_reset(SettingId id)
{
    return id == SETTING_role || id == SETTING_session_authorization || id == SETTING_transaction_isolation ||
           id == SETTING_transaction_read_only || id == SETTING_transaction_deferrable || id == SETTING_seed;
}

Status setting_reset_all(SessionSettings *s, Error *err)
{
    Status st = ST_OK;
    for (uint32_t i = 0; i < s->cells.n && st == ST_OK; i++) {
        if (s->cells.v[i].is_set && !stays_at_reset(s->cells.v[i].id)) {
            st = change(s, i, false, (SettingValue){0}, false, err);
        }
    }
    return st;
}

/* ---- transactions ---- */

void settings_begin_level(SessionSettings *s, uint32_t level)
{
    ASSERT(level >= s->level);
    s->level = level;
}

static void restore(SessionSettings *s, Undo *u)
{
    Cell *c = &s->cells.v[u->cell];
    string_free(s, &c->now);
    c->now = u->old;
    c->is_set = u->was_set;
    touch(s, c);
}

void settings_rollback_to(SessionSettings *s, uint32_t level)
{
    while (s->undo.n > 0 && s->undo.v[s->undo.n - 1].level > level) {
        restore(s, &s->undo.v[--s->undo.n]);
    }
    s->level = level;
}

size_t settings_mark(const SessionSettings *s)
{
    return s->undo.n;
}

void settings_undo_to(SessionSettings *s, size_t mark)
{
    while (s->undo.n > mark) {
        restore(s, &s->undo.v[--s->undo.n]);
    }
}

void setting_end_local(SessionSettings *s, Str name, size_t mark)
{
    const SettingId id = setting_find(name);
    const uint32_t cell = id != SETTING_COUNT ? s->slot[id] - 1u : custom_find(s, name);
    for (size_t i = s->undo.n; i-- > mark;) {
        Undo *u = &s->undo.v[i];
        if (u->cell == cell && !u->is_local) {
            return;
        }
        if (u->cell == cell) {
            restore(s, u);
            memmove(u, u + 1, (--s->undo.n - i) * sizeof *u);
        }
    }
}

void settings_commit(SessionSettings *s)
{
    /* From the newest on: local values go; the first that is not local is what stays, and whatever it replaced is forgotten. */
    for (size_t i = s->undo.n; i > 0; i--) {
        Undo *u = &s->undo.v[i - 1];
        Cell *c = &s->cells.v[u->cell];
        c->decided |= !u->is_local;
        if (c->decided) {
            string_free(s, &u->old);
        } else {
            restore(s, u);
        }
    }
    for (size_t i = 0; i < s->undo.n; i++) {
        s->cells.v[s->undo.v[i].cell].decided = false;
    }
    s->undo.n = 0;
    s->level = 0;
}

/* ---- ParameterStatus ---- */

static bool is_told(SessionSettings *s, SettingId id, uint64_t hash)
{
    for (size_t i = 0; i < s->told.n; i++) { /* some dozen are reported */
        if (s->told.v[i].id == id) {
            bool same = s->told.v[i].hash == hash;
            s->told.v[i].hash = hash;
            return same;
        }
    }
    (void)VEC_PUSH(&s->told, ((struct Told){id, hash})); /* without memory it is told again */
    return false;
}

void settings_report_role_and_path(SessionSettings *s)
{
    s->reports_role_and_path = true;
}

static bool is_reported(const SessionSettings *s, SettingId id)
{
    return setting_defs[id].report || (s->reports_role_and_path && (id == SETTING_role || id == SETTING_search_path));
}

/* Returns whether a parameter without a cell may show another value than at the last report. */
static bool may_all_have_changed(const SessionSettings *s)
{
    return s->base_serial > s->reported_serial || setting_touched_since(s, SETTING_postgres_version, s->reported_serial);
}

/* Returns the first reported parameter from `from` on that may have changed since the last report, or SETTING_COUNT. */
static SettingId next_to_report(const SessionSettings *s, SettingId from)
{
    if (may_all_have_changed(s)) {
        while (from < SETTING_COUNT && !is_reported(s, from)) {
            from++;
        }
        return from;
    }
    SettingId first = SETTING_COUNT;
    for (size_t i = 0; i < s->cells.n && s->builtin_serial > s->reported_serial; i++) {
        const Cell *c = &s->cells.v[i];
        if (c->touched > s->reported_serial && c->id >= from && c->id < first && is_reported(s, c->id)) {
            first = c->id;
        }
    }
    return first;
}

bool settings_next_report(SessionSettings *s, const char **out_name, StrBuf *out_value)
{
    if (LIKELY(s->reported_serial == s->serial)) {
        return false;
    }
    for (; (s->report_at = next_to_report(s, (SettingId)s->report_at)) < SETTING_COUNT; s->report_at++) {
        const SettingDef *d = &setting_defs[s->report_at];
        size_t before = out_value->len;
        const SettingValue shown = shown_value(s, (SettingId)s->report_at, value_of(s, (SettingId)s->report_at));
        setting_write(d, &shown, true, out_value);
        Str text = {out_value->p + before, out_value->len - before};
        if (!is_told(s, (SettingId)s->report_at, text_hash(text, false))) {
            *out_name = d->name;
            s->report_at++;
            return true;
        }
        if (out_value->len > before) {
            out_value->len = before;
            out_value->p[before] = '\0';
        }
    }
    s->report_at = 0;
    s->reported_serial = s->serial;
    return false;
}
