/*
 * repmgr.h - what repmgr has, and what rmctl has for it: the rows of repmgr.def. Scripts and fingers know repmgr's
 * words, often at night, so each of them works or names what does its job.
 */
#ifndef RAFTMGR_CLI_REPMGR_H
#define RAFTMGR_CLI_REPMGR_H

#include "cli/command.h"

/* The version of repmgr that has these commands, options and outputs. */
#define REPMGR_VERSION "5.3.3"
#define REPMGR_VERSION_NUMBER "50303"

enum repmgr_answer { REPMGR_SAME, REPMGR_BETTER, REPMGR_REPLACED, REPMGR_REFUSED };

struct repmgr_row {
    const char *name; /* "standby clone", "standby_promote", "ERR_DB_CONN" */
    enum repmgr_answer answer;
    const char *text; /* "" if there is nothing to say */
    int number;       /* of an exit status */
};

/* Each list ends with a row without a name. */
extern const struct repmgr_row repmgr_actions[];
extern const struct repmgr_row repmgr_events[];
extern const struct repmgr_row repmgr_statuses[];

/* What does the job of words that are no command: an action of repmgr, a retired one, or a habit. NULL: not known. */
const char *repmgr_instead(const char *first, const char *second);
/* Why commands that accept this option of repmgr have no use for it; NULL: each command uses it. */
const char *repmgr_why_unneeded(int option);
/* Finds the next event in a value of event_notifications that only repmgr has, and moves *at behind it. The text says
 * what replaces the event. False: there is no more. */
bool repmgr_next_lost_event(const char **at, char *ret_text, size_t size);
/* Names the options on the command line that have no effect, and says why. */
void repmgr_say_unneeded(const struct cli *cli);

#endif
