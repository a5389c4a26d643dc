/*
 * os/net/silence.h: tells a TCP connection that loses its packets from one whose reader is slow. TCP_USER_TIMEOUT ends
 * both. Any thread may call, while another uses the socket.
 */
#ifndef RDB_OS_SILENCE_H
#define RDB_OS_SILENCE_H

#include <stdint.h>

/*
 * Returns the time since the other machine was last heard, if it has yet to acknowledge data or several probes.
 * Otherwise returns 0.
 */
int64_t net_silent_us(int fd);
/*
 * Wakes all who wait for the socket. Writes fail, reads end after what has arrived, and the close drops what is unsent.
 */
void net_abort(int fd);

#endif
