/*
 * audit/health.h: whether the audit log can be written. A server that cannot write it refuses logins.
 */
#ifndef RDB_AUDIT_HEALTH_H
#define RDB_AUDIT_HEALTH_H

#include "audit/audit.h"

/*
 * Returns how many writes and syncs have failed since the log was opened. Any thread may call it, and it does not wait.
 */
uint64_t audit_failures(const AuditLog *log);

#endif
