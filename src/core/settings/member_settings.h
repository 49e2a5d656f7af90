/*
 * member_settings.h - the settings of a member that are in its file and that operators can also change for the whole
 * cluster: priority, failover, location, nosync, noloadbalance, recovery_min_apply_delay, upstream_node_id, vote and
 * peer_advertise.
 */
#ifndef RAFTMGR_CORE_SETTINGS_MEMBER_SETTINGS_H
#define RAFTMGR_CORE_SETTINGS_MEMBER_SETTINGS_H

#include "core/log/command.h"
#include "core/settings/settings.h"

/* Sets `which` and the value in *ret. ERR_NOT_FOUND: there is no such setting. ERR_REFUSED: it is changed elsewhere.
 * ERR_CONFIG: the value is not valid. */
int member_settings_read(const char *name, const char *value, struct command_member_set *ret, struct err *err);
/* The member's value as text; "" for settings that are none of these. size: SETTING_TEXT_SIZE. */
void member_settings_get(const struct member *member, const char *name, char *ret_text, size_t size);
/* The same if an operator has set the value; else false. */
bool member_settings_set(const struct member *member, const char *name, char *ret_text, size_t size);
struct member_values member_settings_of_file(const struct settings *file);
/* "priority is 7 in the cluster and 100 in the file, ..."; false and "": an operator has set nothing else. */
bool member_settings_diff(const struct member *member, const struct settings *file, char *ret_text, size_t size);

#endif
