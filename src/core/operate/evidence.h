/*
 * evidence.h - checks that the fault lies where a command acts, and not in something else that looks the same.
 *
 * A function with a text returns NULL if the reports show that, or else the condition that is not met. offer_judge() is
 * the only caller. A member that is passed has a recent report.
 */
#ifndef RAFTMGR_CORE_OPERATE_EVIDENCE_H
#define RAFTMGR_CORE_OPERATE_EVIDENCE_H

#include "core/operate/sight.h"

/* Returns whether any member gets reports from this one. */
bool evidence_is_heard(const struct sight *sight, const struct member *member);
/* The report that has raised a problem describes the present. */
const char *evidence_is_current(const struct sight *sight, const struct member *reporter);
const char *evidence_for_restart(const struct sight *sight, enum problem_name problem, const struct member *member);
/* The errors of the primary's clients show no damage, and the member knows of nothing that it could not remove. */
const char *evidence_for_cleanup(const struct sight *sight, const struct member *member);
/* The copy would not fail for a cause outside the standby's data. */
const char *evidence_for_rebuild(const struct sight *sight, const struct member *member);
/* The target is free of the primary's faults. */
const char *evidence_for_switchover(const struct sight *sight, const struct member *to);
/* The primary may not be serving clients unseen, behind a broken link or a daemon that cannot report. */
const char *evidence_for_promotion(const struct sight *sight);
/* For a command that gives up on a member, on durability or on a timeout: packet loss does not explain the state. */
const char *evidence_excludes_loss(const struct sight *sight);

#endif
