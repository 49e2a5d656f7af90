/*
 * node_checks.h - the checks of `rmctl node check`, with repmgr's names, texts and states. Pure.
 *
 * A check is made from the node's view. If there is none, because the daemon does not answer, each check except that of
 * the daemon is UNKNOWN.
 */
#ifndef RAFTMGR_CLI_NODE_CHECKS_H
#define RAFTMGR_CLI_NODE_CHECKS_H

#include "cli/command.h"
#include "cli/show/node_view.h"

/* The exit statuses of a Nagios plugin. */
enum check_status { CHECK_OK, CHECK_WARNING, CHECK_CRITICAL, CHECK_UNKNOWN };

struct check {
    enum check_status status;
    char text[2 * TEXT_SIZE];
    char brief[PATH_SIZE];   /* for Nagios, where it is another text; "": the same one */
    char metrics[TEXT_SIZE]; /* for Nagios, behind the text */
    char options[TEXT_SIZE]; /* --optformat */
    json_t *values;          /* what the text says, as values; owned by the check */
};

struct check_kind {
    const char *name;    /* of the option: "archive-ready" */
    const char *label;   /* in the list of all checks; NULL: it is made only if it is named */
    const char *service; /* for Nagios; NULL: it has no such output */
    enum option_id option;
    bool internal; /* repmgr's programs ask each other: the output is that of --optformat */
    void (*make)(const struct node_view *view, struct check *check);
};

/* In the order of the list; ends with a row without a name. */
extern const struct check_kind check_kinds[];

/* "OK", "WARNING", "CRITICAL" or "UNKNOWN". */
const char *check_status_name(enum check_status status);

/* "SERVICE STATUS: text | metrics". The text is cleared of what would end it for Nagios. */
void check_nagios_line(const char *service, enum check_status status, const char *text, const char *metrics, FILE *out);

/* The request to the daemon has failed because the daemon does not run, or hangs. */
bool check_daemon_is_down(const struct err *err);

/* Makes a check. view NULL: there is none, and err says why. Release the check afterwards. */
void check_make(const struct check_kind *kind, const struct node_view *view, const struct err *err, struct check *ret);
void check_release(struct check *check);

#endif
