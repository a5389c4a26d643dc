/*
 * os/net/owner.c: see owner.h, sock_diag(7) and proc(5).
 *
 * The other end of a loopback connection is a socket of this machine with the two addresses exchanged. The kernel finds
 * it by hashing, and needs no privilege for that.
 */
#include "os/net/owner.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { LINE_BYTES = 256, ANSWER_BYTES = 1024, ENDPOINT_BYTES = sizeof "00000000000000000000000000000000:0000" };

/* Asks the kernel for the socket that is connected from `from` to `to`. */
static bool ask_kernel(const NetAddr *from, const NetAddr *to, NetOwner *out_owner)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {.head = {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
                 .body = {.sdiag_family = from->family == NET_IPV4 ? AF_INET : AF_INET6,
                          .sdiag_protocol = IPPROTO_TCP,
                          .id = {.idiag_sport = htons(from->port),
                                 .idiag_dport = htons(to->port),
                                 .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
        char attributes[ANSWER_BYTES];
    } answer;
    memcpy(request.body.id.idiag_src, from->bytes, sizeof from->bytes);
    memcpy(request.body.id.idiag_dst, to->bytes, sizeof to->bytes);
    const int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (fd < 0) {
        return false;
    }
    /* The kernel has answered when `send` returns. */
    const bool is_answered = send(fd, &request, sizeof request, 0) == sizeof request &&
                             recv(fd, &answer, sizeof answer, 0) >= (ssize_t)NLMSG_LENGTH(sizeof answer.body);
    close(fd);
    /* Without such a connection, the kernel answers with the listener on that port, which has no remote port. */
    if (!is_answered || answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY ||
        answer.body.id.idiag_dport != request.body.id.idiag_dport) {
        return false;
    }
    *out_owner = (NetOwner){.uid = answer.body.idiag_uid, .inode = answer.body.idiag_inode};
    return true;
}

/* Writes an address as /proc/net/tcp does, or as /proc/net/tcp6 does for `is_wide`. */
static void format_endpoint(const NetAddr *a, bool is_wide, char out[ENDPOINT_BYTES])
{
    uint32_t words[4];
    memcpy(words, a->bytes, sizeof words);
    if (!is_wide) {
        (void)snprintf(out, ENDPOINT_BYTES, "%08X:%04X", words[0], a->port);
    } else if (a->family == NET_IPV4) {
        (void)snprintf(out, ENDPOINT_BYTES, "%016X%08X%08X:%04X", 0, htonl(0xffff), words[0], a->port);
    } else {
        (void)snprintf(out, ENDPOINT_BYTES, "%08X%08X%08X%08X:%04X", words[0], words[1], words[2], words[3], a->port);
    }
}

static bool read_table(bool is_wide, const NetAddr *from, const NetAddr *to, NetOwner *out_owner)
{
    char line[LINE_BYTES], wanted[2][ENDPOINT_BYTES], here[LINE_BYTES], there[LINE_BYTES];
    bool is_found = false;
    FILE *table = fopen(is_wide ? "/proc/net/tcp6" : "/proc/net/tcp", "re");
    if (table == NULL) {
        return false;
    }
    format_endpoint(from, is_wide, wanted[0]);
    format_endpoint(to, is_wide, wanted[1]);
    while (!is_found && fgets(line, sizeof line, table) != NULL) {
        is_found = sscanf(line, "%*s %255s %255s %*s %*s %*s %*s %" SCNu32 " %*s %" SCNu64, here, there,
                          &out_owner->uid, &out_owner->inode) == 4 &&
                   strcmp(here, wanted[0]) == 0 && strcmp(there, wanted[1]) == 0;
    }
    (void)fclose(table);
    return is_found;
}

/* Emulators such as qemu-user lack sock_diag, which shows in its not finding our own end either. */
static bool find_other_end(const NetAddr *own, const NetAddr *peer, NetOwner *out_owner)
{
    if (ask_kernel(peer, own, out_owner)) {
        return true;
    }
    return !ask_kernel(own, peer, out_owner) && ((own->family == NET_IPV4 && read_table(false, peer, own, out_owner)) ||
                                                 read_table(true, peer, own, out_owner));
}

bool net_tcp_peer_owner(int fd, NetOwner *out_owner)
{
    NetAddr own, peer;
    NetOwner owner;
    if (!net_remote_addr(fd, &peer) || !net_addr_is_loopback(&peer) || !net_local_addr(fd, &own)) {
        return false;
    }
    /* After a reset, another user's connection may have the same addresses. So ours must still exist afterwards. */
    if (!find_other_end(&own, &peer, &owner) || owner.inode == 0 || !net_remote_addr(fd, &peer)) {
        return false;
    }
    *out_owner = owner;
    return true;
}

bool net_peer_is_own_user(int fd)
{
    NetOwner owner = {0};
    uint32_t pid = 0;
    const bool is_known = net_local_addr(fd, &(NetAddr){0}) ? net_tcp_peer_owner(fd, &owner)
                                                            : net_peer_credentials(fd, NULL, &owner.uid, &pid) == ST_OK;
    return is_known && (owner.uid == net_own_uid() || owner.uid == 0);
}
