/*
 * init_checksums.c - see init_checksums.h.
 *
 * pg_checksums changes only the checksum in each page, and sets the flag in pg_control last. So an interruption leaves
 * a stopped server with sound data and without checksums, and the next rmctl init begins again.
 */
#include "cli/setup/init_checksums.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/program.h"
#include "base/text.h"
#include "cli/say.h"
#include "pg/connections/programs.h"

#define SMALL_MB 1024 /* a disk rewrites so much in seconds, which is like the restart that init needs anyway */

/*
 * pg_checksums takes no lock, and would damage the data of a server that somebody starts meanwhile. So it gets a
 * postmaster.pid with its own process ID. pg_ctlcluster respects that file only if the process has the word "postgres"
 * in its command line, which the first --pgdata is for. The second one counts.
 */
static const char locked_script[] =
    "set -C; echo $$ >\"$2/postmaster.pid\" && exec \"$1\" --enable --pgdata=postgres --pgdata=\"$2\"";

static int checksums_find_program(const struct host_server *server, struct path *ret, struct err *err)
{
    char bindir[PATH_SIZE];

    int failed = programs_find(server->bindir, server->data_directory, bindir, err);
    if (failed)
        return failed;
    *ret = path_of("%s/pg_checksums", bindir);
    return access(ret->text, X_OK) == 0
               ? 0
               : err_set(err, ERR_CONFIG, "'%s' is missing: install it, or add --no-data-checksums", ret->text);
}

/* --force does not answer this question: a script must not stop a large database for hours by surprise. */
static int checksums_ask(struct cli *cli, const struct prepare_facts *facts, bool *ret_enable, struct err *err)
{
    char answer[16] = "";

    say(SAY_WARNING, "PostgreSQL has no data checksums, so a damaged page can give wrong results without an error");
    say(SAY_DETAIL, "to turn them on, the server stays down while pg_checksums rewrites its %u MB%s", facts->data_mb,
        facts->standbys ? ". Its standbys get none by that, and nothing may promote one of them meanwhile" : "");
    if (isatty(STDIN_FILENO)) {
        fputs("Turn them on now? (yes/no): ", stderr);
        if (fgets(answer, sizeof answer, stdin))
            answer[strcspn(answer, "\r\n")] = '\0';
    }
    *ret_enable = text_is_same(answer, "yes");
    if (*ret_enable || text_is_same(answer, "no"))
        return 0;
    (void)text_copy(cli->hint, sizeof cli->hint,
                    "--data-checksums turns them on now. --no-data-checksums continues without them, and the "
                    "cluster can get them later, one node at a time");
    return err_set(err, ERR_REFUSED, "nothing was changed");
}

int init_checksums_choose(struct cli *cli, const struct host_server *server, const struct prepare_facts *facts,
                          bool *ret_enable, struct err *err)
{
    const struct options *options = &cli->options;
    struct path program;

    *ret_enable = !facts->has_checksums && !options->no_data_checksums;
    if (!*ret_enable)
        return 0;
    bool is_harmless = facts->data_mb <= SMALL_MB && facts->standbys == 0;
    int failed = options->data_checksums || is_harmless ? 0 : checksums_ask(cli, facts, ret_enable, err);
    return failed || !*ret_enable ? failed : checksums_find_program(server, &program, err);
}

/* A server's own file has further lines. */
static void checksums_unlock(const struct host_server *server)
{
    const struct path lock = path_of("%s/postmaster.pid", server->data_directory);
    char text[TEXT_SIZE];

    if (file_read_start(AT_FDCWD, lock.text, text, sizeof text) > 0 && !strchr(text, '/'))
        (void)file_drop(lock.text, NULL);
}

static int checksums_rewrite(const struct host_server *server, struct err *err)
{
    struct path program;
    const char *const argv[] = { "sh", "-c", locked_script, "sh", program.text, server->data_directory, NULL };

    int failed = checksums_find_program(server, &program, err);
    if (failed)
        return failed;
    say(SAY_INFO, "PostgreSQL is stopped while pg_checksums runs");
    failed = program_run(&(struct program){ .argv = argv, .name = "pg_checksums", .log = PROGRAM_SILENT, .tied = true },
                         err);
    checksums_unlock(server);
    return failed ? err_wrap(err, "could not turn on data checksums") : 0;
}

int init_checksums_enable(const struct host_server *server, struct err *err)
{
    return servers_run_while_stopped(server, checksums_rewrite, err);
}
