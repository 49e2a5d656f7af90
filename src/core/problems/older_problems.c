/* older_problems.c - see older_problems.h. */
#include "core/problems/older_problems.h"

#define FORMAT_WITH_NAMES 6

enum problem_name older_problem_name(const char *text)
{
    /* The first row that matches applies. Words after "^" must begin the text. */
    static const struct {
        const char *words;
        enum problem_name name;
    } rows[] = {
        { "has confirmed commits that the primary lacks", PROBLEM_COMMITS_LOST },
        { "^a task of the last upgrade or restore", PROBLEM_CHANGE_TASK_FAILS },
        { "^start as standby: ", PROBLEM_START_FAILED },
        { "^start in place: ", PROBLEM_START_FAILED },
        { "^clone: ", PROBLEM_CLONE_FAILED },
        { "only an untrusted witness says", PROBLEM_STANDBY_KEEPS_DATA },
        { "even after a clone", PROBLEM_REBUILD_FAILED },
        { "its server does not start", PROBLEM_STANDBY_BLOCKED },
        { "restore_command does not return", PROBLEM_STANDBY_BLOCKED },
        { "primary no longer has", PROBLEM_STANDBY_WAL_GONE },
        { "no longer has the WAL after", PROBLEM_STANDBY_WAL_GONE },
        { "has removed WAL that this standby needs:", PROBLEM_STANDBY_WAL_GONE },
        { "The primary's tables are complete", PROBLEM_STANDBY_WAL_GONE },
        { "the WAL that it needs was removed", PROBLEM_STANDBY_NOT_REWOUND },
        { "^rewind: ", PROBLEM_REWIND_FAILED },
        { "its recovery fails at each start, and", PROBLEM_STANDBY_DAMAGED },
        { "so it needs a new clone", PROBLEM_STANDBY_DAMAGED },
        { "a restart has not repaired its WAL", PROBLEM_STANDBY_DAMAGED },
        { "rejoin=follow allows no repair", PROBLEM_STANDBY_DIVERGED },
        { "pg_rewind cannot remove what", PROBLEM_STANDBY_DIVERGED },
        { "a rewind did not help", PROBLEM_STANDBY_DIVERGED },
        { "pg_rewind needs data checksums", PROBLEM_STANDBY_DIVERGED },
        { "its timeline does not belong to the cluster", PROBLEM_STANDBY_DIVERGED },
        { "the data directory is missing or incomplete", PROBLEM_STANDBY_WITHOUT_DATA },
        { "the data directory belongs to another", PROBLEM_STANDBY_WITHOUT_DATA },
        { "mount or repair its volume", PROBLEM_VOLUME_MISSING },
        { "has run without a volume", PROBLEM_VOLUME_MISSING },
        { "^receives no WAL: ", PROBLEM_RECEIVER_FAILS },
        { "no change of durability can reach", PROBLEM_COMMITS_WAIT_CUT_OFF },
        { "^commits wait", PROBLEM_COMMITS_WAIT },
        { " is refused. Run ", PROBLEM_PASSWORD_REFUSED },
        { " node cleanup ", PROBLEM_OLD_DATA_INSIDE },
        { " --resume ", PROBLEM_SLOT_STRANDED },
        { " --take-out ", PROBLEM_ARCHIVE_REFUSES_FILE },
        { "^this node is a standby", PROBLEM_STANDBY_RECONNECTING },
        { "^the standby updates its replication slots", PROBLEM_STANDBY_RECONNECTING },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const char *words = rows[i].words;
        if (words[0] == '^' ? strstr(text, words + 1) == text : strstr(text, words) != NULL)
            return rows[i].name;
    }
    return PROBLEM_OTHER;
}

static void older_name_problem(struct problem *problem, bool by_sentence)
{
    static const enum problem_name of_kinds[PROBLEM_KINDS] = {
        [PROBLEM_KIND_LOGIN] = PROBLEM_OWN_LOGIN_FAILS,
        [PROBLEM_KIND_SETTINGS] = PROBLEM_CONFIG_ERROR,
        [PROBLEM_KIND_REPLAY_PAUSED] = PROBLEM_REPLAY_PAUSED,
        [PROBLEM_KIND_PARAMETERS] = PROBLEM_REPLAY_NEEDS_PARAMETER,
        [PROBLEM_KIND_NO_REWIND] = PROBLEM_HINTS_NOT_ACTIVE,
        [PROBLEM_KIND_RESTART] = PROBLEM_RESTART_PENDING,
        [PROBLEM_KIND_UPSTREAM] = PROBLEM_COULD_NOT_FOLLOW,
        [PROBLEM_KIND_POOLER] = PROBLEM_POOLER_FAILS,
        [PROBLEM_KIND_ARCHIVE] = PROBLEM_ARCHIVE_COMMAND_HANGS,
        [PROBLEM_KIND_ROOM] = PROBLEM_TOO_FEW_SENDERS,
        [PROBLEM_KIND_UNARCHIVED] = PROBLEM_UNARCHIVED_WAL_MISSING,
        [PROBLEM_KIND_NOTE] = PROBLEM_OTHER_NOTE,
    };

    problem->name = of_kinds[problem->kind];
    if (problem->name == PROBLEM_NONE)
        problem->name = by_sentence ? older_problem_name(problem->text) : PROBLEM_OTHER;
    const char *options = strstr(problem->text, " --");
    if (options && (problem->name == PROBLEM_SLOT_STRANDED || problem->name == PROBLEM_ARCHIVE_REFUSES_FILE ||
                    problem->name == PROBLEM_CHANGE_TASK_FAILS))
        problem->repair = problem_digest(options + 1);
}

void older_problems_name_report(struct report *report, uint32_t format)
{
    for (uint32_t i = 0; i < report->problems.count; i++)
        if (report->problems.list[i].name == PROBLEM_NONE)
            older_name_problem(&report->problems.list[i], format < FORMAT_WITH_NAMES);
    if (format >= FORMAT_WITH_NAMES || report->pg_state == PG_PRIMARY)
        return;
    report->no_stream = older_problem_name(report->waiting);
    if (report->no_stream == PROBLEM_COMMITS_LOST)
        report->no_stream = PROBLEM_STANDBY_KEEPS_DATA;
    else if (report->no_stream == PROBLEM_OTHER)
        report->no_stream = problems_named(&report->problems, PROBLEM_STANDBY_NOT_REWOUND) ? PROBLEM_STANDBY_NOT_REWOUND
                                                                                           : PROBLEM_STANDBY_REJOINING;
}
