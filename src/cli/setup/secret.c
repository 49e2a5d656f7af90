/* secret.c - rmctl secret create and secret rotate. */
#include "base/secret.h"

#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/host/system.h"
#include "cli/rights/given_path.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/invitation.h"
#include "cli/setup/passes.h"

/* Root creates the file only where no other user has chosen its place. Otherwise the node's user does. */
static int secret_create_for(const struct cli *cli, const char *path, struct err *err)
{
    int done = 0;

    if (cli->options.arguments[0])
        done = given_path_check(path, system_real_path(path).text, err);
    else if (rights_of_root())
        done = root_ask(ROOT_CREATE_SECRET, NULL, NULL, NULL, err);
    return done < 0 ? done : done ? 0 : secret_create(path, err);
}

int run_secret_create(struct cli *cli, struct err *err)
{
    const char *path = cli->options.arguments[0];

    if (!path) {
        int failed = cli_load_settings(cli, err);
        if (failed)
            return failed;
        path = cli->settings.secret_file;
    }
    if (!*path)
        return err_set(err, ERR_USAGE, "specify the file to create: '%s' does not set secret_file", cli->config_path);
    int failed = secret_create_for(cli, path, err);
    if (failed == -(int)ERR_REFUSED)
        (void)snprintf(cli->hint, sizeof cli->hint,
                       "a secret is never overwritten: \"rmctl secret rotate\" gives the cluster a new one");
    if (failed)
        return failed;
    say(SAY_NOTICE, "secret created in '%s'", path);
    say(SAY_HINT, "other nodes do not need it if they join by \"rmctl member invite\"; a copy must belong to "
                  "the user of raftmgrd and have mode 0600");
    return 0;
}

static int secret_tell_cluster(struct cli *cli, const char *secret, bool dry_run, struct err *err)
{
    json_t *arguments = passes_arguments(secret);
    json_auto_t *result = NULL;

    (void)json_object_set_new(arguments, "dry_run", json_boolean(dry_run));
    int failed = control_command(cli, "secret_rotate", arguments, CONTROL_WAIT_MS, &result, err);
    int64_t count = result_number(result, "withdrawn", 0);
    if (count > 0)
        say(SAY_NOTICE, "%" PRId64 " open invitation%s withdrawn", count, count == 1 ? " is" : "s are");
    return failed;
}

/* The file comes first: a secret that the log has and no file would be lost. */
static int secret_replace(struct cli *cli, char *secret, struct err *err)
{
    const char *path = cli->settings.secret_file;
    char line[SECRET_TEXT_MAX + 1];

    passes_make_secret("", secret);
    int length = snprintf(line, sizeof line, "%s\n", secret);
    int failed = secret_tell_cluster(cli, secret, true, err);
    if (!failed && (failed = file_replace(path, line, (size_t)length, 0600, err)))
        (void)text_copy(cli->hint, sizeof cli->hint,
                        "make a secret with \"rmctl secret create FILE\", and run \"rmctl secret rotate FILE\"");
    secret_wipe(line, sizeof line);
    return failed;
}

/* Root reads a file of its own as root, and any other as the user of raftmgrd, who works in another directory. */
static int secret_take_file(struct cli *cli, const char *given, char *secret, struct err *err)
{
    char path[PATH_MAX];
    struct stat found;
    bool own = !realpath(given, path) || stat(path, &found) < 0 ||
               (found.st_uid == geteuid() && given_path_check(given, path, NULL) == 0);

    int failed = own ? secret_read(given, secret, err) : 0;
    if (!failed)
        failed = passes_begin(cli, err);
    if (!failed && !own)
        failed = secret_read(path, secret, err);
    if (!failed && invitation_ends(secret))
        failed = err_set(err, ERR_USAGE, "'%s' has an invitation, and no secret", given);
    return failed;
}

int run_secret_rotate(struct cli *cli, struct err *err)
{
    const char *given = cli->options.arguments[0];
    char secret[SECRET_TEXT_MAX] = "";

    int failed = given ? secret_take_file(cli, given, secret, err) : passes_begin(cli, err);
    if (!failed && !given)
        failed = secret_replace(cli, secret, err);
    if (!failed && (failed = secret_tell_cluster(cli, secret, false, err)) && !cli->hint[0])
        (void)text_copy(cli->hint, sizeof cli->hint, "the former secret may still admit nodes: run this command again");
    secret_wipe(secret, sizeof secret);
    if (failed)
        return failed;
    say(SAY_NOTICE, "only the secret in '%s' admits nodes from now on", given ? given : cli->settings.secret_file);
    say(SAY_HINT,
        "the members do not need it. Copy it to a host that should be able to join again without an invitation");
    return 0;
}
