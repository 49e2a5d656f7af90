/* clone_archive.c - warns before a clone of programs that the new standby needs for the archive. See clone_call.h. */
#include <stdlib.h>

#include "base/program.h"
#include "base/text.h"
#include "cli/clone/clone_call.h"
#include "cli/warnings.h"
#include "core/problems/risks.h"
#include "pg/connections/environment.h"
#include "pg/files/archive_commands.h"

/* The server gets this PATH from systemd, even if cron or sudo has given rmctl a shorter one. */
#define UNIT_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* Returns the PATH of the server's environment file if that sets one, and otherwise a generous guess. */
static struct path clone_archive_search_path(const struct clone_call *call)
{
    const char *inherited = getenv("PATH");
    const struct path own = text_of("PATH=%s", inherited ? inherited : "");
    AUTO(environment) environment = { 0 };

    environment_of_program(&environment, call->options.environment_file);
    for (char **pair = environment.pairs; *pair; pair++)
        if (strncmp(*pair, "PATH=", strlen("PATH=")) == 0 && strcmp(*pair, own.text) != 0)
            return text_of("%s", *pair);
    return text_of("%s:" UNIT_PATH, own.text);
}

static void clone_archive_find_missing(const struct clone_call *call, const char *command, char ret[RISKS_PROGRAM_SIZE])
{
    const struct path search = clone_archive_search_path(call);
    const char *const env[] = { search.text, NULL };
    AUTO(buf) output = { .max = PATH_TEXT_SIZE };
    struct words lookup = { 0 };
    const struct program shell = { .argv = lookup.items, .env = env, .output = &output, .log = PROGRAM_SILENT };

    if (archive_commands_lookup(command, call->config.data_directory, false, &lookup) && program_run(&shell, NULL) == 0)
        (void)text_copy(ret, RISKS_PROGRAM_SIZE, (const char *)output.bytes);
}

void clone_call_warn_of_archive(const struct clone_call *call)
{
    struct archive_commands commands = { 0 };
    struct archive_faults faults = { 0 };
    struct problems problems = { 0 };

    if (call->keeps_config)
        named_paths_each_setting(&call->config, archive_commands_take, &commands);
    if (!call->offline)
        clone_each_setting(&call->options, call->keeps_config, archive_commands_take, &commands);
    commands.restore_altered = false; /* a clone drops that value if raftmgr.conf has one */
    archive_commands_finish(&commands, &call->config);
    clone_archive_find_missing(call, commands.archive, faults.archive_program);
    clone_archive_find_missing(call, commands.restore, faults.restore_program);
    risks_list_archive(&faults, &problems);
    warnings_print(&problems);
}
