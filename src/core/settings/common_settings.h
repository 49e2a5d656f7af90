/*
 * common_settings.h - the settings of a node that the cluster can hold for all of them: the virtual address, the HTTP
 * port and the poolers. A node uses the cluster's value unless its own file names the setting, even as an empty text.
 */
#ifndef RAFTMGR_CORE_SETTINGS_COMMON_SETTINGS_H
#define RAFTMGR_CORE_SETTINGS_COMMON_SETTINGS_H

#include "base/err.h"
#include "core/types.h"

/* The numbers are those of the bits in reports. */
enum common_setting {
    COMMON_ADDRESS = 0,
    COMMON_HTTP = 1,
    COMMON_POOLERS = 2,
    COMMON_POOLER_CONFIG = 3,
    COMMON_POOLER_PAUSE = 4,
    COMMON_COUNT
};

/* Each is a text, as in a file; "": the cluster does not set it. */
struct common_settings {
    char virtual_address[TEXT_SIZE];
    char http_listen[16];
    char pgbouncer[CONNINFO_SIZE]; /* one a line */
    char pgbouncer_config[TEXT_SIZE];
    char pgbouncer_pause_timeout[16];
};

/* A bit for each setting that a node's file names, and for each of those that is not empty. */
struct common_report {
    uint32_t named, with_value;
    uint32_t http; /* the bits of http_protection.h */
};

struct settings;

const char *common_name(enum common_setting which);
/* COMMON_COUNT: it is none of these. */
enum common_setting common_find(const char *name);
const char *common_get(const struct common_settings *common, enum common_setting which);
/* The field and its size, for the codec. */
char *common_field(struct common_settings *common, enum common_setting which, size_t *ret_size);

/* Takes a value that must suit every host. "" and the default remove it. ERR_CONFIG. */
int common_set(struct common_settings *common, enum common_setting which, const char *value, struct err *err);
/* The same for one line of a file: a pooler joins the others. */
int common_add(struct common_settings *common, enum common_setting which, const char *value, struct err *err);
/* Each value is one that common_set() takes. ERR_CONFIG. */
int common_check(const struct common_settings *common, struct err *err);

/* Puts the cluster's values, or else the defaults, where the node's file is silent. */
void common_apply(const struct common_settings *common, struct settings *settings);
struct common_report common_of_file(const struct settings *settings);

#endif
