/* timeouts.h - "rmctl config set timeouts NAME": sets of timeouts that suit each other, and change in one step. */
#ifndef RAFTMGR_CORE_SETTINGS_TIMEOUTS_H
#define RAFTMGR_CORE_SETTINGS_TIMEOUTS_H

#include "core/settings/settings.h"

#define TIMEOUTS_SETTING "timeouts"
#define TIMEOUTS_DEFAULT "default"

/* Returns the name of each setting that belongs to such a set, and NULL after the last one. */
const char *timeouts_setting(size_t index);
/* Returns the value of that setting for virtual machines. */
const char *timeouts_for_vm(size_t index);
/* Applies a set. ERR_CONFIG, and nothing changes: the name is unknown, or the set conflicts with another setting. */
int timeouts_set(struct policy *policy, const char *name, struct err *err);
/* Returns the name of the set that is in effect, or "custom". */
const char *timeouts_name(const struct policy *policy);

#endif
