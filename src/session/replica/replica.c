/*
 * session/replica/replica.c: the role of an engine in its cluster.
 */
#include "session/replica/replica.h"

#include "session/engine/engine_int.h"

bool engine_is_replica(const Engine *e)
{
    return e->replica != NULL;
}

bool engine_is_follower(const Engine *e)
{
    return engine_follows(e);
}

const EngineCluster *engine_cluster(const Engine *e)
{
    return e->cluster;
}

TxnSystem *engine_txns(Engine *e)
{
    return e->txns;
}
