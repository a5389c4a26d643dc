/*
 * os/net/notify.c: see notify.h.
 */
#include "os/net/notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { SEND_TIMEOUT_S = 10 };

Status net_notify_manager(const char *state, Error *err)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (path == NULL || path[0] == '\0') {
        return ST_OK;
    }
    const size_t len = strlen(path);
    if ((path[0] != '/' && path[0] != '@') || len >= sizeof address.sun_path) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "NOTIFY_SOCKET is not the address of a Unix socket: \"%s\"",
                       path);
    }
    memcpy(address.sun_path, path, len);
    address.sun_path[0] = path[0] == '@' ? '\0' : '/'; /* '@' stands for the abstract namespace */
    const struct timeval timeout = {.tv_sec = SEND_TIMEOUT_S};
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool sent = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
                      sendto(fd, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)&address,
                             (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) >= 0;
    const Status st =
        sent ? ST_OK : err_set(err, ST_SYSTEM_ERROR, "could not send to \"%s\": %s", path, strerror(errno));
    if (fd >= 0) {
        (void)close(fd);
    }
    return st;
}
