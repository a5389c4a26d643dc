/*
 * net/login.h: decides which clients may log in. Every protocol asks here, so host rules, proof and limits exist once.
 */
#ifndef RDB_NET_LOGIN_H
#define RDB_NET_LOGIN_H

#include "auth/password.h"
#include "net/protocol.h"
#include "session/replica/reads.h"

enum {
    LOGIN_NAME_BYTES = 64,         /* of a role or database, with the zero byte */
    LOGIN_REFUSAL_US = 250 * 1000, /* a protocol answers a refused login no sooner, whatever the cause */
};

/* What the socket and its TLS say about a client. Plain data, so that a task can have a copy. */
typedef struct Client {
    NetAddr peer;
    bool is_own_user; /* the server's user or root, on a Unix socket or over loopback */
    bool encrypted;
    bool has_authorities; /* the server can check certificates */
    NetTls tls;           /* zero unless encrypted */
    /* Of the client's certificate; empty if there is none, or if no role could have such a name. */
    char common_name[LOGIN_NAME_BYTES], distinguished_name[LOGIN_NAME_BYTES];
} Client;
/* Fills in the address and TLS details of the connection's client; for a relayed connection, those of the original
 * client. */
void connection_client(Connection *c, Client *out_client);

typedef enum CredentialKind { CREDENTIAL_NONE, CREDENTIAL_PASSWORD, CREDENTIAL_TOKEN } CredentialKind;

/* As the client sent them: any bytes. */
typedef struct Credentials {
    CredentialKind kind;
    Str user; /* may be empty with a token */
    Str database;
    Str secret; /* the clear password, which may be empty, or the token */
} Credentials;

typedef struct LoginRequest {
    ClientProtocol protocol;
    ReplicationMode replication; /* only for login_begin */
    const Client *client;
    Credentials credentials;
    bool may_trust; /* false if a web page or a proxy may have sent the request: `trust` then asks for a password */
} LoginRequest;

/* Who has come in. Unused bytes are zero. */
typedef struct Principal {
    char user[LOGIN_NAME_BYTES], database[LOGIN_NAME_BYTES];
    uint64_t password_stamp; /* of the password that the role had then */
    uint32_t role;           /* its OID */
    bool superuser;
    SessionOrigin origin;
} Principal;

/* Performs a whole login with a password or token that arrives in clear text. `c` is the caller's connection or task.
 * Fails with class 28 for a refusal, 08004 for a banned client, 3D000 for an unknown database, and 57P03 while the
 * server stops. It logs, audits and counts a refusal. A repeated login is answered from a cache. */
STATUS login_check(Connection *c, const LoginRequest *request, Error *err, Principal *out_principal);
/* Rechecks a principal that has waited since its login, before it gets a session. Fails with 28000 if it used a token
 * that has since expired or been revoked. */
STATUS login_confirm(Connection *c, const Principal *principal, Error *err);

/* Calls engine_login_routing for this user, database and key, in a context of the connection. */
STATUS login_routing(Connection *c, Str user, Str database, Str key, Error *err, LoginRouting *out_routing);

/* ---- tokens ---- */

typedef enum TokenLife { TOKEN_EXPIRES, TOKEN_IS_RENEWED } TokenLife; /* the latter by login_renew_token */
/* Appends a new token that lives for token_lifetime. It is durable on return. The time is in seconds since 1970. */
STATUS login_create_token(Connection *c, const Client *client, const Principal *principal, TokenLife life, StrBuf *out,
                          Error *err, int64_t *out_expires_s);
/* Returns whether the principal has logged in with a token that was created with TOKEN_IS_RENEWED. */
bool login_is_renewable(const Principal *principal);
/* Extends the principal's renewable token to token_lifetime from now, once half of that has passed. It does nothing for
 * other principals. After a failure, as on a full disk, the token is as valid as it was, and the next call tries
 * again. */
void login_renew_token(Connection *c, const Principal *principal);
/* Revokes the token by which the principal has come in. That is durable on return. */
STATUS login_revoke_token(Connection *c, const Client *client, const Principal *principal, Error *err);

/* ---- a login in steps, for a protocol that asks its client for the proof ---- */

/*
 *     login_begin -> the proof that `proof` names -> login_proved -> login_finish -> login_report
 *
 * After a failure of any step comes login_report alone.
 */

typedef enum LoginProof {
    PROOF_NONE,
    PROOF_SCRAM, /* the protocol's own exchange, with login_scram_verifier */
    PROOF_CLEAR, /* login_prove_clear */
} LoginProof;

typedef struct LoginAttempt {
    const Client *client; /* must outlive the attempt */
    Principal who;
    LoginProof proof;
    /* The rest is private. */
    EngineLogin found;
    HbaLine rule;     /* its method, and what the certificate must say */
    int64_t until_us; /* so long the outcome may be remembered */
    bool is_guess;    /* a refusal counts towards a ban */
    bool is_stranger; /* the server's own user would have needed no password */
} LoginAttempt;

/* Starts a login: checks bans, host rules and the presence of a required certificate, and sets out_attempt->proof to
 * the authentication that must follow. Of the credentials it reads user and database, and a token if the kind says
 * so. */
STATUS login_begin(Connection *c, const LoginRequest *request, Error *err, LoginAttempt *out_attempt);
/* Copies the role's SCRAM verifier, which the caller must wipe after use. Returns false if there is none; the exchange
 * must then run to its end and fail. */
MUST_CHECK bool login_scram_verifier(Connection *c, const LoginAttempt *attempt, ScramVerifier *out_verifier);
/* Verifies a clear-text password or token, for an attempt whose proof is PROOF_CLEAR. */
STATUS login_prove_clear(Connection *c, LoginAttempt *attempt, Str secret, Error *err);
/*
 * Returns the status of the proof, or a refusal if the client has been banned meanwhile. So password guesses that run
 * in parallel learn nothing once the ban has begun.
 */
STATUS login_proved(Connection *c, const LoginAttempt *attempt, Status proof, Error *err);
/* Accepts, in place of a proof, that the session has logged in at another server as `origin` says. Fails with 28000 if
 * this server's rule asks for a secret and the client has shown none, or if its token has ended. */
STATUS login_proved_earlier(Connection *c, LoginAttempt *attempt, const SessionOrigin *origin, Error *err);
/* Makes the checks that follow authentication: the name in the certificate matches, the server accepts logins, the role
 * exists and may log in, and the database exists and allows connections. */
STATUS login_finish(Connection *c, const LoginAttempt *attempt, Error *err);
/* Logs, audits and counts the outcome; `refusal` is NULL after a success. Wipes the attempt's password record. */
void login_report(Connection *c, LoginAttempt *attempt, const Error *refusal);
/* Logs an error that ends a connection after its login_report, such as a lack of places. */
void login_log_refusal(Connection *c, const LoginAttempt *attempt, const Error *refusal);

#endif
