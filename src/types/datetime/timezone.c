/*
 * types/datetime/timezone.c: TZif files, their cache, and offsets at a moment (see timezone.h).
 */
#include "types/datetime/timezone.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/map.h"
#include "base/rng.h"
#include "base/try.h"
#include "os/file.h"
#include "os/installed.h"
#include "os/thread.h"
#include "types/datetime/datetime.h"

enum { PATH_PARTS_MAX = 4 }; /* posix/America/Argentina/Salta; links in a circle would give endless names */
enum { NAME_MAX_BYTES = TZ_NAME_BYTES - 1, FILE_BYTES_MAX = 64 * 1024, TYPES_MAX = 64, ABBR_BYTES = 512 };
enum { FIRST_YEAR = 1900, LAST_YEAR = 2500 }; /* of transitions by rule in a table */
#define SYSTEM_ZONES "/usr/share/zoneinfo"
#define SECS_400_YEARS INT64_C(12622780800)

typedef struct TzType {
    int32_t east_s;
    bool dst;
    uint16_t abbreviation; /* offset in abbreviations */
} TzType;

/* A zone that was read from a file. */
typedef struct TzTable {
    TimeZone zone;        /* zone.table points here */
    struct TzTable *next; /* of the cache, with the same hash */
    uint32_t ntransitions;
    uint32_t ntypes; /* the first one holds before the first transition */
    bool repeats;    /* the rule goes on after the last transition */
    bool has_leaps;  /* its file counts leap seconds */
    int64_t *at;     /* ascending, seconds since 1970 */
    uint8_t *type;   /* after at[i] */
    uint32_t capacity;
    TzType types[TYPES_MAX];
    char abbreviations[ABBR_BYTES];
    uint32_t abbreviation_bytes;
} TzTable;

struct TzCache {
    Budget *budget;
    Vfs *vfs; /* opened at first use */
    char *directory;
    size_t directory_bytes;
    Mutex lock;       /* guards vfs and what follows */
    U64Map zones;     /* name_hash -> TzTable */
    U64Map top_level; /* name_hash of the directory's entries: no other name needs a look at the disk */
};

const char *tz_name(const TimeZone *tz)
{
    return tz != NULL ? tz->name : "UTC";
}

/* ---- tables of transitions ---- */

static int add_type(TzTable *tz, int32_t east, bool dst, const char *abbreviation)
{
    size_t len = strlen(abbreviation) + 1;
    if (tz->ntypes == TYPES_MAX || tz->abbreviation_bytes + len > ABBR_BYTES) {
        return -1;
    }
    memcpy(tz->abbreviations + tz->abbreviation_bytes, abbreviation, len);
    tz->types[tz->ntypes] = (TzType){east, dst, (uint16_t)tz->abbreviation_bytes};
    tz->abbreviation_bytes += (uint32_t)len;
    return (int)tz->ntypes++;
}

static bool add_transition(TzTable *tz, int64_t at, int type)
{
    if (tz->ntransitions == tz->capacity || (tz->ntransitions > 0 && at <= tz->at[tz->ntransitions - 1])) {
        return tz->ntransitions < tz->capacity; /* in the file already */
    }
    tz->at[tz->ntransitions] = at;
    tz->type[tz->ntransitions++] = (uint8_t)type;
    return true;
}

/* Continues the file's transitions by the rule of its footer. */
static bool apply_rule(TzTable *tz, const TzRule *r)
{
    enum { YEARS_MAX = LAST_YEAR - FIRST_YEAR + 1 };
    int64_t at[2 * YEARS_MAX];
    uint8_t is_dst[2 * YEARS_MAX];
    const int std = add_type(tz, r->std_east, false, r->std);
    const int dst = add_type(tz, r->dst_east, true, r->dst);
    int year = FIRST_YEAR;
    if (tz->ntransitions > 0) {
        int month;
        int day;
        julian_to_date((int)(tz->at[tz->ntransitions - 1] / 86400) + UNIX_EPOCH_JDATE, &year, &month, &day);
    }
    if (std < 0 || dst < 0 || year > LAST_YEAR) {
        return false;
    }
    const uint32_t n = tz_rule_transitions(r, year > FIRST_YEAR ? year : FIRST_YEAR, LAST_YEAR, at, is_dst);
    tz->repeats = true;
    for (uint32_t i = 0; i < n; i++) {
        if (!add_transition(tz, at[i], is_dst[i] ? dst : std)) {
            return false;
        }
    }
    return true;
}

/* ---- TZif files ---- */

typedef struct Header {
    uint32_t isut, isstd, leap, time, type, chars;
} Header;

static bool read_header(const uint8_t *p, size_t len, Header *h)
{
    if (len < 44 || memcmp(p, "TZif", 4) != 0) {
        return false;
    }
    h->isut = load_be32(p + 20);
    h->isstd = load_be32(p + 24);
    h->leap = load_be32(p + 28);
    h->time = load_be32(p + 32);
    h->type = load_be32(p + 36);
    h->chars = load_be32(p + 40);
    return h->time < 4096 && h->type > 0 && h->type <= TYPES_MAX - 2 && h->chars > 0 && h->chars < ABBR_BYTES - 80 &&
           h->leap < 1024 && h->isut <= h->type && h->isstd <= h->type;
}

static size_t block_bytes(const Header *h, size_t time_bytes)
{
    return h->time * (time_bytes + 1) + h->type * 6 + h->chars + h->leap * (time_bytes + 4) + h->isstd + h->isut;
}

static bool load_types(TzTable *tz, const Header *h, const uint8_t *types, const uint8_t *chars)
{
    if (chars[h->chars - 1] != 0) {
        return false;
    }
    memcpy(tz->abbreviations, chars, h->chars);
    tz->abbreviation_bytes = h->chars;
    tz->ntypes = h->type;
    for (uint32_t i = 0; i < h->type; i++) {
        const uint8_t *p = types + i * 6;
        if (p[5] >= h->chars) {
            return false;
        }
        tz->types[i] = (TzType){(int32_t)load_be32(p), p[4] != 0, p[5]};
    }
    return true;
}

/* The 64-bit block and the footer of a version 2 file. false = not a usable zone file. */
static bool load_tzif(TzTable *tz, const uint8_t *p, size_t len)
{
    Header h;
    if (!read_header(p, len, &h) || p[4] < '2') {
        return false;
    }
    size_t skip = 44 + block_bytes(&h, 4);
    if (skip > len || !read_header(p + skip, len - skip, &h) || len - skip < 44 + block_bytes(&h, 8)) {
        return false;
    }
    p += skip + 44;
    len -= skip + 44;
    tz->has_leaps = h.leap > 0;
    const uint8_t *types = p + h.time * 9;
    if (!load_types(tz, &h, types, types + h.type * 6)) {
        return false;
    }
    for (uint32_t i = 0; i < h.time; i++) {
        uint8_t type = p[h.time * 8 + i];
        if (type >= h.type || !add_transition(tz, (int64_t)load_be64(p + i * 8), type)) {
            return false;
        }
    }
    const char *footer = (const char *)p + block_bytes(&h, 8);
    size_t left = len - block_bytes(&h, 8);
    char text[128];
    if (left < 2 || footer[0] != '\n') {
        return true;
    }
    const char *end = memchr(footer + 1, '\n', left - 1);
    if (end == NULL || end - footer - 1 >= (ptrdiff_t)sizeof text || end == footer + 1) {
        return true;
    }
    memcpy(text, footer + 1, (size_t)(end - footer - 1));
    text[end - footer - 1] = '\0';
    TzRule rule;
    return !tz_rule_parse(text, &rule) || !rule.has_dst || apply_rule(tz, &rule);
}

enum { TRANSITIONS_MAX = 4096 + 2 * (LAST_YEAR - FIRST_YEAR) };

static TzTable *zone_new(Budget *budget, Str name)
{
    TzTable *tz = mem_alloc0(budget, sizeof *tz);
    if (tz == NULL) {
        return NULL;
    }
    memcpy(tz->zone.name, name.p, name.len);
    tz->zone.table = tz;
    tz->capacity = TRANSITIONS_MAX;
    tz->at = mem_alloc(budget, tz->capacity * sizeof *tz->at);
    tz->type = mem_alloc(budget, tz->capacity);
    return tz;
}

static void zone_free(Budget *budget, TzTable *tz)
{
    if (tz != NULL) {
        mem_free(budget, tz->at, tz->at == NULL ? 0 : tz->capacity * sizeof *tz->at);
        mem_free(budget, tz->type, tz->type == NULL ? 0 : tz->capacity);
        mem_free(budget, tz, sizeof *tz);
    }
}

/* Gives back what the transitions do not need. */
static void zone_shrink(Budget *budget, TzTable *tz)
{
    uint32_t n = tz->ntransitions == 0 ? 1 : tz->ntransitions;
    int64_t *at = mem_realloc(budget, tz->at, tz->capacity * sizeof *at, n * sizeof *at);
    if (at == NULL) {
        return;
    }
    tz->at = at;
    uint8_t *type = mem_realloc(budget, tz->type, tz->capacity, n);
    if (type == NULL) { /* keep one capacity for both: shrinking does not fail in practice */
        type = tz->type;
        at = mem_realloc(budget, tz->at, n * sizeof *at, tz->capacity * sizeof *at);
        tz->at = at != NULL ? at : tz->at;
        tz->capacity = at != NULL ? tz->capacity : n;
        return;
    }
    tz->type = type;
    tz->capacity = n;
}

/* ---- the cache ---- */

/* The system keeps its zones up to date. Some have none, or leave out the old names, which clients still send. */
static const char *default_directory(char installed[PATH_MAX])
{
    const bool is_whole = access(SYSTEM_ZONES "/US/Eastern", R_OK) == 0;
    return !is_whole && os_installed_path("zoneinfo", installed) ? installed : SYSTEM_ZONES;
}

Status tz_cache_new(Budget *budget, const char *directory, Error *err, TzCache **out)
{
    char installed[PATH_MAX];
    TzCache *c = mem_alloc0(budget, sizeof *c);
    directory = directory != NULL ? directory : default_directory(installed);
    if (c == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    c->budget = budget;
    c->directory_bytes = strlen(directory) + 1;
    c->directory = mem_alloc(budget, c->directory_bytes);
    if (c->directory == NULL) {
        mem_free(budget, c, sizeof *c);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    memcpy(c->directory, directory, c->directory_bytes);
    mutex_init(&c->lock, RANK_LEAF);
    u64map_init(&c->zones, budget);
    u64map_init(&c->top_level, budget);
    *out = c;
    return ST_OK;
}

void tz_cache_free(TzCache *c)
{
    if (c == NULL) {
        return;
    }
    size_t cursor = 0;
    uint64_t hash, first;
    while (u64map_next(&c->zones, &cursor, &hash, &first)) {
        for (TzTable *tz = (TzTable *)(uintptr_t)first, *next; tz != NULL; tz = next) {
            next = tz->next;
            zone_free(c->budget, tz);
        }
    }
    u64map_done(&c->zones);
    u64map_done(&c->top_level);
    if (c->vfs != NULL) {
        vfs_free(c->vfs);
    }
    mutex_done(&c->lock);
    mem_free(c->budget, c->directory, c->directory_bytes);
    mem_free(c->budget, c, sizeof *c);
}

/* What cannot be read counts as no zone, unless the cause is a shortage: the zone may then exist. */
static Status fail_if_shortage(Status st, Error *err)
{
    switch (st) {
    case ST_OUT_OF_MEMORY: return err_set(err, st, NULL);
    case ST_INSUFFICIENT_RESOURCES: return err_set(err, st, "could not read a time zone: too many open files");
    default: return ST_OK;
    }
}

/* Looks for an entry whatever its case; the exact spelling replaces the part of the path. */
typedef struct NameSearch {
    Str wanted;
    char found[NAME_MAX_BYTES + 1];
    bool ok;
} NameSearch;

static Status match_name(void *arg, const char *name)
{
    NameSearch *s = arg;
    if (strlen(name) == s->wanted.len && str_eq_ascii_nocase(s->wanted, str_from(name))) {
        memcpy(s->found, name, s->wanted.len + 1);
        s->ok = true;
        return ST_END;
    }
    return ST_OK;
}

/* Turns the name into the path as spelled on disk. */
static Status spell_path(TzCache *c, Str name, char path[NAME_MAX_BYTES + 1], Error *err, bool *out_exists)
{
    size_t done = 0;
    *out_exists = false;
    path[0] = '\0';
    for (unsigned parts = 1; done < name.len; parts++) {
        const char *slash = memchr(name.p + done, '/', name.len - done);
        size_t part = slash != NULL ? (size_t)(slash - name.p) - done : name.len - done;
        NameSearch s = {.wanted = {name.p + done, part}};
        if (part == 0 || name.p[done] == '.' || parts > PATH_PARTS_MAX) {
            return ST_OK;
        }
        Status st = vfs_list(c->vfs, path, match_name, &s, NULL);
        if ((st != ST_OK && st != ST_END) || !s.ok) {
            return fail_if_shortage(st, err);
        }
        size_t at = done == 0 ? 0 : done;
        if (done > 0) {
            path[done - 1] = '/';
        }
        memcpy(path + at, s.found, part);
        path[at + part] = '\0';
        done += part + 1;
    }
    *out_exists = name.len > 0 && name.p[name.len - 1] != '/';
    return ST_OK;
}

static Status read_zone(Vfs *vfs, Budget *budget, const char *path, TzTable *tz, Error *err, bool *out_ok)
{
    File *f;
    uint64_t bytes;
    *out_ok = false;
    Status st = vfs_open(vfs, path, FILE_READONLY, NULL, &f);
    if (st != ST_OK) {
        return fail_if_shortage(st, err);
    }
    uint8_t *buf = NULL;
    if (file_size(f, NULL, &bytes) == ST_OK && bytes >= 44 && bytes <= FILE_BYTES_MAX) {
        buf = mem_alloc(budget, bytes);
        if (buf == NULL) {
            st = err_set(err, ST_OUT_OF_MEMORY, NULL);
        } else {
            *out_ok = file_read(f, buf, bytes, 0, NULL) == ST_OK && load_tzif(tz, buf, bytes);
            mem_free(budget, buf, bytes);
        }
    }
    file_close(f);
    return st;
}

/* The same whatever the case of the letters; a key of U64Map. */
static uint64_t name_hash(Str name)
{
    uint64_t h = 0;
    for (size_t i = 0; i < name.len; i++) {
        h = h * 131 + (uint8_t)(name.p[i] | 0x20);
    }
    return mix64(h) >> 1;
}

static Status note_top_level(void *arg, const char *name)
{
    TzCache *c = arg;
    return u64map_put(&c->top_level, name_hash(str_from(name)), 1) ? ST_OK : ST_OUT_OF_MEMORY;
}

/* A directory that cannot be read leaves c->vfs NULL, and is tried again the next time. */
static Status open_directory_locked(TzCache *c, Error *err)
{
    if (c->vfs != NULL) {
        return ST_OK;
    }
    Vfs *vfs;
    Status st = vfs_open_dir(c->budget, c->directory, false, NULL, &vfs);
    if (st == ST_OK) {
        st = vfs_list(vfs, "", note_top_level, c, NULL);
        if (st == ST_OK) {
            c->vfs = vfs;
        } else {
            vfs_free(vfs);
        }
    }
    return fail_if_shortage(st, err);
}

/* *out is NULL if no file has this name. */
static Status load_zone_locked(TzCache *c, Str name, Error *err, TzTable **out)
{
    char path[NAME_MAX_BYTES + 1];
    const char *slash = memchr(name.p, '/', name.len);
    const Str first_part = {name.p, slash != NULL ? (size_t)(slash - name.p) : name.len};
    uint64_t listed;
    *out = NULL;
    bool exists = false;
    TRY(open_directory_locked(c, err));
    if (c->vfs != NULL && u64map_get(&c->top_level, name_hash(first_part), &listed)) {
        TRY(spell_path(c, name, path, err, &exists));
    }
    if (!exists) {
        return ST_OK;
    }
    bool ok = false;
    TzTable *tz = zone_new(c->budget, (Str){path, name.len});
    Status st = tz == NULL || tz->at == NULL || tz->type == NULL || !u64map_reserve(&c->zones, c->zones.count + 1)
                    ? err_set(err, ST_OUT_OF_MEMORY, NULL)
                    : read_zone(c->vfs, c->budget, path, tz, err, &ok);
    if (!ok) {
        zone_free(c->budget, tz);
        return st;
    }
    zone_shrink(c->budget, tz);
    *out = tz;
    return ST_OK;
}

static Status find_file(TzCache *c, Str name, Error *err, const TimeZone **out)
{
    const uint64_t hash = name_hash(name);
    uint64_t first = 0;
    Status st = ST_OK;
    mutex_lock(&c->lock);
    (void)u64map_get(&c->zones, hash, &first);
    TzTable *tz = (TzTable *)(uintptr_t)first;
    while (tz != NULL && !str_eq_ascii_nocase(name, str_from(tz->zone.name))) {
        tz = tz->next;
    }
    if (tz == NULL) {
        st = load_zone_locked(c, name, err, &tz);
        if (tz != NULL) {
            tz->next = (TzTable *)(uintptr_t)first;
            bool put = u64map_put(&c->zones, hash, (uintptr_t)tz);
            ASSERT(put); /* the place was reserved */
        }
    }
    mutex_unlock(&c->lock);
    *out = tz != NULL ? &tz->zone : NULL;
    return st;
}

/* These need no file: the first is the default zone, and drivers send both. */
static const TimeZone utc_zone = {.name = "UTC", .rule = {.std = "UTC"}};
static const TimeZone gmt_zone = {.name = "GMT", .rule = {.std = "GMT"}};

/* As in PostgreSQL, the letters of a rule become capitals. Behind a colon only the name of a file may stand. */
static bool zone_of_rule(Str name, TimeZone *out)
{
    out->table = NULL;
    out->abbreviation = NULL;
    for (size_t i = 0; i < name.len; i++) {
        out->name[i] = (char)(name.p[i] >= 'a' && name.p[i] <= 'z' ? name.p[i] - 'a' + 'A' : name.p[i]);
    }
    out->name[name.len] = '\0';
    return name.p[0] != ':' && tz_rule_parse(out->name, &out->rule);
}

Status tz_find(TzCache *c, Str name, Error *err, TimeZone *room, const TimeZone **out)
{
    *out = str_eq_ascii_nocase(name, STR_LIT("UTC"))   ? &utc_zone
           : str_eq_ascii_nocase(name, STR_LIT("GMT")) ? &gmt_zone
                                                       : NULL;
    if (*out != NULL || name.len == 0 || name.len > NAME_MAX_BYTES || memchr(name.p, 0, name.len) != NULL) {
        return ST_OK;
    }
    Status st = c != NULL ? find_file(c, name, err, out) : ST_OK;
    /* A name like EST5EDT is a rule only if it is no file, which nobody can tell without a cache. */
    if (st == ST_OK && *out == NULL && zone_of_rule(name, room) && (c != NULL || !room->rule.has_dst)) {
        *out = room;
    }
    return st;
}

/* ---- all zones ---- */

enum { WALK_DEPTH_MAX = 8 }; /* links may lead in a circle */

typedef struct ZoneWalk {
    Ctx *cx;
    Vfs *vfs;
    TzVisit visit;
    void *arg;
    Status status; /* why the walk has stopped */
    unsigned depth;
    char path[NAME_MAX_BYTES + 1];
} ZoneWalk;

static Status visit_file(ZoneWalk *w, bool *out_is_zone)
{
    Budget *budget = w->cx->budget;
    TzTable *tz = zone_new(budget, str_from(w->path));
    Status st = tz == NULL || tz->at == NULL || tz->type == NULL
                    ? ctx_nomem(w->cx, sizeof *tz)
                    : read_zone(w->vfs, budget, w->path, tz, w->cx->err, out_is_zone);
    if (st == ST_OK && *out_is_zone && !tz->has_leaps) {
        st = w->visit(w->arg, &tz->zone);
    }
    zone_free(budget, tz);
    return st == ST_OK ? ctx_poll(w->cx) : st;
}

static Status visit_entry(void *arg, const char *name);

static Status visit_directory(ZoneWalk *w)
{
    w->depth++;
    Status listed = vfs_list(w->vfs, w->path, visit_entry, w, NULL);
    w->depth--;
    return w->status != ST_OK ? w->status : fail_if_shortage(listed, w->cx->err);
}

static Status visit_entry(void *arg, const char *name)
{
    ZoneWalk *w = arg;
    const size_t len = strlen(w->path), room = sizeof w->path - len;
    bool is_zone = false;
    if (name[0] != '.' && (size_t)snprintf(w->path + len, room, "%s%s", len > 0 ? "/" : "", name) < room) {
        w->status = visit_file(w, &is_zone);
        if (w->status == ST_OK && !is_zone && w->depth < WALK_DEPTH_MAX) {
            w->status = visit_directory(w);
        }
    }
    w->path[len] = '\0';
    return w->status;
}

Status tz_each(Ctx *cx, const TzCache *c, TzVisit visit, void *arg)
{
    ZoneWalk w = {.cx = cx, .visit = visit, .arg = arg, .status = ST_OK};
    const Status opened = c != NULL ? vfs_open_dir(cx->budget, c->directory, false, NULL, &w.vfs) : ST_FILE_NOT_FOUND;
    if (opened != ST_OK) {
        TRY(fail_if_shortage(opened, cx->err));
        Status st = visit(arg, &utc_zone);
        return st == ST_OK ? visit(arg, &gmt_zone) : st;
    }
    Status st = visit_directory(&w);
    vfs_free(w.vfs);
    return st;
}

/* ---- use ---- */

enum { WINDOW_YEARS = 5 }; /* a transition may lie a week outside its year */

/* The transitions around a moment: all those of a table, or those that a rule has in a few years. */
typedef struct Transitions {
    const TimeZone *tz;
    int64_t moment; /* moved by whole cycles of 400 years to where the transitions are */
    uint32_t n;
    const int64_t *at;
    const uint8_t *type; /* after at[i]; of a rule, 1 = daylight saving time */
    int64_t rule_at[2 * WINDOW_YEARS];
    uint8_t rule_type[2 * WINDOW_YEARS];
} Transitions;

static void transitions_around(const TimeZone *tz, int64_t t, Transitions *out)
{
    const TzTable *table = tz->table;
    out->tz = tz;
    if (table != NULL) {
        const int64_t over = table->repeats ? t - table->at[table->ntransitions - 1] : 0;
        out->moment = over > 0 ? t - (over / SECS_400_YEARS + 1) * SECS_400_YEARS : t;
        out->n = table->ntransitions;
        out->at = table->at;
        out->type = table->type;
        return;
    }
    out->moment = t % SECS_400_YEARS;
    out->n = 0;
    out->at = out->rule_at;
    out->type = out->rule_type;
    if (tz->rule.has_dst) {
        const int year = 1970 + (int)(out->moment / (SECS_400_YEARS / 400));
        out->n = tz_rule_transitions(&tz->rule, year - WINDOW_YEARS / 2 - (out->moment < 0),
                                     year + WINDOW_YEARS / 2 - (out->moment < 0), out->rule_at, out->rule_type);
    }
}

/* Index of the first transition after t. */
static uint32_t next_transition(const Transitions *x, int64_t t)
{
    uint32_t low = 0;
    uint32_t high = x->n;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (x->at[mid] <= t) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low;
}

typedef struct LocalTime {
    int32_t east_s;
    bool dst;
    const char *abbreviation;
} LocalTime;

/* What holds before transition i, which may be one past the last. */
static LocalTime time_before(const Transitions *x, uint32_t i)
{
    const TzTable *table = x->tz->table;
    const TzRule *r = &x->tz->rule;
    const uint8_t type = i == 0 ? 0 : x->type[i - 1];
    if (table == NULL) {
        return type != 0 ? (LocalTime){r->dst_east, true, r->dst} : (LocalTime){r->std_east, false, r->std};
    }
    const TzType *t = &table->types[type];
    return (LocalTime){t->east_s, t->dst, table->abbreviations + t->abbreviation};
}

/*
 * What the zone's abbreviation means at a moment: what it meant when it was last used, or else when it was first used
 * (PostgreSQL's manual, B.4). False if the zone has never used it.
 */
static bool abbreviation_at(const Transitions *x, int64_t t, LocalTime *out)
{
    const uint32_t next = next_transition(x, t);
    for (uint32_t k = 0; k < x->n; k++) {
        const LocalTime then = time_before(x, k < next ? next - k : k + 1);
        if (strcmp(then.abbreviation, x->tz->abbreviation) == 0) {
            *out = then;
            return true;
        }
    }
    return false;
}

int32_t tz_offset_at(const TimeZone *tz, int64_t unix_s, bool *out_dst, const char **out_abbreviation)
{
    Transitions x;
    LocalTime local;
    transitions_around(tz != NULL ? tz : &utc_zone, unix_s, &x);
    if (x.tz->abbreviation == NULL || !abbreviation_at(&x, x.moment, &local)) {
        local = time_before(&x, next_transition(&x, x.moment));
    }
    *out_dst = local.dst;
    *out_abbreviation = local.abbreviation;
    return local.east_s;
}

static int32_t offset_of_local(const Transitions *x)
{
    const uint32_t i = next_transition(x, x->moment - 86400);
    const int32_t before = time_before(x, i).east_s;
    if (i == x->n) {
        return before;
    }
    int32_t after = time_before(x, i + 1).east_s;
    int64_t boundary = x->at[i];
    int64_t if_before = x->moment - before;
    int64_t if_after = x->moment - after;
    if (if_before < boundary && if_after < boundary) {
        return before;
    }
    if (if_before > boundary && if_after >= boundary) {
        return after;
    }
    return if_before > if_after ? before : after;
}

int32_t tz_offset_of_local(const TimeZone *tz, int64_t local_s)
{
    Transitions x;
    LocalTime local;
    transitions_around(tz != NULL ? tz : &utc_zone, local_s, &x);
    const int32_t east_s = offset_of_local(&x);
    return x.tz->abbreviation != NULL && abbreviation_at(&x, x.moment - east_s, &local) ? local.east_s : east_s;
}

bool tz_is_fixed(const TimeZone *tz, int32_t *out_east_s)
{
    *out_east_s = tz->table != NULL ? tz->table->types[0].east_s : tz->rule.std_east;
    return tz->table != NULL ? tz->table->ntransitions == 0 : !tz->rule.has_dst;
}
