/* running_work.c - see running_work.h. */
#include "core/operate/running_work.h"

#include "core/operate/updates.h"
#include "core/words/units.h"

static const char *running_work_name(enum running_kind kind)
{
    static const char *const names[] = {
        [RUNNING_BASE_BACKUP] = "a base backup", [RUNNING_PGBACKREST] = "a backup by pgBackRest",
        [RUNNING_BARMAN] = "a backup by Barman", [RUNNING_OTHER_BACKUP] = "a backup",
        [RUNNING_DUMP] = "a backup by pg_dump",  [RUNNING_CONCURRENT_INDEX] = "a concurrent index build",
        [RUNNING_INDEX] = "an index build",      [RUNNING_TRANSACTION] = "a transaction",
    };

    return names[kind];
}

/* Users choose these names, and some code looks for phrases in the text of a problem. */
static void running_work_remove_blanks(char *name)
{
    for (char *blank = strchr(name, ' '); blank; blank = strchr(blank, ' '))
        *blank = '?';
}

static void running_work_add(struct running_job job, struct problems *problems)
{
    running_work_remove_blanks(job.user);
    running_work_remove_blanks(job.database);
    problems_add(problems, PROBLEM_RUNNING_WORK, "%s that has run for %s (process %" PRId32 ", user %s%s%s)%s",
                 running_work_name(job.kind), duration_text(job.age_s * 1000).text, job.pid, job.user,
                 job.database[0] ? ", database " : "", job.database,
                 job.kind == RUNNING_CONCURRENT_INDEX ? ". That leaves an invalid index" : "");
}

/* A promotion spoils a copy of the standby's files, but ends none of its sessions. */
static void running_work_list(const struct running_jobs *jobs, bool primary, struct problems *problems)
{
    uint32_t i = 0;

    for (; i < jobs->count && (primary || jobs->list[i].kind < RUNNING_DUMP); i++)
        running_work_add(jobs->list[i], problems);
    if (i == jobs->count && jobs->unlisted > 0)
        problems_add(problems, PROBLEM_RUNNING_WORK, "%s%" PRIu32 " more such sessions, which pg_stat_activity shows",
                     primary ? "" : "up to ", jobs->unlisted);
    if (jobs->failed && primary)
        problems_add(problems, PROBLEM_RUNNING_WORK,
                     "any backup, index build or old transaction, which raftmgrd has failed to look for");
}

void running_work_report(const struct running_jobs *jobs, const struct cluster *cluster, struct report *report)
{
    const bool seen = jobs->count > 0 && jobs->list[0].kind <= RUNNING_DUMP;
    const int64_t limit_us = updates_backup_limit_us(cluster, report);

    /* The status has the base backups too, and needs no further connection. */
    if (limit_us > 0 && (seen || report->copy.backup_count > 0))
        problems_add(&report->problems, PROBLEM_RESTART_AWAITS_BACKUP,
                     "the automatic restart of PostgreSQL waits for the end of %s, for at most %s",
                     running_work_name(seen ? jobs->list[0].kind : RUNNING_BASE_BACKUP),
                     duration_text(limit_us / 1000).text);
    if (jobs->asked)
        running_work_list(jobs, report->pg_state == PG_PRIMARY, &report->problems);
}
