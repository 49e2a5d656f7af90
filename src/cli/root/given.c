/* given.c - root works on a path of its own command line. The command supplies only the content. */
#include <fnmatch.h>

#include "cli/operate/archive_script.h"
#include "cli/report/target.h"
#include "cli/root/parts.h"

/* The history is only an argument that the script copies into files. */
int root_archive(const struct root_call *call, struct err *err)
{
    const struct options *options = &call->facts->cli->options;
    const struct buf *history = call->data;
    int32_t timeline = root_read_number(call->words[0]);
    int32_t skipped = root_read_number(call->words[1]);

    if (options->argument_count == 0 || timeline < 0 || skipped < 0 || history->length == 0 ||
        history->length > ARCHIVE_COMMAND_BYTES_MAX || history->bytes[history->length - 1] != '\0')
        return root_refuse(err);
    return archive_script_run(options, timeline, (const char *)history->bytes, skipped, err);
}

int root_store_report(const struct root_call *call, struct err *err)
{
    const char *name = call->words[0];

    if (fnmatch("raftmgr-report-+([-_.[:alnum:]])", name, FNM_EXTMATCH) != 0 ||
        !root_word_is(call->words[1], "check|store"))
        return root_refuse(err);
    return report_target_use(&call->facts->cli->options, name, strcmp(call->words[1], "store") == 0 ? call->data : NULL,
                             call->answer, err);
}
