/*
 * older_problems.h - finds the names of the problems that releases up to 0.5.0 report only as sentences.
 *
 * This is the only code that may search raftmgr's own messages. The sentences are those of released programs, so they
 * never change. It knows the problems on which some code acts, and calls the rest "other".
 */
#ifndef RAFTMGR_CORE_PROBLEMS_OLDER_PROBLEMS_H
#define RAFTMGR_CORE_PROBLEMS_OLDER_PROBLEMS_H

#include "core/messages/report.h"

/* The name for a sentence in the report or the status of such a release. */
enum problem_name older_problem_name(const char *text);

/* Gives a name to everything that has none in a report that was received in this format. */
void older_problems_name_report(struct report *report, uint32_t format);

#endif
