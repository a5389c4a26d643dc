/*
 * http/cluster/frames.c: the frames of a relayed exchange (cluster.h).
 */
#include "http/cluster/cluster.h"

#include "base/minmax.h"

enum { FRAME_HEAD_BYTES = 5, PAYLOAD_BYTES_MAX = PIECE_BYTES };

STATIC_ASSERT(2 * (int)HEAD_BYTES_MAX <= (int)PAYLOAD_BYTES_MAX, "a head is one frame");

void frames_put(OutQueue *q, FrameType type, Str payload)
{
    do {
        const size_t n = MIN(payload.len, PAYLOAD_BYTES_MAX);
        uint8_t head[FRAME_HEAD_BYTES] = {(uint8_t)type};
        store_be32(head + 1, (uint32_t)n);
        outq_append(q, head, sizeof head);
        outq_append(q, payload.p, n);
        payload = (Str){payload.p + n, payload.len - n};
    } while (payload.len > 0);
}

void frames_give(FrameInput *in, Str bytes)
{
    if (in->at > 0) {
        in->bytes.len -= in->at;
        memmove(in->bytes.p, in->bytes.p + in->at, in->bytes.len);
        in->at = 0;
    }
    strbuf_append(&in->bytes, bytes.p, bytes.len);
}

Status frames_next(FrameInput *in, FrameType *out_type, Str *out_payload)
{
    const char *frame = in->bytes.p + in->at;
    const size_t left = in->bytes.len - in->at;
    if (in->bytes.failed) {
        return ST_OUT_OF_MEMORY;
    }
    if (left < FRAME_HEAD_BYTES) {
        return ST_WOULD_BLOCK;
    }
    const size_t n = load_be32(frame + 1);
    if (n > PAYLOAD_BYTES_MAX) {
        return ST_PROTOCOL_VIOLATION;
    }
    if (left - FRAME_HEAD_BYTES < n) {
        return ST_WOULD_BLOCK;
    }
    in->at += FRAME_HEAD_BYTES + n;
    *out_type = (FrameType)frame[0];
    *out_payload = (Str){frame + FRAME_HEAD_BYTES, n};
    return ST_OK;
}

bool frames_are_fields(Str bytes, size_t fields_max)
{
    size_t texts = 0;
    for (size_t i = 0; i < bytes.len; i++) {
        texts += bytes.p[i] == '\0';
    }
    return (bytes.len == 0 || bytes.p[bytes.len - 1] == '\0') && texts % 2 == 0 && texts / 2 <= fields_max;
}
