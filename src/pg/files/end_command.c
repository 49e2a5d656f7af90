/* end_command.c - see end_command.h. */
#include "pg/files/end_command.h"

#include "base/shell.h"
#include "base/text.h"
#include "pg/files/passing_line.h"

#define MARK ": raftmgr; "
#define RESTART_POINT_ROOM 64 /* for what %r becomes */

/* False: it would be too long, and runs without a limit. */
static bool end_command_wrap(const char *command, char ret[END_COMMAND_SIZE])
{
    size_t size = END_COMMAND_SIZE - RESTART_POINT_ROOM;
    bool fits = text_print(ret, size, MARK "timeout -k 1 %d sh -c ", END_COMMAND_S) > 0;

    return fits && shell_append(ret, size, command) && text_append(ret, size, " || exit 1");
}

int end_command_limit(const struct pg_config *config, const char *command, struct err *err)
{
    static const struct passing_line line = { "recovery_end_command", MARK };
    char wrapped[END_COMMAND_SIZE];
    bool adds = command[0] && end_command_wrap(command, wrapped);

    int changed = passing_line_put(config, &line, adds ? wrapped : NULL, err);
    return changed < 0 ? changed : 0;
}
