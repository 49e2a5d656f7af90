/*
 * clone_files.h - the configuration files of the source, where a base backup does not bring them along.
 *
 * Debian keeps postgresql.conf and pg_hba.conf in /etc/postgresql. They come over an SQL connection, whose user must be
 * a superuser or may read such files. All files go to the directory where this node keeps its configuration
 * (config_directory, or else the data directory). Only files below the directories of the source's postgresql.conf and
 * pg_hba.conf are copied: other paths that they include belong to the host.
 */
#ifndef RAFTMGR_PG_ACTIONS_CLONE_FILES_H
#define RAFTMGR_PG_ACTIONS_CLONE_FILES_H

#include "pg/clone/clone.h"
#include "pg/files/host_settings.h"

#define CLONE_FILES_MAX 1000

struct clone_file {
    char name[PATH_SIZE]; /* relative to the directory of the configuration; of an included directory: ends with '/' */
    struct buf text;
};

struct clone_files {
    char source[PATH_SIZE]; /* the directory of the source's postgresql.conf */
    char target[PATH_SIZE]; /* this node's */
    bool outside;           /* the source's is outside its data directory */
    bool bypassed;          /* the source's has an error, and its server runs with an earlier configuration */
    char port[16];          /* of the source */
    char listen[SETTING_TEXT_SIZE];
    bool no_lookups;          /* the caller may not wait for a name server */
    struct clone_file *files; /* [0] is postgresql.conf */
    unsigned count;
    /* Files that are included from other directories, each with a zero at its end. */
    struct buf elsewhere;
    struct buf missing; /* those of them that this host lacks, although no server starts without them */
};

void clone_files_release(struct clone_files *files);

/* Asks the source where its configuration is, and sets the target. ERR_DB_CONN, ERR_DB_QUERY: not allowed to. */
int clone_files_find(struct clone_files *files, const struct clone_options *options, const struct pg_config *config,
                     struct err *err);

/* Reads all files into memory. ERR_DB_QUERY, ERR_TOO_BIG. */
int clone_files_read(struct clone_files *files, const struct clone_options *options, struct err *err);

/* Whether it has read a file with this name. */
bool clone_files_has(const struct clone_files *files, const char *name);

struct pg_conn;
/* Appends the content of one file of the source. *ret_missing: there is no such file. */
int clone_files_fetch(struct pg_conn *connection, const char *path, struct buf *ret, bool *ret_missing,
                      struct err *err);

/* Files for TLS that the source's settings name outside the data directory. */
struct clone_tls {
    struct clone_tls_file {
        char setting[NAME_SIZE];
        char path[PATH_SIZE];
    } files[32];
    unsigned count;
};

/* Asks the source. Without TLS there are none. ERR_DB_CONN, ERR_DB_QUERY. */
int clone_files_find_tls(const struct clone_options *options, struct clone_tls *ret, struct err *err);
/* This host does not have the file, or this user may not read it. */
bool clone_tls_is_missing(const struct clone_tls_file *file);

/* The settings that must differ on this host: where its files are, its port, its addresses. copied: for files that come
 * from the source. */
void clone_files_host_settings(const struct clone_files *files, const struct pg_config *config, bool copied,
                               struct host_settings *ret);

/* Writes the files. Each file that is there and differs is kept with the suffix, and told to kept(). ERR_SYSTEM. */
int clone_files_write(const struct clone_files *files, const struct host_settings *own, const char *suffix,
                      void (*kept)(const char *path), struct err *err);

/* Puts the host's own settings into the postgresql.conf that is there, and removes them from postgresql.auto.conf. */
int clone_files_own(const struct clone_files *files, const struct pg_config *config, const struct host_settings *own,
                    struct err *err);

#endif
