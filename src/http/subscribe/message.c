/*
 * http/subscribe/message.c: see message.h. wslay reads the client's frames. The server's are written in place, since
 * wslay would copy each message twice.
 */
#include "http/subscribe/message.h"

#include <wslay/wslay.h>

#include "base/minmax.h"
#include "http/http_int.h"

enum {
    MESSAGE_BYTES_MAX = 8 * 1024,
    READER_BYTES = 10 * 1024 + 2 * MESSAGE_BYTES_MAX, /* that wslay allocates: its state, a message and a copy */
    CONTROL_BYTES_MAX = 125,
    FINAL_FRAME = 0x80,
};

/* ---- writing ---- */

static void put_frame_head(unsigned first_byte, size_t bytes, StrBuf *out)
{
    uint8_t head[10] = {(uint8_t)first_byte};
    const size_t length_bytes = bytes < 126 ? 0 : bytes <= UINT16_MAX ? 2 : 8;
    head[1] = length_bytes == 0 ? (uint8_t)bytes : length_bytes == 2 ? 126 : 127;
    for (size_t i = 0; i < length_bytes; i++) {
        head[1 + length_bytes - i] = (uint8_t)(bytes >> (8 * i));
    }
    strbuf_append(out, head, 2 + length_bytes);
}

void message_put_text(Str part, bool is_first, bool is_last, StrBuf *out)
{
    const unsigned opcode = is_first ? WSLAY_TEXT_FRAME : WSLAY_CONTINUATION_FRAME;
    put_frame_head(is_last ? opcode | FINAL_FRAME : opcode, part.len, out);
    strbuf_append(out, part.p, part.len);
}

void message_put_close(unsigned code, Str reason, StrBuf *out)
{
    const uint8_t code_bytes[] = {(uint8_t)(code >> 8), (uint8_t)code};
    const size_t clipped = utf8_clip(reason.p, reason.len, CONTROL_BYTES_MAX - sizeof code_bytes);
    const size_t reason_bytes = utf8_valid(reason.p, clipped, NULL) ? clipped : 0;
    put_frame_head(FINAL_FRAME | WSLAY_CONNECTION_CLOSE, sizeof code_bytes + reason_bytes, out);
    strbuf_append(out, code_bytes, sizeof code_bytes);
    strbuf_append(out, reason.p, reason_bytes);
}

/* ---- reading ---- */

static ssize_t give_input(wslay_event_context_ptr frames, uint8_t *buffer, size_t room, int flags, void *arg)
{
    MessageReader *r = arg;
    const size_t n = MIN(r->input.len, room);
    (void)flags;
    if (n == 0) {
        wslay_event_set_error(frames, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    memcpy(buffer, r->input.p, n);
    r->input = (Str){r->input.p + n, r->input.len - n};
    return (ssize_t)n;
}

static ssize_t take_reply(wslay_event_context_ptr frames, const uint8_t *data, size_t len, int flags, void *arg)
{
    const MessageReader *r = arg;
    (void)frames;
    (void)flags;
    strbuf_append(http_out(r->x), data, len);
    return (ssize_t)len;
}

static void on_message(wslay_event_context_ptr frames, const struct wslay_event_on_msg_recv_arg *message, void *arg)
{
    MessageReader *r = arg;
    (void)frames;
    if (r->has_message || wslay_is_ctrl_frame(message->opcode)) {
        return;
    }
    r->has_message = true;
    if (message->opcode == WSLAY_TEXT_FRAME && message->msg_length > 0) {
        const char *copy = arena_strndup(http_ctx(r->x)->arena, (const char *)message->msg, message->msg_length);
        r->first = (Str){copy, copy != NULL ? message->msg_length : 0};
    }
}

Status message_accept(MessageReader *r, HttpExchange *x)
{
    static const struct wslay_event_callbacks callbacks = {
        .recv_callback = give_input, .send_callback = take_reply, .on_msg_recv_callback = on_message};
    Ctx *cx = http_ctx(x);
    Str accepted = {0};
    wslay_event_context_ptr frames = NULL;
    TRY(websocket_accept_key(x, &accepted));
    if (!budget_charge(cx->budget, READER_BYTES)) {
        return ctx_nomem(cx, READER_BYTES);
    }
    if (wslay_event_context_server_init(&frames, &callbacks, r) != 0) {
        budget_release(cx->budget, READER_BYTES);
        return ctx_nomem(cx, READER_BYTES);
    }
    wslay_event_config_set_max_recv_msg_length(frames, MESSAGE_BYTES_MAX);
    *r = (MessageReader){.x = x, .frames = frames};
    http_set_status(x, 101);
    http_add_header(x, "upgrade", STR_LIT("websocket"));
    http_add_header(x, "sec-websocket-accept", accepted);
    return ST_OK;
}

void message_reader_done(MessageReader *r)
{
    if (r->frames != NULL) {
        wslay_event_context_free(r->frames);
        budget_release(http_ctx(r->x)->budget, READER_BYTES);
        r->frames = NULL;
    }
}

Status message_listen(MessageReader *r)
{
    ASSERT(r->frames != NULL);
    if (http_out_is_full(r->x)) { /* a client that sends pings and reads no pongs is not read either */
        return ST_OK;
    }
    TRY(http_body_poll(r->x, &r->input));
    if (r->input.len == 0) {
        return ST_OK;
    }
    const bool is_sound = wslay_event_recv(r->frames) == 0 && wslay_event_send(r->frames) == 0;
    if (!is_sound) {
        http_abort(r->x);
    }
    return is_sound && wslay_event_get_read_enabled(r->frames) ? ST_OK : ST_END;
}
