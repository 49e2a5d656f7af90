/*
 * await_package.c - see await_package.h.
 *
 * A server that starts between the package's own stop and the end of the unpacking runs the old program with the new
 * libraries. The package is "half-configured" during its scripts, and "half-installed" while its files are replaced.
 */
#include "pg/actions/await_package.h"

#include "pg/files/package.h"

#define AGAIN_MS 500
#define PATIENCE_US (30 * INT64_C(1000000))

static int await_package_answered(struct action *action, const struct child_end *end, struct err *err)
{
    bool replaced = strstr(end->output, " half-installed") != NULL;

    if (!replaced && !strstr(end->output, " half-configured"))
        return 0;
    if (action_step_us(action) < PATIENCE_US)
        return action_later(action, AGAIN_MS, step_await_package);
    /* After a script that has failed, the files are whole. */
    if (!replaced)
        return 0;
    return err_set(err, ERR_REFUSED, "the package %s: let apt finish, or run \"apt-get install --reinstall\" for it",
                   end->output);
}

int step_await_package(struct action *action, struct err *err)
{
    char name[NAME_SIZE];
    const char *argv[] = { "dpkg-query", "--show", "--showformat=${Package} is ${db:Status-Status}", name, NULL };

    (void)err;
    if (!package_may_be_changing(action->probe->bindir, name))
        return 0;
    return action_run(action, argv, NULL, await_package_answered);
}
