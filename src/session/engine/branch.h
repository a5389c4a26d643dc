/*
 * session/engine/branch.h: a *branch* is a server on an overlay (os/overlay.h) of another directory, its *base*.
 *
 * vfs_root of a branch names the base, so nothing may be written by that path. cli/serve_branch.c has its settings.
 */
#ifndef RDB_SESSION_ENGINE_BRANCH_H
#define RDB_SESSION_ENGINE_BRANCH_H

#include "session/engine/engine.h"

bool engine_is_branch(const Engine *e);

#endif
