/*
 * tests/fuzz/net_fuzz_login.c: any bytes as a token, as a list of networks and as host rules.
 *
 * A token is accepted only as it was signed, and a parsed list of networks agrees with its text.
 */
#include <stdio.h>
#include <stdlib.h>

#include "auth/hba.h"
#include "net/token_verify.h"
#include "os/net/cidr.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "%s\n", what);
        abort();
    }
}

/* Chance would not get past the base64, so the input also overwrites a good token from the place that it names. */
static void try_token(Str input, Budget *budget)
{
    static const TokenKey key = {.id = 1, .secret = {2}};
    TokenClaims claims = {.id = {3}, .issued_s = 1700000000, .expires_s = 1700003600};
    char changed[TOKEN_TEXT_BYTES_MAX];
    StrBuf good;
    strbuf_init(&good, budget);
    check(token_sign(&key, &claims, "\"ann\"", &good, NULL) == ST_OK, "no token was signed");
    memcpy(changed, good.p, good.len);
    for (size_t i = 1, at = (uint8_t)input.p[0]; i < input.len && at < good.len; i++, at++) {
        changed[at] = input.p[i];
    }
    const Str texts[] = {input, {changed, good.len}};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        check(token_verify(texts[i], &key, &claims) == str_eq(texts[i], strbuf_str(&good)), "wrong verdict on a token");
    }
    check(!text_has_token((Str){changed, hide_tokens(changed, good.len)}), "a token was not hidden");
    strbuf_done(&good);
}

static void try_networks(Str input, Budget *budget)
{
    const NetAddr addresses[] = {{.family = NET_IPV4, .bytes = {10, 1, 1, 1}},
                                 {.family = NET_IPV6, .bytes = {[15] = 1}}};
    CidrSet set = {.budget = budget};
    check(cidr_set_parse(&set, input), "no memory");
    for (size_t i = 0; i < ARRAY_LEN(addresses); i++) {
        check(cidr_set_has(&set, &addresses[i]) == cidr_list_has(input, &addresses[i]), "set and list differ");
    }
    VEC_DONE(&set);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const Str input = {(const char *)data, size};
    Budget budget;
    HbaRules *rules = NULL;
    if (size == 0) {
        return 0;
    }
    budget_init(&budget, "fuzz", NULL, 0, 0);
    try_token(input, &budget);
    try_networks(input, &budget);
    check(hba_parse(input, "rules", &budget, NULL, &rules) == ST_OK, "no memory");
    hba_free(rules);
    budget_done(&budget);
    return 0;
}
