/* values.h - settings and JSON for a bug report, without the values that can hold a secret. */
#ifndef RAFTMGR_CLI_REPORT_VALUES_H
#define RAFTMGR_CLI_REPORT_VALUES_H

#include "cli/report/redact.h"
#include "core/settings/settings.h"

/* Tell the redactor the names, hosts and directories of this node, and those of the members in a status object. */
void values_allow_settings(struct redactor *redactor, const struct settings *settings);
void values_allow_members(struct redactor *redactor, const json_t *status);

/* Append the line "name = 'value'" for a setting of raftmgr, and for a parameter of PostgreSQL. */
void values_put_setting(const struct redactor *redactor, const char *name, const char *value, struct buf *ret);
void values_put_parameter(const struct redactor *redactor, const char *name, const char *value, struct buf *ret);

/* Redacts every text in an answer of the daemon, in place. */
void values_redact_json(const struct redactor *redactor, json_t *value);

#endif
