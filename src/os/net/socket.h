/*
 * os/net/socket.h: sockets, epoll and wake-ups: the only place with socket system calls.
 *
 * Everything is non-blocking and close-on-exec; the exceptions say so. Calls that would block answer ST_WOULD_BLOCK, a
 * peer that has gone ST_END; neither records an error. Nothing here runs under the deterministic scheduler: it tests
 * the engine, not the network.
 *
 * Unix sockets: as PostgreSQL, the socket <dir>/.s.PGSQL.<port> is guarded by a lock file beside it, <socket>.lock. Who
 * holds a lock on it (flock) owns the name, so a socket file left by a dead server is recognised and replaced, without
 * a race and without trusting process ids. PostgreSQL takes no such lock, so a name is also in use if the socket answers,
 * or if the lock file is another program's and names a live process.
 */
#ifndef RDB_OS_SOCKET_H
#define RDB_OS_SOCKET_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/mem.h"
#include "base/status.h"

enum { SOCKET_PATH_BYTES = 108 + 8, SOCKET_ADDR_TEXT_BYTES = 64 };

typedef enum NetFamily { NET_UNIX, NET_IPV4, NET_IPV6 } NetFamily;

/* An address: `bytes` in network order, 4 of them for IPv4, 16 for IPv6, none for a Unix socket. */
typedef struct NetAddr {
    NetFamily family;
    uint16_t port;
    uint8_t bytes[16];
} NetAddr;

/* "127.0.0.1", "::1", "[local]". */
void net_addr_text(const NetAddr *a, char out[SOCKET_ADDR_TEXT_BYTES]);
/* A numeric IPv4 or IPv6 address, nothing resolved; false if it is none. */
MUST_CHECK bool net_addr_parse(const char *text, NetAddr *out_addr);
/* 127.0.0.0/8, ::1, and the former mapped into IPv6. */
bool net_addr_is_loopback(const NetAddr *a);

/*
 * What encrypts a connection. tls/tls.h finds it out; it stands here because pg_stat_ssl, far below, shows it. Texts are cut where they do not
 * fit, as PostgreSQL does.
 */
typedef struct NetTls {
    char version[16]; /* "TLSv1.3" */
    char cipher[64];
    int32_t bits;
    bool has_certificate;                     /* the other side has shown one, and it was found good */
    char subject[64], issuer[64], serial[64]; /* of it; "" = none */
} NetTls;

/* Addresses of this machine with their masks, for the host rules samehost and samenet. Calls fn for each. */
typedef struct NetInterface {
    NetAddr addr;
    NetAddr mask;
} NetInterface;
STATUS net_interfaces(Status (*fn)(void *arg, const NetInterface *i), void *arg, Error *err);

/* ---- listening ---- */

typedef struct NetListener {
    int fd; /* -1 = closed */
    int lock_fd;
    int fd_limit;                 /* connections get descriptors below it (os/process.h) */
    NetAddr addr;                 /* with the port that was given by the system, if 0 was asked for */
    char path[SOCKET_PATH_BYTES]; /* of a Unix socket */
} NetListener;

/* `addr` NULL or "*" for all addresses, or a numeric address. ST_OBJECT_IN_USE when the port is taken. */
STATUS net_listen_tcp(const char *addr, uint16_t port, int backlog, Error *err, NetListener *out_listener);
typedef struct NetSocketAccess {
    uint32_t mode;
    const char *group; /* name or number; "" = the process's */
} NetSocketAccess;
/* Socket in `dir`. ST_OBJECT_IN_USE when a live server holds it. */
STATUS net_listen_unix(const char *dir, uint16_t port, int backlog, const NetSocketAccess *access, Error *err,
                       NetListener *out_listener);
void net_listener_close(NetListener *l); /* removes a Unix socket's files */
/* The system refuses connections from now on, and resets those in the queue. The descriptor stays open. */
void net_listener_shutdown(const NetListener *l);

/*
 * The next connection, with TCP_NODELAY. ST_WOULD_BLOCK: none. ST_TOO_MANY_CONNECTIONS: the process has no descriptor
 * left that a connection may keep; the connection stays in the queue. Connections that died there are passed over.
 */
STATUS net_accept(const NetListener *l, Error *err, int *out_fd, NetAddr *out_peer);

typedef struct NetKeepalive {
    int idle_s; /* 0 = the system's default, each */
    int interval_s;
    int count;
    int user_timeout_ms;
} NetKeepalive;
STATUS net_set_keepalive(int fd, const NetKeepalive *k, Error *err);

/* The address of this end of a TCP connection. False for any other descriptor. */
MUST_CHECK bool net_local_addr(int fd, NetAddr *out_addr);

/* User and process at the other end of a Unix socket. */
STATUS net_peer_credentials(int fd, Error *err, uint32_t *out_uid, uint32_t *out_pid);
uint32_t net_own_uid(void);

/* ---- connecting, for the shell: these block, up to the timeout; the descriptor then is non-blocking ---- */

STATUS net_connect_tcp(const char *host, uint16_t port, int timeout_ms, Error *err, int *out_fd);
STATUS net_connect_unix(const char *dir, uint16_t port, Error *err, int *out_fd);

/* ---- bytes ---- */

STATUS net_read(int fd, void *p, size_t bytes, Error *err, size_t *out_bytes);
/* Like net_read, but the bytes stay in the socket. */
STATUS net_peek(int fd, void *p, size_t bytes, Error *err, size_t *out_bytes);
STATUS net_write(int fd, const void *p, size_t bytes, Error *err, size_t *out_bytes);
STATUS net_writev(int fd, const struct iovec *iov, unsigned n, Error *err, size_t *out_bytes);
/* Waits for one socket; for clients. ST_WOULD_BLOCK: timed out. Negative timeout: for ever. */
STATUS net_wait(int fd, bool writing, int timeout_ms, Error *err);
void net_shutdown_write(int fd);
/* While it is on, closing a TCP socket resets the connection and drops unsent bytes, also when the process dies. */
void net_reset_on_close(int fd, bool on);
void net_close(int fd);

/* ---- events ---- */

enum { NET_READ = 1u << 0, NET_WRITE = 1u << 1, NET_HANGUP = 1u << 2 };

typedef struct NetEvent {
    uint64_t key; /* as given */
    uint32_t ready;
} NetEvent;

/*
 * An epoll with a wake-up. Connections are edge-triggered and one-shot: after an event a descriptor is silent until it
 * is armed again, so of the workers that wait on one poller exactly one gets it, and arming reports what is ready
 * already. Listeners are level-triggered and wake one waiter. Key NET_WAKE_KEY is the wake-up's. Any thread may call.
 */
#define NET_WAKE_KEY UINT64_MAX
typedef struct NetPoller {
    int epoll_fd;
    int wake_fd;
} NetPoller;

STATUS net_poller_init(NetPoller *p, Error *err);
void net_poller_done(NetPoller *p);
STATUS net_poller_add_listener(NetPoller *p, int fd, uint64_t key, Error *err);
STATUS net_poller_add(NetPoller *p, int fd, uint64_t key, uint32_t interest, Error *err);
STATUS net_poller_arm(NetPoller *p, int fd, uint64_t key, uint32_t interest, Error *err);
/*
 * For owners who keep their own account of who works on a connection: edge-triggered and not one-shot, so a request costs no call here. What
 * arrived is told once, whoever waits; a closed peer (NET_HANGUP) always. With `writing` also when there is room to write again. `first` for a
 * descriptor that is not watched yet; otherwise changes what is watched for and tells again what holds already.
 */
STATUS net_poller_watch(NetPoller *p, int fd, uint64_t key, bool first, bool writing, Error *err);
void net_poller_remove(NetPoller *p, int fd);
/* Wakes one waiter, now or the next to come; it sees NET_WAKE_KEY. */
void net_poller_wake(NetPoller *p);
/* At most `max` events; negative timeout: for ever. A signal ends the wait with none. */
STATUS net_poller_wait(NetPoller *p, NetEvent *out_events, unsigned max, int timeout_ms, Error *err,
                       unsigned *out_count);

#endif
