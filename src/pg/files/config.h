/* config.h - where this host's PostgreSQL and its files are, and how to reach it. */
#ifndef RAFTMGR_PG_FILES_CONFIG_H
#define RAFTMGR_PG_FILES_CONFIG_H

#include "core/settings/settings.h"

/* How this node is cloned, by raftmgrd as by rmctl. */
struct clone_config {
    char waldir[PATH_SIZE];                     /* empty: pg_wal is in the data directory */
    char tablespace_mapping[SETTING_TEXT_SIZE]; /* OLD=NEW, one a line */
    char basebackup_options[CONNINFO_SIZE];     /* more options for pg_basebackup, as words of a shell */
    char command[CONNINFO_SIZE];                /* in place of pg_basebackup; empty: none */
    char barman_host[CONNINFO_SIZE];            /* likewise: the copy comes from Barman */
    char barman_server[NAME_SIZE];
    char barman_config[PATH_SIZE];
    char ssh_options[CONNINFO_SIZE]; /* to reach barman_host, as words of a shell */
};

struct pg_config {
    int32_t node_id;
    char node_name[NAME_SIZE];         /* application_name towards the upstream */
    char data_directory[PATH_SIZE];    /* absolute */
    char config_directory[PATH_SIZE];  /* where postgresql.conf is; empty: in the data directory */
    char bindir[PATH_SIZE];            /* empty: /usr/lib/postgresql/NN/bin of PG_VERSION or the newest, else PATH */
    char conninfo[CONNINFO_SIZE];      /* of the local server, as registered */
    char passfile[PATH_SIZE];          /* empty: libpq's default */
    char replication_user[NAME_SIZE];  /* empty: the user of the upstream's conninfo */
    char runtime_directory[PATH_SIZE]; /* under /run, gone after a boot: the latch file, private sockets */
    char state_directory[PATH_SIZE];   /* durable: diverged/<token>/, the mark of an unfinished clone or rewind */
    char log_file[PATH_SIZE];          /* standard error of a started server; empty: raftmgr-server.log in PGDATA */
    char restore_command[ARCHIVE_TEXT_SIZE];     /* of a standby; empty: that of postgresql.conf */
    char archive_cleanup_command[CONNINFO_SIZE]; /* likewise */
    struct clone_config clone;
    bool start_latch;  /* the server starts only once raftmgrd wrote the latch file in this boot */
    bool fence_module; /* a start loads the fence module */
};

/* Takes PostgreSQL's part of the settings. */
void pg_config_take(struct pg_config *config, const struct settings *settings);

#endif
