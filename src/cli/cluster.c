/*
 * cli/cluster.c: `rustdb cluster force DIR`: the way out for a cluster that has lost its majority for good.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli_int.h"
#include "cli/key_option.h"
#include "cluster/node.h"
#include "peer/identity.h"

static const char *action, *dir, *key_file;
static const Option options[] = {
    {NULL, 0, "force", "makes the node the only member of a new cluster", &action, NULL, true},
    {NULL, 0, "DIR", "data directory of the node; no server may run on it", &dir, NULL, true},
    KEY_FILE_OPTION(key_file),
};
const Command cluster_command = {
    .name = "cluster",
    .summary = "Recovers a cluster from one node, after most of its voters are lost for good.",
    .more = "Commits that never reached this node are lost. The other nodes cannot connect to it afterwards:\n"
            "add them again with empty directories. Start the node with its usual command line.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

bool is_node_directory(const char *data)
{
    char path[PATH_MAX];
    return snprintf(path, sizeof path, "%s/%s", data, PEER_IDENTITY_FILE) < (int)sizeof path && access(path, F_OK) == 0;
}

/* Returns ID if `data` is a folder groups/ID, and then the directory above `groups`. Otherwise it returns 0. */
static uint32_t split_group_directory(const char *data, char out_top[PATH_MAX])
{
    char *last = realpath(data, out_top) != NULL ? strrchr(out_top, '/') : NULL;
    if (last == NULL || last[1] == '\0' || last[1 + strspn(last + 1, "0123456789")] != '\0') {
        return 0;
    }
    const uint32_t group = (uint32_t)strtoul(last + 1, NULL, 10);
    *last = '\0';
    last = strrchr(out_top, '/');
    if (last == NULL || strcmp(last, "/groups") != 0) {
        return 0;
    }
    last[1] = '\0';
    return group;
}

uint32_t group_of_directory(const char *data)
{
    char top[PATH_MAX], path[PATH_MAX];
    const uint32_t group = split_group_directory(data, top);
    const bool has_home =
        group != 0 && snprintf(path, sizeof path, "%scontrol", top) < (int)sizeof path && access(path, F_OK) == 0;
    return has_home ? group : 0;
}

bool is_replica_directory(const char *data)
{
    char top[PATH_MAX];
    return split_group_directory(data, top) != 0 && is_node_directory(top);
}

int cluster_main(int argc, char **argv)
{
    Error err;
    ProgramLog log;
    char key_path[PATH_MAX];
    const OptionsResult r = options_parse(&cluster_command, argc, argv);
    if (r != OPTIONS_OK) {
        return r == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    if (strcmp(action, "force") != 0) {
        (void)fprintf(stderr, "rustdb cluster: unknown action \"%s\"; see rustdb cluster --help\n", action);
        return EXIT_USAGE;
    }
    if (is_replica_directory(dir)) {
        (void)fprintf(stderr, "rustdb cluster: \"%s\" is one group of a node; name the node's data directory\n", dir);
        return EXIT_FAILED;
    }
    err_clear(&err);
    program_log_init(&log, LOG_WARNING);
    /* No old audit records are removed, and no key is made. */
    const char *const settings[] = {
        "audit", "none", "key_rotation_interval", "0", "encryption_key_file", key_file_setting(key_file, key_path)};
    const EngineOptions o = {.dir = dir,
                             .log = &log.log,
                             .settings = settings,
                             .n_settings = key_file != NULL ? 3 : 2,
                             .leaves_archive = true};
    if (cluster_force(&o, &err) != ST_OK) {
        return say_failed("cluster", &err);
    }
    printf("\"%s\" is now the only node of a new cluster\n", dir);
    return EXIT_WELL;
}
