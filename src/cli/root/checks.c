/* checks.c - the checks that root's operations share. See parts.h. */
#include <stdlib.h>
#include <sys/stat.h>

#include "base/path_user.h"
#include "cli/host/system.h"
#include "cli/root/parts.h"
#include "pg/node_config.h"
#include "pg/node_user.h"

#define NUMBER_DIGITS_MAX 10

int root_refuse(struct err *err)
{
    return err_set(err, ERR_REFUSED, "root does not perform this operation for this command");
}

bool root_word_is(const char *word, const char *choices)
{
    return !strchr(word, '|') && strstr(text_of("|%s|", choices).text, text_of("|%s|", word).text) != NULL;
}

int32_t root_read_number(const char *word)
{
    size_t digits = strspn(word, "0123456789");
    long long number = strtoll(word, NULL, 10);

    return digits > 0 && digits <= NUMBER_DIGITS_MAX && !word[digits] && number <= INT32_MAX ? (int32_t)number : -1;
}

bool root_user_has_process(const struct root_call *call, pid_t pid)
{
    struct stat process;

    return pid > 0 && stat(path_of("/proc/%d", (int)pid).text, &process) == 0 && process.st_uid == call->facts->user;
}

int root_check_unit(const struct root_call *call, const char *unit, struct err *err)
{
    uid_t user = call->facts->user != 0 && system_has_systemd() ? node_user_of_unit(unit) : 0;

    if (user == 0 || user == call->facts->user)
        return 0;
    return err_set(err, ERR_REFUSED, "%s runs as user %u, but the node's user is %u", unit, (unsigned)user,
                   (unsigned)call->facts->user);
}

/* The check is needed because the user can make its file a link to that of another user's cluster. */
int root_find_daemon_unit(const struct root_call *call, struct path *ret, struct err *err)
{
    *ret = system_service(call->facts->config.text);
    return root_check_unit(call, ret->text, err);
}

const struct settings *root_read_own_config(const struct root_call *call)
{
    static struct settings settings; /* too large for the stack */
    const char *config = call->facts->config.text;

    return path_user_of_config(config) == 0 && node_config_read_as_written(config, &settings) ? &settings : NULL;
}
