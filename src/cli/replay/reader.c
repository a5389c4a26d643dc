/*
 * cli/replay/reader.c: reads a recording. Nothing in the file is trusted.
 */
#include <inttypes.h>

#include "cli/replay/recording.h"
#include "import/records.h"

static uint32_t head_checksum(const TrafficHead *head)
{
    return (uint32_t)key_of_bytes((Str){(const char *)head, offsetof(TrafficHead, head_checksum)});
}

TrafficHead traffic_head(const Traffic *t)
{
    TrafficHead head = {.session = t->session,
                        .data_bytes = (uint32_t)t->data.len,
                        .key_count = (uint16_t)(t->keys.len / 8),
                        .kind = (uint8_t)t->kind,
                        .flags = (uint8_t)t->flags,
                        .body_checksum = (uint32_t)key_of_pair(key_of_bytes(t->data), key_of_bytes(t->keys))};
    head.head_checksum = head_checksum(&head);
    return head;
}

Str startup_value(Str pairs, const char *name)
{
    while (pairs.len > 1) {
        const Str found = message_string(&pairs), value = message_string(&pairs);
        if (str_eq(found, str_from(name))) {
            return value;
        }
    }
    return STR_LIT("");
}

/* Reads the next bytes of the file into r->buffer.p. If too few are left, it sets r->is_cut and returns ST_END. */
static Status take(TrafficReader *r, size_t bytes)
{
    r->is_cut = bytes > r->source->bytes - r->offset;
    if (r->is_cut) {
        return ST_END;
    }
    if (!strbuf_reserve(&r->buffer, bytes)) {
        return ctx_nomem(r->cx, bytes);
    }
    r->offset += bytes;
    return r->source->read(r->source->arg, r->offset - bytes, r->buffer.p, bytes, r->cx->err);
}

Status traffic_open(TrafficReader *r)
{
    strbuf_init(&r->buffer, r->cx->budget);
    if (r->source->bytes < RECORDING_HEAD_BYTES) {
        return traffic_open_log(r);
    }
    TRY(take(r, RECORDING_HEAD_BYTES));
    Str head = {r->buffer.p, RECORDING_HEAD_BYTES};
    if (!skip_prefix(&head, RECORDING_MAGIC)) {
        return traffic_open_log(r);
    }
    if (load_u32(head.p) != RECORDING_VERSION) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "the recording has format %u, and this release reads format %d", load_u32(head.p),
                       RECORDING_VERSION);
    }
    return ST_OK;
}

void traffic_close(TrafficReader *r)
{
    import_records_free(r->log);
    strbuf_done(&r->buffer);
}

static bool has_only_requests(Str data)
{
    for (ClientMessage m; messages_next(&data, &m);) {
        if (!is_type_in(m.type, "QPBDECHSFdcf")) {
            return false;
        }
    }
    return data.len == 0;
}

static Status damaged(TrafficReader *r, uint64_t offset)
{
    return err_set(r->cx->err, ST_CORRUPTED, "the recording is damaged at byte %" PRIu64, offset);
}

static Status next_entry(TrafficReader *r, Traffic *t)
{
    const uint64_t offset = r->offset;
    TrafficHead h;
    TRY(take(r, sizeof h));
    memcpy(&h, r->buffer.p, sizeof h);
    if (h.head_checksum != head_checksum(&h) || h.kind < TRAFFIC_OPEN || h.kind > TRAFFIC_END ||
        h.session > INT64_MAX || h.data_bytes > TRAFFIC_BYTES_MAX || h.key_count > REPLY_VALUES_MAX) {
        return damaged(r, offset);
    }
    TRY(take(r, h.data_bytes + 8u * h.key_count));
    *t = (Traffic){
        h.kind, h.flags, h.session, {r->buffer.p, h.data_bytes}, {r->buffer.p + h.data_bytes, 8u * h.key_count}};
    if (traffic_head(t).body_checksum != h.body_checksum ||
        (h.kind == TRAFFIC_REQUEST && !has_only_requests(t->data))) {
        return damaged(r, offset);
    }
    return h.kind == TRAFFIC_END ? ST_END : ST_OK;
}

static bool opens_other_database(const TrafficReader *r, const Traffic *t)
{
    if (t->kind != TRAFFIC_OPEN || r->database == NULL) {
        return false;
    }
    const Str name = startup_value(t->data, "database");
    return !str_eq(name.len > 0 ? name : startup_value(t->data, "user"), str_from(r->database));
}

Status traffic_next(TrafficReader *r, Traffic *out_traffic)
{
    if (r->log != NULL) {
        return traffic_next_in_log(r, out_traffic);
    }
    do {
        TRY(next_entry(r, out_traffic));
    } while (opens_other_database(r, out_traffic));
    return ST_OK;
}
