/*
 * replication/scheduled.h: the backups that a server takes by itself.
 *
 * Only a server that leads the home group does. What is due follows from the newest backup in backup_directory, so a restart or
 * a new leader makes up for a time that was missed, and repeats none.
 */
#ifndef RDB_REPLICATION_SCHEDULED_H
#define RDB_REPLICATION_SCHEDULED_H

#include "session/engine/part.h"

extern const EnginePart SCHEDULED_BACKUPS_PART;

#endif
