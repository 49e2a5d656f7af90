/* move.c - waits, and other small services for the steps of the move. See move.h. */
#include "cli/patroni/move.h"

#include <poll.h>
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "cli/say.h"

#define PAUSE_MS 500
#define PERSON_S 1800

int move_as_owner(struct move *move, move_fn *work, struct err *err)
{
    const struct passwd *user = getpwuid(move->owner.uid);

    if (user) /* libpq gives TLS up if it may not look for a certificate in the home directory */
        (void)setenv("HOME", user->pw_dir, 1);
    int failed = system_act_as(&move->owner, err);
    if (!failed)
        failed = work(move, err);
    system_act_as_root();
    return failed;
}

int move_wait_for(struct move *move, const char *format, ...)
{
    TEXT_PRINT_ARGUMENTS(move->waiting, sizeof move->waiting, format);
    return MOVE_WAITS;
}

static int move_repeat(struct move *move, move_fn *attempt, int32_t limit_s, struct err *err)
{
    int64_t end_us = clock_boot_us() + limit_s * INT64_C(1000000);
    char said[HINT_SIZE] = "";
    int result;

    while ((result = attempt(move, err)) == MOVE_WAITS) {
        if (clock_boot_us() > end_us)
            return err_set(err, ERR_TIMEOUT, "timed out while waiting for %s", move->waiting);
        if (strcmp(said, move->waiting) != 0)
            say(SAY_INFO, "waiting for %s", move->waiting);
        (void)text_copy(said, sizeof said, move->waiting);
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return result;
}

int move_await(struct move *move, move_fn *attempt, struct err *err)
{
    return move_repeat(move, attempt, move->cli->options.timeout_s, err);
}

int move_await_others(struct move *move, move_fn *attempt, struct err *err)
{
    const struct options *options = &move->cli->options;
    bool has_person = isatty(STDIN_FILENO) && !options->given[OPTION_TIMEOUT];

    if (options->no_wait)
        return attempt(move, err);
    return move_repeat(move, attempt, has_person ? PERSON_S : options->timeout_s, err);
}

bool move_accepts(const struct move *move, const char *name)
{
    const char *const *given = move->cli->options.accept;

    for (size_t i = 0; i < OPTION_LIST_MAX && given[i]; i++)
        if (strstr(text_of(",%s,", given[i]).text, text_of(",%s,", name).text))
            return true;
    return pick_row(pick(move->record, "accepted"), "", name) != NULL;
}

int move_load_settings(struct move *move, struct err *err)
{
    static struct path path; /* the options keep the pointer */

    path = host_cluster_config(move->cli->cluster);
    move->cli->options.config_file = path.text;
    return cli_load_settings(move->cli, err);
}

bool move_is_member(const struct move *move)
{
    const struct cli *cli = move->cli;
    const struct path usual = host_cluster_state(cli->cluster);

    return file_exists(
        our_file_path(OUR_FILE_MEMBER, cli->config_path[0] ? cli->settings.state_directory : usual.text).text);
}

int move_control_daemon(const struct move *move, const char *verb, struct err *err)
{
    return system_control(verb, host_cluster_unit(move->cli->cluster, "raftmgrd").text, err);
}
