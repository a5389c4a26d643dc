/*
 * cluster/join/token.c: the text of a token, and lists of contacts.
 */
#include <stdio.h>

#include "auth/base64.h"
#include "base/try.h"
#include "cluster/join/join_int.h"
#include "os/thread.h"

static const char TOKEN_PREFIX[] = "rdbjoin1.";
enum { CHECK_BYTES = 4, TOKEN_BYTES_MAX = 128 + PEER_CONTACTS_MAX * (12 + PEER_ADDRESS_BYTES) };

/* ---- contacts ---- */

void contacts_of(Peers *peers, Contacts *out_contacts)
{
    memset(out_contacts, 0, sizeof *out_contacts);
    out_contacts->at[0].node = peers_self(peers);
    (void)snprintf(out_contacts->at[0].address, PEER_ADDRESS_BYTES, "%s", peers_address(peers));
    out_contacts->count = 1 + peers_list(peers, out_contacts->at + 1, PEER_CONTACTS_MAX - 1);
}

void contacts_add(Contacts *contacts, const PeerContact *contact)
{
    for (unsigned i = 0; i < contacts->count; i++) {
        if (strcmp(contacts->at[i].address, contact->address) == 0) {
            return;
        }
    }
    if (contacts->count < PEER_CONTACTS_MAX) {
        contacts->at[contacts->count++] = *contact;
    }
}

void contacts_write(const Contacts *contacts, StrBuf *out)
{
    wire_put_u32(out, contacts->count);
    for (unsigned i = 0; i < contacts->count; i++) {
        wire_put_u64(out, contacts->at[i].node);
        wire_put_text(out, str_from(contacts->at[i].address));
    }
}

void contacts_read(WireReader *r, Contacts *out_contacts)
{
    const uint32_t count = wire_u32(r);
    memset(out_contacts, 0, sizeof *out_contacts);
    r->failed |= count == 0 || count > PEER_CONTACTS_MAX;
    while (!r->failed && out_contacts->count < count) {
        PeerContact *contact = &out_contacts->at[out_contacts->count++];
        contact->node = wire_u64(r);
        wire_name(r, contact->address, sizeof contact->address);
        r->failed |=
            contact->node == 0 || contact->node == UINT64_MAX || peer_address_check(contact->address, NULL) != ST_OK;
    }
}

/* ---- tokens ---- */

static bool append_text(const Token *token, StrBuf *text)
{
    StrBuf bytes;
    strbuf_init(&bytes, text->budget);
    strbuf_append(&bytes, token->secret, sizeof token->secret);
    strbuf_append(&bytes, &token->authority, sizeof token->authority);
    contacts_write(&token->contacts, &bytes);
    const PeerDigest check = peer_digest(strbuf_str(&bytes));
    strbuf_append(&bytes, check.bytes, CHECK_BYTES);
    const size_t len = base64_text_bytes(bytes.len);
    strbuf_puts(text, TOKEN_PREFIX);
    const bool is_made = !bytes.failed && strbuf_reserve(text, len);
    if (is_made) {
        base64_encode((const uint8_t *)bytes.p, bytes.len, text->p + text->len);
        text->len += len;
        text->p[text->len] = '\0';
    }
    strbuf_done(&bytes);
    return is_made;
}

Status join_token_make(Peers *peers, Error *err, StrBuf *text, PeerDigest *out_digest)
{
    Token token;
    os_random_bytes(token.secret, sizeof token.secret);
    contacts_of(peers, &token.contacts);
    TRY(peer_public_key(peers_identity(peers)->authority_key, err, &token.authority));
    TRY(append_text(&token, text) ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL));
    *out_digest = peer_digest((Str){(const char *)token.secret, sizeof token.secret});
    return ST_OK;
}

static Status refuse_token(Error *err, const char *why)
{
    const Status st = err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid join token: %s", why);
    err_hint(err, "The token is the whole result of rustdb_add_node, which begins with \"%s\".", TOKEN_PREFIX);
    return st;
}

Status token_parse(Str text, Error *err, Token *out_token)
{
    const size_t prefix_len = strlen(TOKEN_PREFIX);
    uint8_t bytes[TOKEN_BYTES_MAX];
    size_t len = 0;
    text = str_trim(text);
    if (text.len < prefix_len || memcmp(text.p, TOKEN_PREFIX, prefix_len) != 0) {
        return refuse_token(err, text.len == 0 ? "it is empty" : "it is some other text");
    }
    const Str encoded = {text.p + prefix_len, text.len - prefix_len};
    WireReader r = {.failed = !base64_decode(encoded, true, bytes, sizeof bytes, &len) || len < CHECK_BYTES};
    if (!r.failed) {
        r.rest = (Str){(const char *)bytes, len - CHECK_BYTES};
        const PeerDigest check = peer_digest(r.rest);
        r.failed = memcmp(check.bytes, bytes + r.rest.len, CHECK_BYTES) != 0;
    }
    wire_bytes(&r, out_token->secret, sizeof out_token->secret);
    wire_bytes(&r, &out_token->authority, sizeof out_token->authority);
    contacts_read(&r, &out_token->contacts);
    return r.failed ? refuse_token(err, "it has been cut short or changed") : ST_OK;
}

Status join_token_check(Str text, Error *err)
{
    Token token;
    return token_parse(text, err, &token);
}
