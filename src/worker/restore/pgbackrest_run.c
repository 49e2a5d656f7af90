/* pgbackrest_run.c - runs pgBackRest as the node's own command does: by a shell, with that command's environment. */
#include "base/text.h"
#include "worker/restore/parts.h"

int pgbackrest_begin(const struct restore *restore, struct words *ret, const char *const *more, struct err *err)
{
    char script[ARCHIVE_TEXT_SIZE + sizeof " \"$@\""];

    (void)text_print(script, sizeof script, "%s \"$@\"", restore->program);
    int failed = source_add_words(ret, (const char *[]){ "sh", "-c", script, "pgbackrest", NULL }, err);

    return failed ? failed : source_add_words(ret, more, err);
}

int pgbackrest_run(const struct restore *restore, const char *const *more, struct buf *output, struct err *err)
{
    struct words words = { .count = 0 };

    int failed = pgbackrest_begin(restore, &words, more, err);
    return failed ? failed : source_run_command(restore, words.items, output, err);
}
