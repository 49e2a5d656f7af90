/* upkeep.c - see upkeep.h. A chore that fails is due again at a later status. */
#include "pg/upkeep/upkeep.h"

#include <signal.h>

#include "pg/files/fence_module.h"
#include "pg/files/received.h"
#include "pg/files/restored.h"
#include "pg/files/rewound.h"
#include "pg/files/signal_files.h"

static bool upkeep_is_primary(const struct probe *probe)
{
    return probe->status.state == PG_PRIMARY && !probe->status.from_files;
}

static bool upkeep_has_stopped(const struct probe *probe)
{
    return probe->status.state == PG_STOPPED || probe->status.state == PG_ORPHANS;
}

/* A promotion removes the file. */
static bool upkeep_lacks_signal(const struct probe *probe)
{
    return upkeep_is_primary(probe) && probe->status.conf_present &&
           !signal_files_has_standby(probe->config->data_directory);
}

/* Only a new answer counts: raftmgrd may have begun to receive WAL since the last one. */
static bool upkeep_needs_no_receiver(const struct probe *probe)
{
    return probe->came_to_end;
}

static bool upkeep_has_new_session(const struct probe *probe)
{
    return probe->sessions != probe->upkeep->sessions;
}

static void upkeep_place_signal(struct probe *probe)
{
    (void)signal_files_restore_standby(probe->config, NULL);
}

static void upkeep_note_label(struct probe *probe)
{
    restored_note_own_label(probe->config);
}

static void upkeep_rename_label(struct probe *probe)
{
    restored_remove_own_label(probe->config);
}

static void upkeep_forget_received(struct probe *probe)
{
    probe->came_to_end = false;
    received_forget(probe->config->data_directory);
}

static void upkeep_forget_rewind(struct probe *probe)
{
    rewound_forget_end(probe->config);
}

static void upkeep_renew_hba(struct probe *probe)
{
    if (hba_renew(&probe->hba, probe->postmaster.pid, probe->status.conf.agent_only))
        (void)probe_signal_postmaster(probe, SIGHUP);
}

static const struct chore {
    const char *name;
    void (*run)(struct probe *probe);
    bool (*is_due)(const struct probe *probe);
} chores[] = {
    { "putting standby.signal back", upkeep_place_signal, upkeep_lacks_signal },
    { "noting the label of an exclusive backup", upkeep_note_label, upkeep_is_primary },
    { "renaming that label, as a shutdown does", upkeep_rename_label, upkeep_has_stopped },
    { "removing the folder for received WAL", upkeep_forget_received, upkeep_needs_no_receiver },
    { "forgetting the end of a rewind", upkeep_forget_rewind, upkeep_has_new_session },
    { "renewing the copy of pg_hba.conf", upkeep_renew_hba, upkeep_has_new_session },
};

void upkeep_follow_status(struct probe *probe)
{
    struct upkeep *upkeep = probe->upkeep;

    for (size_t i = 0; i < ARRAY_LEN(chores); i++)
        if (chores[i].is_due(probe))
            chores[i].run(probe);
    if (upkeep->postmaster != probe->postmaster.pid)
        upkeep->config_check.refused = false;
    if (upkeep->state == PG_STANDBY && probe->status.state == PG_PRIMARY)
        upkeep->config_check.checked_at_us = 0; /* it may have values that only a standby needed */
    upkeep->postmaster = probe->postmaster.pid;
    upkeep->state = probe->status.state;
    upkeep->sessions = probe->sessions;
}

static const char *upkeep_ask(struct probe *probe)
{
    if (!config_check_is_due(probe))
        return NULL;
    config_check_begin(probe);
    return config_check_sql();
}

void upkeep_begin(struct upkeep *upkeep, struct probe *probe)
{
    probe->upkeep = upkeep;
    probe->logs_in = fence_module_name_role;
    probe->guest_asks = upkeep_ask;
    probe->guest_answered = config_check_answered;
}

void upkeep_end(struct probe *probe)
{
    hba_share_undo(probe);
    child_kill(probe->upkeep->config_check.program);
}
