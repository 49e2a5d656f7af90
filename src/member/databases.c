/* databases.c - what this member reports about single databases: lost or damaged files, and the errors of clients. */
#include "member/parts.h"

#include "base/moment.h"
#include "base/text.h"
#include "core/problems/client_errors.h"

#define ERRORS_LISTED 6 /* the metrics have them all */
#define US_PER_S 1000000

static void databases_add_error(const struct client_error *error, struct problems *problems)
{
    const struct label last = moment_text(error->last_s * US_PER_S);

    problems_add(problems, PROBLEM_CLIENT_ERRORS,
                 "%" PRId64 " %s%s %s%s failed through the server's fault since %s, last at %s: %s (SQLSTATE %s)",
                 error->count, error->at_login ? "login" : "statement", error->count == 1 ? "" : "s",
                 !error->database[0] ? "of clients"
                 : error->at_login   ? "to database "
                                     : "in database ",
                 error->database, moment_text(error->first_s * US_PER_S).text, last.text + strlen("2026-01-31 "),
                 error->text, error->sqlstate);
}

static void databases_list_errors(const struct client_errors *errors, struct problems *problems)
{
    uint32_t listed = 0;
    int64_t others = 0;
    int64_t since_s = INT64_MAX;

    for (const struct client_error *error = errors->list; error < errors->list + errors->count; error++) {
        if (error->sqlstate[0] && listed++ < ERRORS_LISTED) {
            databases_add_error(error, problems);
            continue;
        }
        others += error->count;
        since_s = error->first_s < since_s ? error->first_s : since_s;
    }
    if (others > 0)
        problems_add(problems, PROBLEM_CLIENT_ERRORS,
                     "further logins or statements (%" PRId64
                     ") failed through the server's fault since %s, in other databases or with other errors",
                     others, moment_text(since_s * US_PER_S).text);
}

void manager_list_lost_databases(const struct manager *manager, struct problems *problems)
{
    if (!manager->traits || manager->node.pg.state == PG_ABSENT)
        return;
    if (manager->traits->lost_databases[0])
        problems_add(problems, PROBLEM_DATABASE_FILES_MISSING,
                     "lacks the files of database %s, so no client can connect to it on this node. Rebuild no node "
                     "that still has them",
                     manager->traits->lost_databases);
    findings_list_problems(&manager->traits->findings, problems);
}

/* The other nodes may have lost the same files since their last survey, so status waits for a new one from each. */
void manager_note_lost_databases(struct manager *manager)
{
    const char *lost = manager->traits && manager->traits->known ? manager->traits->lost_databases : "";

    if (lost[0] && strcmp(lost, manager->lost_databases) != 0)
        (void)manager_ask_for_trials(manager);
    (void)text_copy(manager->lost_databases, sizeof manager->lost_databases, lost);
}

void manager_list_client_errors(const struct manager *manager, struct problems *problems)
{
    if (manager->node.pg.module.errors)
        databases_list_errors(manager->node.pg.module.errors, problems);
}
