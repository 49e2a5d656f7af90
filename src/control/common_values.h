/* common_values.h - what requests check and say about the settings that the cluster holds for its nodes. */
#ifndef RAFTMGR_CONTROL_COMMON_VALUES_H
#define RAFTMGR_CONTROL_COMMON_VALUES_H

#include "control/request.h"

/* Refuses a new value that takes an address or a port of a member. ERR_CONFIG. */
int common_values_check(const struct request *request, const struct common_settings *common, enum common_setting which,
                        struct err *err);
/* Names the nodes whose files win over this setting of the cluster. Returns their number. */
int common_values_tell_files(struct request *request, enum common_setting which);
/* For a node that registers: names the settings that it lacks, because the others have them only in their files. */
void common_values_tell_lacking(struct request *request);

#endif
