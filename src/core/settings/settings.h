/*
 * settings.h - raftmgr.conf as values, and the cluster's settings as text.
 *
 * The rows are in settings.def. A node's settings are kept in its file. The cluster's settings (struct policy) are kept
 * in the log, and only the founder's file gives their first values. A file is read in three steps, so that this part
 * stays pure:
 *
 *     settings_begin(&reader, &settings);
 *     ini_load(path, settings_accept, &reader, &err);
 *     settings_finish(&reader, &err);
 *
 * Then reader.notes holds errors, warnings and notices for the operator.
 */
#ifndef RAFTMGR_SETTINGS_H
#define RAFTMGR_SETTINGS_H

#include "base/err.h"
#include "base/ini.h"
#include "core/settings/policy.h"
#include "core/types.h"

#define PEER_PORT_DEFAULT 7654
#define HTTP_PORT_DEFAULT 8008 /* Patroni's */
#define SETTINGS_NOTES_MAX 96
#define SETTINGS_ROWS_MAX 128
#define SETTING_TEXT_SIZE 4096 /* any value as text fits */

enum status_access { STATUS_OWNER, STATUS_EVERYONE };
enum rejoin { REJOIN_FOLLOW, REJOIN_REWIND, REJOIN_CLONE };
enum pre_demote_failure { PRE_DEMOTE_IGNORE, PRE_DEMOTE_REFUSE };
enum failover_mode { FAILOVER_AUTOMATIC, FAILOVER_MANUAL };

/* The node's settings, each under its name in the file. A choice is the index of its word (node_kind: enum node_kind,
 * rejoin: enum rejoin, log_level: enum log_level, start_latch, shutdown_switchover, nosync and noloadbalance: bool,
 * failover: enum failover_mode, status_access: enum status_access, pre_demote_failure: enum pre_demote_failure). */
struct settings {
#define SETTING_FIELD_INT(name) int32_t name;
#define SETTING_FIELD_DURATION(name) uint32_t name;
#define SETTING_FIELD_NAME(name) char name[NAME_SIZE];
#define SETTING_FIELD_TEXT(name) char name[CONNINFO_SIZE];
#define SETTING_FIELD_PATH(name) char name[PATH_SIZE];
#define SETTING_FIELD_ADDRESS(name) char name[ADDRESS_SIZE];
#define SETTING_FIELD_HTTP_ADDRESS(name) char name[ADDRESS_SIZE];
#define SETTING_FIELD_ADDRESSES(name) char name[CONNINFO_SIZE];
#define SETTING_FIELD_MAPPINGS(name) char name[SETTING_TEXT_SIZE]; /* OLD=NEW, one a line */
#define SETTING_FIELD_LINES(name) char name[CONNINFO_SIZE];        /* one a line */
#define SETTING(name, type, fallback, min, max, reload, text) SETTING_FIELD_##type(name)
#define CHOICE(name, fallback, words, reload, text) uint32_t name;
#include "core/settings/settings.def"
    struct policy policy;
    bool in_file[SETTINGS_ROWS_MAX]; /* by row: the file names it */
};

enum setting_type {
    TYPE_INT,      /* int32_t */
    TYPE_COUNT,    /* uint32_t */
    TYPE_DURATION, /* uint32_t, milliseconds */
    TYPE_SIZE,     /* uint64_t, bytes */
    TYPE_CHOICE,   /* uint32_t, index of the word */
    TYPE_NAME,     /* texts from here on; bounds are their lengths */
    TYPE_TEXT,
    TYPE_PATH,         /* absolute */
    TYPE_ADDRESS,      /* host:port */
    TYPE_HTTP_ADDRESS, /* the same, with another default port */
    TYPE_ADDRESSES,    /* a list of them */
    TYPE_LINES,        /* each setting adds one, from here on */
    TYPE_MAPPINGS,     /* OLD=NEW, absolute paths */
};

enum setting_scope { SCOPE_NODE, SCOPE_CLUSTER };

/* A row of settings.def. */
struct setting {
    const char *name;
    const char *fallback; /* as text; "" = not set */
    const char *words;    /* of a choice, as in settings.def; NULL for others */
    const char *text;     /* what it does */
    int64_t min, max;
    size_t offset; /* in struct settings */
    size_t size;   /* of the field there */
    uint8_t type;  /* enum setting_type */
    uint8_t scope; /* enum setting_scope */
    bool reload;   /* node scope: SIGHUP puts a change into effect; false: a restart is needed */
};

enum note_level {
    NOTE_ERROR,
    NOTE_WARNING,
    NOTE_LOST,  /* a warning: this value does something in repmgr, and nothing here */
    NOTE_NOTICE /* a parameter of repmgr that is not needed here */
};

struct settings_note {
    enum note_level level;
    char text[2 * TEXT_SIZE];
};

struct settings_reader {
    struct settings *settings;
    uint32_t error_count;
    uint32_t note_count;
    uint32_t left_out; /* notes that did not fit: the last note says so */
    bool literal;      /* settings_doubt() is not asked */
    struct settings_note notes[SETTINGS_NOTES_MAX];
};

/* Fills *settings with the defaults. Required ones are empty. */
void settings_init(struct settings *settings);

/* Starts with the defaults and no note. The reader borrows *settings until settings_finish(). */
void settings_begin(struct settings_reader *reader, struct settings *settings);
/* An ini_accept whose context is the reader: takes one line of the file. A bad value becomes an error note. The
 * function always returns 0, so that all errors of the file are reported. */
int settings_accept(void *context, const struct ini_entry *entry, struct err *err);
/* Derives the settings that are not set from others (settings_derive()), and checks the settings against each other.
 * ERR_CONFIG if there is an error note; err has the first one, and the number of the others. */
int settings_finish(struct settings_reader *reader, struct err *err);

/* Takes one value from text. Checks its bounds, but not its relations to other settings. ERR_CONFIG. */
int settings_put(struct settings *settings, const struct setting *row, const char *value, struct err *err);
/* Refuses a value that settings_put() takes, and that is hardly what its writer means. ERR_CONFIG. */
int settings_doubt(const struct setting *row, const char *value, struct err *err);
/* Checks the bounds of a present value; only for numbers and choices. ERR_CONFIG. */
int settings_within(const struct settings *settings, const struct setting *row, struct err *err);
/* Derives peer_advertise and control_socket from other settings, where they are not set. */
void settings_derive(struct settings *settings);

/* The socket through which every local user may read the status. Its name comes from the control socket, since several
 * daemons may have theirs in one directory. Size PATH_SIZE. */
void settings_status_socket(const struct settings *settings, char *ret_path);

/* A node's name is ASCII without blanks, quotes, backslashes, commas, parentheses or '*'. */
bool name_is_plain(const char *name);
#define NAME_RULE "must be ASCII without blanks, quotes, backslashes, commas, parentheses or '*'"
/* The text has no line breaks or escape characters. */
bool text_is_line(const char *text);
/* The connection string has a password, in any spelling. */
bool settings_has_password(const char *conninfo);

/* Checks the settings of a node against each other. ERR_CONFIG with the reason and the remedy. */
int settings_check(const struct settings *settings, struct err *err);

/* Checks the settings of the cluster: their bounds, and against each other (G1). ERR_CONFIG. */
int settings_policy_check(const struct policy *policy, struct err *err);
/* Warns of settings that are allowed but unwise; false and "": there are none. */
bool settings_policy_warning(const struct policy *policy, char *ret_text, size_t size);
/* Fills *policy with the defaults. */
void settings_policy_init(struct policy *policy);
/* Changes one setting of the cluster by name, and checks all of them. *policy is untouched on failure. ERR_NOT_FOUND:
 * there is no such setting. ERR_REFUSED: it is a node's setting. ERR_CONFIG: the value is not valid. */
int settings_policy_set(struct policy *policy, const char *name, const char *value, struct err *err);
/* One setting of the cluster as text ("2s"); size SETTING_TEXT_SIZE is always enough. ERR_NOT_FOUND. */
int settings_policy_get(const struct policy *policy, const char *name, char *ret_text, size_t size);
/* "failure_timeout is 2s in the cluster and 5s in the file, ..."; false and "": both are the same. */
bool settings_policy_diff(const struct policy *agreed, const struct policy *file, char *ret_text, size_t size);

/* Takes the node's settings over that need no restart. */
void settings_reload(struct settings *running, const struct settings *file);
/* The names of the node's settings that have changed and need a restart, separated by blanks; false and "": none. */
bool settings_need_restart(const struct settings *running, const struct settings *file, char *ret_names, size_t size);

/* All rows, in the order of the file, then NULL. */
const struct setting *settings_row(size_t index);
const struct setting *settings_find(const char *name);
#define settings_in_file(settings, row) ((settings)->in_file[(row)-settings_row(0)])
/* The heading directly above the row with this index; NULL: there is none. */
const char *settings_heading(size_t index);
/* A setting's value as text, as it could stand in the file, without quotes. */
void settings_get(const struct settings *settings, const struct setting *row, char *ret_text, size_t size);
/* The values of a setting that may stand in the file several times, one a line. NULL: it stands there once. */
const char *settings_lines(const struct settings *settings, const struct setting *row);
/* A bound of this row as text: "2s", "0", "1MB"; "" for rows without such bounds. For the manual and for errors. */
void settings_bound_text(const struct setting *row, int64_t bound, char *ret_text, size_t size);
/* The parameters of repmgr that do nothing here, then NULL; *ret_why gets the reason ("" for names repmgr gave up). */
const char *settings_repmgr_row(size_t index, const char **ret_why);

/* What a line with a parameter of repmgr means here. */
enum repmgr_meaning {
    REPMGR_UNKNOWN,  /* repmgr has no such parameter */
    REPMGR_OBSOLETE, /* repmgr has given the name up */
    REPMGR_UNNEEDED, /* raftmgr does by itself what the value is for, or the value is repmgr's default */
    REPMGR_LOST,     /* the value would have done something that does not happen here */
};
/* *ret_why gets the reason, with what replaces the parameter. It is untouched for the first two. */
enum repmgr_meaning settings_repmgr_meaning(const char *name, const char *value, const char **ret_why);

/* Reads a number of bytes, such as "1048576" or "10MB". */
bool settings_read_size(const char *text, uint64_t *ret_bytes);
/* Reads a time with its unit, such as "90min". */
bool settings_read_duration(const char *text, uint64_t *ret_ms);
int settings_read_flag(const char *value); /* 1 or 0, or -1 if it is no boolean */

/* Reads "host", "host:port" or "[v6]:port", and writes it with a port. False: it is none
 * of these, or it does not fit. */
bool settings_address(const char *text, uint16_t port_default, char *ret_address, size_t size);
/* Copies the next address of a list such as `join`, and moves *at behind it. False: the list has ended. */
bool settings_next_address(const char **at, char *ret_address, size_t size);

#endif
