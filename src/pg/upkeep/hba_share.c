/* hba_share.c - see hba_share.h. */
#include "pg/upkeep/hba_share.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "pg/files/settings_text.h"
#include "pg/upkeep/upkeep.h"

#define TRIAL_US 5000000
#define RETRY_US 20000000
#define NO_PRIVILEGE "the user of raftmgrd may not read pg_hba_file_rules and pg_file_settings"

static void hba_share_check_soon(struct probe *probe)
{
    probe->upkeep->config_check.checked_at_us = 0;
    probe_refresh(probe);
}

static bool hba_share_has_rules(const struct shared_parameters *shared)
{
    struct shared_parameter row;

    return shared_next_rule(shared->text, &row) != NULL;
}

void hba_share_set(struct probe *probe, uint64_t cluster_id, const struct shared_parameters *shared)
{
    struct hba_share *share = &probe->upkeep->hba_share;

    if (share->owner.cluster_id == cluster_id && share->agreed.version == shared->version)
        return;
    bool matters = hba_share_has_rules(shared) || hba_share_has_rules(&share->agreed);
    (void)hba_find_user(probe->config, share->owner.user, NULL); /* pg_open() has read conninfo before */
    (void)text_copy(share->owner.replication_user, NAME_SIZE, probe->config->replication_user);
    share->owner.cluster_id = cluster_id;
    share->agreed = *shared;
    share->retry_at_us = 0;
    if (matters)
        hba_share_check_soon(probe);
}

int hba_share_try(struct probe *probe, const struct shared_parameter *row, struct err *err)
{
    struct hba_share *share = &probe->upkeep->hba_share;

    if (probe->upkeep->config_check.refused)
        return err_set(err, ERR_REFUSED, NO_PRIVILEGE);
    if (!probe->status.answering)
        return err_set(err, ERR_REFUSED, "PostgreSQL does not answer here: run the command on another node");
    if (strcmp(row->name, SHARED_RULES_STAYING) != 0 && hba_rules_locks_out(&share->owner, row->value))
        return err_set(err, ERR_REFUSED, "the rule could lock out raftmgr or a standby: name the users to reject");
    share->trial = *row;
    share->trial_until_us = clock_boot_us() + TRIAL_US;
    hba_share_check_soon(probe);
    return 0;
}

/* A link stays a link. The text ends with a zero. */
static int hba_share_write(struct probe *probe, const struct buf *text, struct err *err)
{
    char target[PATH_MAX];
    struct stat found;

    if (!realpath(probe->hba.operators_file, target) || stat(target, &found) < 0)
        return err_set_errno(err, errno, "could not look at '%s'", probe->hba.operators_file);
    int failed = file_replace(target, text->bytes, text->length - 1, found.st_mode & ACCESSPERMS, err);
    (void)hba_renew(&probe->hba, probe->postmaster.pid, probe->status.conf.agent_only);
    return failed;
}

static void hba_share_forget(struct hba_share *share)
{
    share->checks = SHARE_IDLE;
    buf_release(&share->before);
    buf_release(&share->written);
}

/* An edit that an operator has made meanwhile stays. Somebody may have caused a reload meanwhile, too. */
void hba_share_undo(struct probe *probe)
{
    struct hba_share *share = &probe->upkeep->hba_share;
    AUTO(buf) now = { 0 };

    if (share->written.length > 0 && file_read_text(probe->hba.operators_file, SETTINGS_BYTES_MAX, &now, NULL) == 0 &&
        strcmp((const char *)now.bytes, (const char *)share->written.bytes) == 0 &&
        hba_share_write(probe, &share->before, NULL) == 0)
        (void)probe_signal_postmaster(probe, SIGHUP);
    hba_share_forget(share);
}

static int hba_share_change(struct probe *probe, const struct shared_parameters *wanted, struct err *err)
{
    struct hba_share *share = &probe->upkeep->hba_share;
    int failed = file_read_text(probe->hba.operators_file, SETTINGS_BYTES_MAX, &share->before, err);

    if (failed)
        return hba_share_has_rules(wanted) ? failed : 0;
    const char *before = (const char *)share->before.bytes;
    buf_init(&share->written, SETTINGS_BYTES_MAX);
    hba_rules_render(&share->owner, before, wanted, &share->written);
    buf_put_u8(&share->written, 0);
    const char *after = (const char *)share->written.bytes;
    if (share->written.failed)
        failed = err_set(err, ERR_TOO_BIG, "pg_hba.conf would be too large");
    else if (hba_rules_lose_access(&share->owner, before, after))
        failed = err_set(err, ERR_REFUSED, "no rule would be left for raftmgr or for replication: add one first");
    else if (strcmp(before, after) != 0) {
        failed = hba_share_write(probe, &share->written, err);
        return failed ? failed : hba_offer(&probe->hba, probe->postmaster.pid, err);
    }
    buf_release(&share->written);
    return failed;
}

static void hba_share_end_trial(struct probe *probe, const char *reason)
{
    struct hba_share *share = &probe->upkeep->hba_share;

    if (share->checks == SHARE_TRIAL)
        hba_share_undo(probe);
    share->trial_until_us = 0;
    share->tried(share->tried_ctx, reason);
}

static void hba_share_note(struct hba_share *share, const char *reason)
{
    (void)text_print(share->rules.problem, sizeof share->rules.problem,
                     "its pg_hba.conf does not have the rules of 'rmctl hba list': %s", reason);
}

static void hba_share_fail(struct probe *probe, const char *reason)
{
    struct hba_share *share = &probe->upkeep->hba_share;

    if (share->checks == SHARE_TRIAL) {
        hba_share_end_trial(probe, reason);
        return;
    }
    hba_share_undo(probe);
    hba_share_note(share, reason);
    share->retry_at_us = clock_boot_us() + RETRY_US;
}

/* Whether there is room is the question of the log: an import removes other rows at the same time. */
static void hba_share_put_trial(const struct hba_share *share, struct shared_parameters *wanted)
{
    const char *value = share->trial.value;
    struct shared_parameter row;

    if (strcmp(share->trial.name, SHARED_RULES_STAYING) != 0) {
        while (!shared_set(wanted, share->trial.name, value[0] ? value : NULL) && shared_next(wanted->text, &row))
            (void)shared_set(wanted, row.name, NULL);
        return;
    }
    for (const char *at = shared_next_rule(share->agreed.text, &row); at && *value; at = shared_next_rule(at, &row))
        if (*value++ == '0')
            (void)shared_set(wanted, row.name, NULL);
}

void hba_share_begin(struct probe *probe)
{
    struct hba_share *share = &probe->upkeep->hba_share;
    struct shared_parameters wanted = share->agreed;
    struct err err = { 0 };
    bool trial = share->trial_until_us != 0;

    hba_share_undo(probe); /* the session of the last check may have been lost */
    if (!share->owner.cluster_id || !probe->hba.operators_file[0] || probe->status.conf.agent_only ||
        (!trial && clock_boot_us() < share->retry_at_us))
        return;
    share->checks = trial ? SHARE_TRIAL : SHARE_AGREED;
    share->version = wanted.version;
    if (trial)
        hba_share_put_trial(share, &wanted);
    if (hba_share_change(probe, &wanted, &err) < 0)
        hba_share_fail(probe, err.text);
}

bool hba_share_answered(struct probe *probe, const char *error)
{
    struct hba_share *share = &probe->upkeep->hba_share;
    bool changed = share->written.length > 0;
    char reason[TEXT_SIZE];

    if (!error || share->checks == SHARE_IDLE) {
        hba_share_undo(probe);
    } else if (error[0] && (changed || share->checks == SHARE_TRIAL)) {
        (void)text_print(reason, sizeof reason, "PostgreSQL finds an error in pg_hba.conf: %s",
                         error + strspn(error, "0123456789 "));
        hba_share_fail(probe, reason);
    } else if (share->checks == SHARE_TRIAL) {
        hba_share_end_trial(probe, "");
    } else {
        if (changed || (!share->reloaded && hba_share_has_rules(&share->agreed)))
            (void)probe_signal_postmaster(probe, SIGHUP);
        share->reloaded = true;
        share->rules.loaded = share->version;
        share->rules.problem[0] = '\0';
        hba_share_forget(share);
        return false;
    }
    return changed;
}

static bool hba_share_list(struct hba_share *share, const char *path, enum hba_listed which)
{
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    if (hba_read(path, &text, NULL) < 0)
        return false;
    buf_put_u8(&text, 0);
    if (!text.failed)
        hba_rules_list(&share->owner, (const char *)text.bytes, which, &share->rules);
    return !text.failed;
}

/*
 * A file with rules for its own host alone is no sign by itself: a new cluster has one. It is if it has replaced one
 * that let clients in, or if it refuses raftmgr too. What the server has not loaded yet changes nothing.
 */
static void hba_share_judge(struct probe *probe)
{
    struct hba_share *share = &probe->upkeep->hba_share;
    bool refused = probe->status.login == LOGIN_NO_RULE;
    struct stat file;
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    if (stat(probe->hba.operators_file, &file) < 0 || hba_read(probe->hba.operators_file, &text, NULL) < 0)
        return;
    buf_put_u8(&text, 0);
    enum hba_entry entry = text.failed ? HBA_OPEN : hba_rules_find_entry(&share->owner, (const char *)text.bytes);
    if (!refused && probe->conn && file.st_mtime > probe->answer.loaded_s)
        return;
    share->was_open = share->was_open || entry == HBA_OPEN;
    share->rules.shut = entry != HBA_OPEN && (entry != HBA_LOCAL || refused || share->was_open);
    share->rules.local = entry == HBA_LOCAL && !refused;
}

void hba_share_look(struct probe *probe)
{
    struct hba_share *share = &probe->upkeep->hba_share;

    if (share->trial_until_us != 0 && clock_boot_us() > share->trial_until_us)
        hba_share_end_trial(probe, "PostgreSQL has not checked the rule in time: try again, or on another node");
    if (probe->upkeep->config_check.refused && hba_share_has_rules(&share->agreed))
        hba_share_note(share, NO_PRIVILEGE);
    if (share->written.length > 0 || !share->owner.cluster_id)
        return;
    share->owner.continues = hba_continues(probe->config);
    hba_share_judge(probe);
    if (!share->ident_file[0] || !probe->status.answering)
        return;
    share->rules.count = 0;
    share->rules.known = hba_share_list(share, probe->hba.operators_file, HBA_CLIENTS);
    (void)hba_share_list(share, share->ident_file, HBA_IDENT); /* a server runs without it */
    (void)hba_share_list(share, probe->hba.operators_file, HBA_INTERNAL);
}
