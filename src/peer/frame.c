/*
 * peer/frame.c: see frame.h.
 */
#include "peer/frame.h"

#include "peer/wire.h"

static const uint32_t HELLO_MAGIC = 0x52454550; /* "PEER" */
enum { FAILURE_IS_REMOVAL = 1u << 0, STATUS_NAME_BYTES = 96 };

size_t frame_payload_bytes(const Str *parts, unsigned part_count)
{
    size_t len = 0;
    for (unsigned i = 0; i < part_count; i++) {
        len += parts[i].len;
    }
    return len;
}

bool frame_append(StrBuf *out, FrameType type, uint8_t kind, const Str *parts, unsigned part_count)
{
    const size_t len = frame_payload_bytes(parts, part_count);
    ASSERT(len <= PEER_FRAME_BYTES_MAX);
    const FrameHeader header = {.len = (uint32_t)len, .type = (uint8_t)type, .kind = kind};
    if (!strbuf_reserve(out, sizeof header + len)) {
        out->failed = false;
        return false;
    }
    strbuf_append(out, &header, sizeof header);
    for (unsigned i = 0; i < part_count; i++) {
        if (parts[i].len > 0) {
            strbuf_append(out, parts[i].p, parts[i].len);
        }
    }
    return true;
}

Status frame_header_read(const char *bytes, size_t len_max, Error *err, FrameHeader *out_header)
{
    FrameHeader header;
    memcpy(&header, bytes, sizeof header);
    if (header.len > len_max) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "it has sent a frame of %u bytes, and the limit is %zu", header.len,
                       len_max);
    }
    *out_header = header;
    return ST_OK;
}

/* ---- terms and the hello ---- */

void terms_init(Terms *terms, const PeerTerm *given, unsigned count)
{
    ASSERT(count <= PEER_TERMS_MAX);
    terms->count = count + 1;
    terms->at[0] = (PeerTerm){"protocol between nodes", PEER_PROTOCOL, PEER_PROTOCOL_OLDEST, PEER_PROTOCOL};
    for (unsigned i = 0; i < count; i++) {
        terms->at[i + 1] = given[i];
    }
}

static bool can_read(const PeerTerm *reader, const PeerTerm *writer)
{
    return reader->oldest <= writer->used && writer->used <= reader->newest;
}

Status terms_agree(const Terms *own, const Terms *other, Error *err)
{
    for (const PeerTerm *a = own->at; a < own->at + own->count; a++) {
        for (const PeerTerm *b = other->at; b < other->at + other->count; b++) {
            if (strcmp(a->name, b->name) == 0 && (!can_read(a, b) || !can_read(b, a))) {
                const Status st = err_set(err, ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION,
                                          "the nodes disagree on the version of the %s", a->name);
                err_detail(err, "The connecting node uses %u and reads %u to %u; the other uses %u and reads %u to %u.",
                           b->used, b->oldest, b->newest, a->used, a->oldest, a->newest);
                return st;
            }
        }
    }
    return ST_OK;
}

void hello_write(const char *service, const char *address, const Terms *terms, Route route, StrBuf *out)
{
    wire_put_u32(out, HELLO_MAGIC);
    wire_put_text(out, str_from(service));
    wire_put_text(out, str_from(address));
    wire_put_u32(out, terms->count);
    for (const PeerTerm *term = terms->at; term < terms->at + terms->count; term++) {
        wire_put_text(out, str_from(term->name));
        wire_put_u32(out, term->used);
        wire_put_u32(out, term->oldest);
        wire_put_u32(out, term->newest);
    }
    if (route.tenant != 0) {
        wire_put_u32(out, route.tenant);
        wire_put_u64(out, route.from);
        wire_put_u64(out, route.to);
    }
}

Status hello_read(Str payload, Error *err, Hello *out_hello)
{
    WireReader r = {.rest = payload};
    Hello hello = {0};
    const uint32_t magic = wire_u32(&r);
    wire_name(&r, hello.service, sizeof hello.service);
    wire_name(&r, hello.address, sizeof hello.address);
    hello.terms.count = wire_u32(&r);
    r.failed |= magic != HELLO_MAGIC || hello.terms.count > ARRAY_LEN(hello.terms.at);
    for (unsigned i = 0; !r.failed && i < hello.terms.count; i++) {
        PeerTerm *term = &hello.terms.at[i];
        wire_name(&r, term->name, sizeof term->name);
        term->used = wire_u32(&r);
        term->oldest = wire_u32(&r);
        term->newest = wire_u32(&r);
    }
    hello.route.tenant = r.rest.len > 0 ? wire_u32(&r) : 0;
    if (hello.route.tenant != 0) {
        hello.route.from = wire_u64(&r);
        hello.route.to = wire_u64(&r);
        r.failed |= hello.route.from == UINT64_MAX || (hello.route.from == 0 && hello.service[0] == '\0');
    }
    if (r.failed || (hello.address[0] != '\0' && peer_address_check(hello.address, NULL) != ST_OK)) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "its first frame is not that of a RustDB node");
    }
    *out_hello = hello;
    return ST_OK;
}

/* ---- failures ---- */

/* A status travels by name, because its number differs between versions and its SQLSTATE is not unique. */
void failure_write(const Error *failure, bool is_removal, StrBuf *out)
{
    const char *const texts[] = {status_name(failure->status), failure->message, failure->detail, failure->hint};
    wire_put_u32(out, is_removal ? FAILURE_IS_REMOVAL : 0);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        wire_put_text(out, str_from(texts[i] != NULL ? texts[i] : ""));
    }
}

/* Success, and the outcomes that steer a caller's loop, never come from outside. */
static Status status_named(const char *name)
{
    for (int st = ST_WARNING; st < STATUS_COUNT; st++) {
        if (strcmp(status_name((Status)st), name) == 0) {
            return (Status)st;
        }
    }
    return ST_INTERNAL;
}

static Str read_sentence(WireReader *r)
{
    const Str text = wire_text(r);
    r->failed |= !utf8_valid(text.p, text.len, NULL);
    return text;
}

Status failure_read(Str payload, Error *err, bool *out_is_removal)
{
    WireReader r = {.rest = payload};
    char name[STATUS_NAME_BYTES];
    const uint32_t flags = wire_u32(&r);
    wire_name(&r, name, sizeof name);
    const Str message = read_sentence(&r);
    const Str detail = read_sentence(&r);
    const Str hint = read_sentence(&r);
    if (r.failed) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "another node has sent a malformed error");
    }
    const Status st = err_set(err, status_named(name), "%.*s", (int)message.len, message.p);
    if (detail.len > 0) {
        err_detail(err, "%.*s", (int)detail.len, detail.p);
    }
    if (hint.len > 0) {
        err_hint(err, "%.*s", (int)hint.len, hint.p);
    }
    *out_is_removal = (flags & FAILURE_IS_REMOVAL) != 0;
    return st;
}
