/* node_config.h - reads and checks this node's raftmgr.conf, in the same way for raftmgrd and for rmctl. */
#ifndef RAFTMGR_PG_NODE_CONFIG_H
#define RAFTMGR_PG_NODE_CONFIG_H

#include "core/settings/settings.h"
#include "pg/files/identity_file.h"

/* The path as it was given, made absolute. Links stay, so that each reading follows them anew, and included files are
 * looked for beside the link. Size PATH_SIZE. ERR_CONFIG. */
int node_config_path(const char *given, char *ret_path, struct err *err);

/* settings_begin(), with the directories of a named cluster as the defaults, if this is the file of one. */
void node_config_begin(const char *path, struct settings_reader *reader, struct settings *ret);

/* Reads the file as it is meant (base/ini_tidy.h, settings_doubt()). reader gets the notes. The paths of
 * the last upgrade or restore win (files/generation_file.h), and so does a member's identity (files/identity_file.h).
 */
int node_config_read(const char *path, struct settings *ret, struct settings_reader *reader, struct err *err);
/* The same without these paths and that identity, so it does not touch the state directory. */
int node_config_read_file(const char *path, struct settings *ret, struct settings_reader *reader, struct err *err);

/*
 * For a file that node_config_read() refuses: reads it character by character, as the first releases do. True: that
 * works, and the node is a member, or this user cannot know. Such a file may have started this daemon before, and an
 * upgrade must not take a member away. The caller tells the operator of the error.
 */
bool node_config_read_literally(const char *path, struct settings *ret);

/* Either of the two, without the paths of an upgrade or a restore. */
bool node_config_read_as_written(const char *path, struct settings *ret);
/* Tells each setting of the file that a member's recorded identity overrides. */
void node_config_find_ignored(const char *path, identity_file_ignored_fn *ignored, void *ctx);
/* A sentence with the lines that the file should have after an upgrade or a restore. "": it has them. */
void node_config_find_outdated(const char *path, char *ret_text, size_t size);
/* Puts these lines into the file, if it belongs to this user and may be written. */
void node_config_update_paths(const char *path);

/* Which files of the HTTP port are unusable. raftmgrd starts all the same. */
struct http_faults {
    bool tls, login;
};

/* Who checks a host. */
enum host_checker {
    HOST_CHECKER_ANYONE,    /* a remark says what this user cannot check */
    HOST_CHECKER_OF_ROOT,   /* root has started the check, and relies on a whole one */
    HOST_CHECKER_INSPECTOR, /* the same by node_user_may_inspect(), so it runs only programs of root */
};

/*
 * What raftmgrd would miss or refuse on this host: the secret, certificates, its address, its directories, conninfo and
 * PostgreSQL's programs. ERR_CONFIG. remark() gets what keeps no daemon from starting.
 * Root becomes the user of raftmgrd, for good.
 */
int node_config_check_host(const char *path, const struct settings *settings, enum host_checker checker,
                           void (*remark)(const char *text), struct http_faults *ret_http, struct err *err);

/* For the user of raftmgrd: tells what would let other users of this host run commands as that user, and a secret that
 * could be guessed. None of it keeps a daemon from starting. path: of raftmgr.conf. */
void node_config_tell_exposed(const char *path, const struct settings *settings, void (*remark)(const char *text));

#endif
