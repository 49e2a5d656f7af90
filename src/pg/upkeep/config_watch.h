/*
 * config_watch.h - tells the jobs that read PostgreSQL's configuration whether there is anything new.
 *
 * Each second, a thread compares the sizes and times of all configuration files. After a change, a reload or an error,
 * the jobs run at their own pace for some seconds. Otherwise they run once a minute, for what no file shows, such as
 * the groups of a role. They are put off while the files do not answer. inotify would miss changes on a network file
 * system, and a symbolic link that gets another target.
 */
#ifndef RAFTMGR_PG_UPKEEP_CONFIG_WATCH_H
#define RAFTMGR_PG_UPKEEP_CONFIG_WATCH_H

#include "pg/status/probe.h"

struct config_watch {
    struct config_files *files; /* the background job */
    bool awaited;               /* its result has not been taken yet */
    int64_t begun_us;           /* of its last run, */
    int64_t read_at_us;         /* and of the last one that has read the files */
    int64_t changed_at_us;      /* when something last changed, or went wrong */
    int64_t news_until_us;      /* a job that has last run before this moment runs again */
    uint32_t server;            /* a digest of the server's state and its last reload */
};

/* Begins a comparison if one is due, and takes its result. Cheap otherwise. */
void config_watch_turn(struct probe *probe);
/* Lets the jobs run for some seconds, as after a change. */
void config_watch_stir(struct probe *probe);
/* Returns whether a job that has last run at this moment has a reason to run again. */
bool config_watch_has_news(const struct probe *probe, int64_t ran_at_us);
void config_watch_end(struct config_watch *watch);

#endif
