/* identity_keeper.c - see identity_keeper.h. */
#include "daemon/membership/identity_keeper.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/text.h"
#include "daemon/common/event_log.h"
#include "pg/files/identity_file.h"
#include "pg/node_config.h"

#define WRITE_AGAIN_US INT64_C(10000000)
#define AS_WRITTEN_VARIABLE "RAFTMGRD_AS_WRITTEN"

static bool gives_up;   /* this daemon has removed the record, */
static bool as_written; /* or the one that has executed it has */

struct ignored {
    char name[TEXT_SIZE];
    char others[TEXT_SIZE];
};

static void identity_keeper_note(void *ctx, const char *name, const char *written, const char *kept)
{
    struct ignored *ignored = ctx;

    event_log(EVENT_CONFIG_NOTICE, "text=%s",
              log_quoted(text_of("%s '%.200s' in raftmgr.conf is ignored, because this member has joined with "
                                 "another identity: it keeps '%.200s'",
                                 name, written, kept)
                             .text)
                  .text);
    if (strcmp(name, "node_name") == 0)
        (void)text_print(ignored->name, TEXT_SIZE,
                         "node_name '%s' in its file is ignored: a node keeps the name with which it has joined, '%s'",
                         written, kept);
    else if (strcmp(name, "node_id") == 0 || strcmp(name, "node_kind") == 0)
        text_add(ignored->others, TEXT_SIZE, ", and ", "%s = %s instead of %s", name, written, kept);
}

static void identity_keeper_tell(const struct ignored *ignored, struct manager *manager)
{
    char text[TEXT_SIZE] = "";

    if (ignored->others[0])
        (void)text_print(text, sizeof text,
                         "its raftmgr.conf has %s, which is ignored: correct the file, and reload raftmgrd. If this "
                         "host is a copy of a member, stop raftmgrd and run \"rmctl node forget\"",
                         ignored->others);
    manager_problem(manager, SOURCE_IDENTITY, text);
    manager_problem(manager, SOURCE_NODE_NAME, ignored->name);
}

void identity_keeper_report(const char *config_path, struct manager *manager)
{
    struct ignored ignored = { 0 };

    node_config_find_ignored(config_path, identity_keeper_note, &ignored);
    identity_keeper_tell(&ignored, manager);
}

static bool identity_keeper_is_other(const struct settings *settings, const struct member *self)
{
    return settings->node_id != self->node_id || strcmp(settings->node_name, self->name) != 0 ||
           (settings->node_kind == NODE_WITNESS) != (self->kind == NODE_WITNESS);
}

/* Puts the log's row in the place of what a wrong raftmgr.conf has said. */
static void identity_keeper_correct(struct settings *settings, const struct member *self)
{
    if (settings->node_id != self->node_id || (settings->node_kind == NODE_WITNESS) != (self->kind == NODE_WITNESS)) {
        (void)text_copy(settings->peer_advertise, sizeof settings->peer_advertise, self->address);
        (void)text_copy(settings->conninfo, sizeof settings->conninfo, self->conninfo);
    }
    if (self->kind == NODE_WITNESS)
        settings->data_directory[0] = settings->config_directory[0] = '\0';
    settings->node_id = self->node_id;
    settings->node_kind = self->kind;
    (void)text_copy(settings->node_name, sizeof settings->node_name, self->name);
}

bool identity_keeper_finds_copy(const struct settings *settings, char ret_problem[TEXT_SIZE])
{
    char name[NAME_SIZE];

    if (!identity_file_is_foreign(settings, name))
        return false;
    (void)text_print(ret_problem, TEXT_SIZE,
                     "an admission of its own, because its state directory is that of %s. If this host is a copy, run "
                     "\"rmctl %s register --force\". Otherwise correct node_id in raftmgr.conf",
                     name, settings->node_kind == NODE_WITNESS ? "witness" : "standby");
    return true;
}

void identity_keeper_begin(void)
{
    as_written = getenv(AS_WRITTEN_VARIABLE) != NULL;
    (void)unsetenv(AS_WRITTEN_VARIABLE);
}

int identity_keeper_give_up(const char *state_directory, struct err *err)
{
    int failed = file_drop(our_file_path(OUR_FILE_IDENTITY, state_directory).text, err);

    gives_up = !failed;
    return failed;
}

void identity_keeper_end(void)
{
    if (gives_up)
        (void)setenv(AS_WRITTEN_VARIABLE, "1", 1);
}

bool identity_keeper_turn(const struct identity *identity, struct manager *manager, int64_t now_us)
{
    static struct settings agreed; /* too large for the stack */
    static uint64_t recorded_raft_id;
    static int64_t next_at_us;
    struct err err = { 0 };

    identity_file_end_lookups();
    if (as_written || recorded_raft_id == identity->raft_id || now_us < next_at_us)
        return false;
    const struct member *self = cluster_member_by_raft(manager_known_cluster(manager), identity->raft_id);
    if (!self)
        return false;
    agreed = *identity->settings;
    identity_keeper_correct(&agreed, self);
    int changed = identity_file_write(&agreed, identity->cluster_id, identity->raft_id, &err);
    if (changed < 0) {
        event_log(EVENT_STATE_FAILED, "error=%s", log_quoted(err.text).text);
        next_at_us = now_us + WRITE_AGAIN_US;
        return false;
    }
    recorded_raft_id = identity->raft_id;
    /* If the record was there and has had no effect, another start would not help either. */
    return changed && identity_keeper_is_other(identity->settings, self);
}
