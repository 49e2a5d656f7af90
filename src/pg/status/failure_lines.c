/* failure_lines.c - see failure_lines.h. */
#include "pg/status/failure_lines.h"

#include <stdlib.h>

#include "fence/protocol.h"
#include "pg/status/client_errors.h"

enum { KIND, COUNT, FIRST, OS_ERROR, SQLSTATE, WHO, DATABASE, FORMAT, FIELDS };

_Static_assert(FENCE_FAILURES_LISTED <= FAILURES_MAX, "each line of the module must fit");

static void failure_lines_read(char *line, struct server_failures *failures)
{
    static const char letters[] = { [FAILURE_PROCESS] = FENCE_PROCESS_FAILS,
                                    [FAILURE_LOGINS] = FENCE_LOGINS_FAIL,
                                    [FAILURE_LOGINS_REFUSED] = FENCE_LOGINS_REFUSED,
                                    [FAILURE_LOGINS_WAIT] = FENCE_LOGINS_WAIT };
    char *fields[FIELDS];

    for (size_t i = 0; i < FIELDS; i++)
        fields[i] = strsep(&line, "\t");
    if (fields[KIND][0] == FENCE_FAILURES_UNLISTED && fields[COUNT])
        failures->unlisted = (uint32_t)strtoul(fields[COUNT], NULL, 10);
    const char *letter = memchr(letters, fields[KIND][0], sizeof letters);
    if (!letter || !fields[FORMAT] || failures->count == FAILURES_MAX)
        return;
    struct server_failure *failure = &failures->list[failures->count++];
    *failure = (struct server_failure){ .kind = (enum failure_kind)(letter - letters),
                                        .count = strtoll(fields[COUNT], NULL, 10),
                                        .first_s = (int64_t)(uint32_t)strtoul(fields[FIRST], NULL, 10) };
    client_errors_read_name(fields[WHO], failure->who);
    client_errors_read_name(fields[DATABASE], failure->database);
    database_name_make_plain(failure->database);
    if (failure->kind != FAILURE_PROCESS)
        database_name_make_plain(failure->who);
    client_errors_describe(fields[FORMAT], (int)strtol(fields[OS_ERROR], NULL, 10),
                           failure->kind == FAILURE_LOGINS_REFUSED ? "" : fields[SQLSTATE], failure->text);
}

void failure_lines_parse(const char *text, struct server_failures *ret_failures)
{
    ret_failures->count = ret_failures->unlisted = 0;
    while (*text) {
        char line[4 * TEXT_SIZE];
        const size_t length = strcspn(text, "\n");
        (void)snprintf(line, sizeof line, "%.*s", (int)length, text);
        failure_lines_read(line, ret_failures);
        text += length + (text[length] == '\n');
    }
}
