/*
 * cluster/node/identity.c: which key seals the node's identity.
 *
 * It is the master key of the keyring, once the directory has a format in which the file may be sealed. A node that has no
 * data yet takes the first master key that it is given, so that its keys are never on the disk in clear. The replica of a further
 * group has no keys in its identity.
 */
#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "cluster/node/node_int.h"

typedef Status KeysAction(IdentityFile *file, const MasterKeys *masters, Error *err);

static Status with_master_keys(ClusterNode *node, KeysAction *action, Error *err)
{
    EngineBasics basics = {0};
    TRY(engine_basics_read(node->vfs, &node->options.engine, &node->budget, err, &basics));
    const Status st = action(&node->identity_file, basics.master_keys, err);
    engine_basics_done(&basics);
    return st;
}

Status node_load_identity(ClusterNode *node, Error *err)
{
    bool is_sealed = false;
    TRY(identity_file_is_sealed(node->vfs, err, &is_sealed));
    TRY(is_sealed ? with_master_keys(node, identity_file_find_seal, err) : ST_OK);
    return identity_file_load(&node->identity_file, err, &node->identity);
}

static Status take_first_key(IdentityFile *file, const MasterKeys *masters, Error *err)
{
    if (masters == NULL) {
        return ST_OK;
    }
    file->seal.recipe = master_recipe_new(masters, 0);
    return master_key_derive(masters, 0, &file->seal.recipe, err, &file->seal.key);
}

Status node_choose_seal(ClusterNode *node, Error *err)
{
    return node_is_further(node) ? ST_OK : with_master_keys(node, take_first_key, err);
}

static Status change_seal(ClusterNode *node, IdentityFile *next, Error *err)
{
    if (node->format.stored >= feature_format(FEATURE_SEALED_IDENTITY)) {
        keyring_master_seal(entry_log_keyring(node->entry_log), &next->seal);
    }
    if (memcmp(&next->seal, &node->identity_file.seal, sizeof next->seal) != 0) {
        TRY(identity_file_save(next, &node->identity, err));
        node->identity_file = *next;
    }
    return ST_OK;
}

void node_tend_seal(ClusterNode *node)
{
    const uint64_t generation = keyring_generation(entry_log_keyring(node->entry_log));
    if (generation == node->sealed_generation || node_is_further(node) || !node->format.is_known ||
        os_monotonic_us() < node->seal_retry_us) {
        return;
    }
    IdentityFile next = {.vfs = node->vfs, .budget = &node->budget};
    Error err;
    err_clear(&err);
    if (change_seal(node, &next, &err) == ST_OK) {
        node->sealed_generation = generation;
    } else {
        log_error(node->log, LOG_ERROR, &err, "sealing file \"" PEER_IDENTITY_FILE "\"; keep the former master key");
        node->seal_retry_us = os_monotonic_us() + NODE_RETRY_US;
    }
    seal_wipe(&next, sizeof next);
}
