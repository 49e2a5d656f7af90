/* format_max.h - the setting format_max, which is kept apart from the other settings of the cluster
 * (core/log/format.h). */
#ifndef RAFTMGR_CONTROL_FORMAT_MAX_H
#define RAFTMGR_CONTROL_FORMAT_MAX_H

#include "control/request.h"

/* Its value for people: a number, or "none". ret_text has SETTING_TEXT_SIZE. */
const char *format_max_text(const struct cluster *cluster, char *ret_text);
/* Accepts only "none", and the value that an earlier release has stored, which an export has too. */
[[nodiscard]] int format_max_check(const struct cluster *cluster, const char *value, struct err *err);
/* One step of a request that sets it. old: its value when the request began. */
void format_max_step(struct request *request, const char *value, const char *old);

#endif
