/*
 * old_path.c - see old_path.h.
 *
 * Scripts call "repmgr -f /etc/repmgr.conf", or rmctl in its place. If this node has a raftmgr.conf, that file is
 * meant: repmgr.conf may have been kept for the way back to repmgr. raftmgr.conf is searched in the same directory, in
 * its subdirectory raftmgr, and in /etc/raftmgr.
 */
#include "cli/old_path.h"

#include <fcntl.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/host_cluster.h"
#include "base/ini.h"
#include "cli/rights/apart.h"
#include "cli/rights/rights.h"
#include "core/settings/settings.h"

#define FIRST_LINE_MAX (PATH_SIZE + 128)

struct old_path_file {
    long node_id;  /* 0: the file has none, or cannot be read */
    bool raftmgrs; /* it has settings that every raftmgr.conf needs, and that repmgr does not know */
};

static int old_path_accept(void *context, const struct ini_entry *entry, struct err *err)
{
    static const char *const needed[] = { "peer_advertise", "secret_file", "tls_ca_file" };
    struct old_path_file *file = context;

    (void)err;
    if (strcmp(entry->name, "node_id") == 0)
        file->node_id = strtol(entry->value, NULL, 10);
    for (size_t i = 0; i < ARRAY_LEN(needed); i++)
        file->raftmgrs = file->raftmgrs || strcmp(entry->name, needed[i]) == 0;
    return 0;
}

static int old_path_read_here(const void *path, void *ret, struct err *err)
{
    (void)err;
    if (ini_load(path, old_path_accept, ret, NULL) < 0)
        (void)ini_load_literally(path, old_path_accept, ret, NULL);
    return 0;
}

/* Root reads in a child process, because the file may include a secret, and this process becomes another user. */
static void old_path_read(const char *path, struct old_path_file *ret)
{
    (void)(rights_must_drop() ? apart_fill(old_path_read_here, path, ret, sizeof *ret, NULL)
                              : old_path_read_here(path, ret, NULL));
}

/* `rmctl migrate` has made the raftmgr.conf from the file with this path, which may be gone. */
static bool old_path_is_source(const char *path, const char *raftmgrs)
{
    char line[FIRST_LINE_MAX];
    char expected[FIRST_LINE_MAX];
    char *resolved = realpath(path, NULL);

    int length = snprintf(expected, sizeof expected, OLD_PATH_BEFORE "%s" OLD_PATH_AFTER, resolved ? resolved : path);
    free(resolved);
    bool is_source = length > 0 && (size_t)length < sizeof expected &&
                     file_read_start(AT_FDCWD, raftmgrs, line, sizeof line) >= length &&
                     strncmp(line, expected, (size_t)length) == 0;
    explicit_bzero(line, sizeof line);
    return is_source;
}

bool old_path_was_migrated(const char *path)
{
    char line[sizeof OLD_PATH_BEFORE];

    return file_read_start(AT_FDCWD, path, line, sizeof line) >= 0 && strcmp(line, OLD_PATH_BEFORE) == 0;
}

/* A file named repmgr.conf needs no proof: if it is gone or cannot be read, it contradicts nothing. */
static bool old_path_is_of_node(const char *path, bool named, const char *raftmgrs)
{
    struct old_path_file old = { 0 };
    struct old_path_file new = { 0 };

    if (!file_exists(raftmgrs))
        return false;
    old_path_read(path, &old);
    old_path_read(raftmgrs, &new);
    if (old.node_id && new.node_id)
        return old.node_id == new.node_id && (named || !old.raftmgrs);
    return named || old_path_is_source(path, raftmgrs);
}

const char *old_path_replace(const char *path, char *ret_other)
{
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    int directory = (int)(name - path);
    const struct {
        int length;
        const char *name;
    } others[] = { { directory, "raftmgr.conf" },
                   { directory, "raftmgr/raftmgr.conf" },
                   { 0, "/etc/raftmgr/raftmgr.conf" } };

    /* Several clusters may have the same node id here. */
    for (char cluster[HOST_CLUSTER_SIZE] = ""; strcmp(name, "raftmgr.conf") != 0 && host_cluster_next(cluster);)
        if (host_cluster_is_named(cluster) && host_cluster_is_set_up(cluster) &&
            text_copy(ret_other, PATH_SIZE, host_cluster_config(cluster).text) && old_path_is_source(path, ret_other))
            return ret_other;
    for (size_t i = 0; strcmp(name, "raftmgr.conf") != 0 && i < ARRAY_LEN(others); i++) {
        int length = snprintf(ret_other, PATH_SIZE, "%.*s%s", others[i].length, path, others[i].name);
        if (length > 0 && length < PATH_SIZE && old_path_is_of_node(path, strcmp(name, "repmgr.conf") == 0, ret_other))
            return ret_other;
    }
    return path;
}

bool old_path_stands_alone(const char *path)
{
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    struct old_path_file file = { 0 };
    char other[PATH_SIZE];

    old_path_read(path, &file);
    return strstr(name, "repmgr") && file.node_id != 0 && !file.raftmgrs && old_path_replace(path, other) == path;
}
