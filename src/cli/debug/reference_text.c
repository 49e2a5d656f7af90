/* reference_text.c - tables of reasons and events for the documents. See reference_text.h. */
#include "cli/debug/reference_text.h"

#include "base/our_file.h"
#include "core/problems/problem_table.h"
#include "core/types.h"
#include "core/words/event.h"
#include "core/words/wait.h"

/* "node token" as "`node` `token`". */
static void reference_keys(const char *keys, FILE *out)
{
    while (*keys) {
        size_t length = strcspn(keys, " ");
        fprintf(out, " `%.*s`", (int)length, keys);
        keys += length + strspn(keys + length, " ");
    }
}

void reference_events(FILE *out)
{
    static const char *const levels[] = {
        [LOG_ERROR] = "error",
        [LOG_WARN] = "warn",
        [LOG_INFO] = "info",
        [LOG_DEBUG] = "debug",
    };

    fputs("| name | level | meaning | keys |\n|---|---|---|---|\n", out);
    for (enum event event = 0; event < EVENT_COUNT; event++) {
        fprintf(out, "| `%s` | %s | %s |", event_name(event), levels[event_level(event)], event_meaning(event));
        reference_keys(event_keys(event), out);
        fputs(" |\n", out);
    }
}

/* A meaning that calls a reason normal, and has no further sentence, gives an operator nothing to look up. */
static void reference_reason(enum why why, FILE *out)
{
    const char *meaning = why_meaning(why);

    if (strncmp(meaning, "normal", strlen("normal")) != 0 || strstr(meaning, ". "))
        fprintf(out, "| `%s` | %s | %s |\n", why_name(why), why_text(why), meaning);
}

void reference_reasons(FILE *out)
{
#define WHY_PART(heading)                                                                                              \
    fputs("\n## " heading "\n| reason | text | what it means for an operator |\n|---|---|---|\n", out);
#define WHY(name, wait, text, meaning) reference_reason(WHY_##name, out);
#include "core/words/why.def"
}

static void reference_wait(enum wait_kind kind, FILE *out)
{
    const struct wait_row *row = wait_row(kind);
    const char *quote = row->way == WAY_NONE ? "" : "`";
    char limit[TEXT_SIZE];
    char command[TEXT_SIZE];

    wait_describe_limit(kind, limit, sizeof limit);
    wait_describe_command(row->way, "NODE", command, sizeof command);
    fprintf(out, "| `%s` | %s | %s | %s | %s%s%s |\n", row->name, row->text, limit, row->then, quote, command, quote);
}

void reference_waits(FILE *out)
{
#define WAIT_PART(heading)                                                                                             \
    fputs("\n## " heading                                                                                              \
          "\n| name | state | limit | what happens then, or what to do | command |\n|---|---|---|---|---|\n",          \
          out);
#define WAIT(kind, name, base, extra_s, way, text, then) reference_wait(WAIT_##kind, out);
#include "core/words/wait.def"
}

void reference_files(FILE *out)
{
    static const char *const places[] = { [OUR_IN_STATE] = "The state directory",
                                          [OUR_IN_RUNTIME] = "The runtime directory",
                                          [OUR_IN_DATA] = "The data directory",
                                          [OUR_IN_WAL] = "pg_wal" };
    static const char *const new_data[] = {
        [NEW_DATA_STAYS] = "stays", [NEW_DATA_REMOVED] = "removed", [NEW_DATA_ASIDE] = "kept with the old data"
    };
    static const char *const leaving[] = { [LEAVING_NEVER] = "",
                                           [LEAVING_DETACH] = "detach",
                                           [LEAVING_JOIN] = "detach, a new join",
                                           [LEAVING_LOG] = "detach, a new join, a lost log" };
    static const char *const too_new[] = { [TOO_NEW_NONE] = "",
                                           [TOO_NEW_CHECKED] = "raftmgrd does not start",
                                           [TOO_NEW_FAILS] = "its reader fails",
                                           [TOO_NEW_MISSING] = "counts as missing" };

    for (enum our_file file = 0; file < OUR_FILE_COUNT; file++) {
        const struct our_file_row *row = our_file_row(file);
        if (file == 0 || row->place != our_file_row(file - 1)->place)
            fprintf(out,
                    "\n## %s\n| name | purpose | with new data | set aside by | if too new |\n|---|---|---|---|---|\n",
                    places[row->place]);
        fprintf(out, "| `%s` | %s | %s | %s | %s |\n", row->name, row->purpose, new_data[row->new_data],
                leaving[row->leaving], too_new[row->too_new]);
    }
}

static void reference_problem(enum problem_name name, const char *cause, const char *remedy, FILE *out)
{
    const struct problem_row *row = problem_row(name);

    fprintf(out, "| `%s` | %s%s | %s | %s |\n", row->name, problem_severity_name(row->severity),
            row->course == COURSE_PASSES ? ", passes" : "", cause, remedy);
}

void reference_problems(FILE *out)
{
#define PROBLEM_PART(heading)                                                                                          \
    fputs("\n## " heading "\n| name | severity | cause | remedy |\n|---|---|---|---|\n", out);
#define PROBLEM(id, name, severity, course, kind, offer, cause, remedy)                                                \
    reference_problem(PROBLEM_##id, cause, remedy, out);
#include "core/problems/problems.def"
}
