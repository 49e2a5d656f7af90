/* look.c - `rmctl restore --look` and `rmctl upgrade --look`: psql on the candidate's private socket. */
#include "worker/candidate.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

/* Just before the commit of a DROP TABLE, that table is locked for as long as the copy stands there. */
#define OPTIONS "-c lock_timeout=5s -c default_transaction_read_only=on"

int candidate_look(struct work *work, struct err *err)
{
    const char *query = getenv("RAFTMGR_QUERY");
    const char *database = getenv("RAFTMGR_DATABASE");
    char conninfo[CONNINFO_SIZE];
    struct places places;

    int failed = places_find(work, &places, err);
    if (!failed && !candidate_runs(&places))
        failed = candidate_resume(work, &places, err);
    if (!failed)
        failed = candidate_conninfo(work, &places, conninfo, err);
    if (failed)
        return failed;
    if (database && strpbrk(database, "'\\"))
        return err_set(err, ERR_USAGE, "open this database with \\connect");
    const struct path psql = path_of("%s/psql", places.bindir.text);
    const struct path target = database ? text_of("%s dbname='%s'", conninfo, database) : path_of("%s", conninfo);
    (void)setenv("PGOPTIONS", OPTIONS, 1);
    (void)signal(SIGPIPE, SIG_DFL);
    (void)prctl(PR_SET_PDEATHSIG, 0);
    if (access(".", X_OK) < 0)
        (void)!chdir("/");
    (void)execl(psql.text, psql.text, "-X", "-d", target.text, query ? "-c" : (char *)NULL, query, (char *)NULL);
    return err_set_errno(err, errno, "could not start %s", psql.text);
}
