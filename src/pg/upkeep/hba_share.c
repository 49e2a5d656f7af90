/* hba_share.c - see hba_share.h. */
#include "pg/upkeep/hba_share.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/discreet.h"
#include "base/file.h"
#include "base/text.h"
#include "pg/files/settings_text.h"
#include "pg/upkeep/upkeep.h"

#define TRIAL_US 60000000 /* a busy host may need long */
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
    shared_copy(&share->agreed, shared);
    share->owner.unreported = shared_rules_are_reported(shared) ? NULL : &share->agreed;
    share->retry_at_us = 0;
    config_watch_stir(probe);
    if (matters)
        hba_share_check_soon(probe);
}

int hba_share_try(struct probe *probe, struct err *err)
{
    struct hba_share *share = &probe->upkeep->hba_share;
    struct shared_parameter row;

    if (probe->upkeep->config_check.refused)
        return err_set(err, ERR_REFUSED, NO_PRIVILEGE);
    if (!probe->status.answering)
        return err_set(err, ERR_REFUSED, "PostgreSQL does not answer here: run the command on another node");
    for (const char *at = probe->upkeep->trial.text; (at = shared_next_rule(at, &row)) != NULL;) {
        struct shared_parameter kept = row;
        if (!hba_rules_locks_out(&share->owner, row.value) || shared_find_rule(&share->agreed, &kept))
            continue;
        (void)text_copy(probe->upkeep->suspect, sizeof probe->upkeep->suspect, row.name);
        return err_set(err, ERR_REFUSED, "the rule could lock out raftmgr or a standby: name the users to reject");
    }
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
    hba_renew(&probe->hba, probe->postmaster.pid, probe->status.conf.agent_only);
    probe->hba.stale_since_us = 0; /* the caller knows whether a reload is due */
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

/* The server may have read raftmgr's copy, whose lines have other numbers than those that were written. */
static void hba_share_find_suspect(struct probe *probe, const char *file, long number)
{
    struct shared_parameter row;
    char line[2 * SHARED_VALUE_SIZE];
    AUTO(buf) text = { 0 };

    if (file_read_text(file, SETTINGS_BYTES_MAX, &text, NULL) < 0)
        return;
    const char *at = (const char *)text.bytes;
    while (--number > 0 && strchr(at, '\n'))
        at = strchr(at, '\n') + 1;
    (void)text_print(line, sizeof line, "%.*s", (int)strcspn(at, "\n"), at);
    if (!shared_tidy_rule(line, row.value) && shared_find_rule(&probe->upkeep->trial, &row))
        (void)text_copy(probe->upkeep->suspect, sizeof probe->upkeep->suspect, row.name);
}

static bool hba_share_list(const struct hba_share *share, const char *path, enum hba_listed which,
                           struct login_rules *rules)
{
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    if (hba_read(path, &text, NULL) < 0)
        return false;
    buf_put_u8(&text, 0);
    if (!text.failed)
        hba_rules_list(&share->owner, (const char *)text.bytes, which, rules);
    return !text.failed;
}

static void hba_share_list_all(struct probe *probe)
{
    struct hba_share *share = &probe->upkeep->hba_share;

    if (!share->ident_file[0] || !probe->status.answering)
        return;
    struct login_rules rules = share->rules; /* a report may be sent while the files are read */
    rules.count = 0;
    rules.known = hba_share_list(share, probe->hba.operators_file, HBA_CLIENTS, &rules);
    (void)hba_share_list(share, share->ident_file, HBA_IDENT, &rules); /* a server runs without it */
    (void)hba_share_list(share, probe->hba.operators_file, HBA_INTERNAL, &rules);
    share->rules = rules;
}

void hba_share_begin(struct probe *probe)
{
    struct hba_share *share = &probe->upkeep->hba_share;
    struct err err = { 0 };
    bool trial = share->trial_until_us != 0;

    hba_share_undo(probe); /* the session of the last check may have been lost */
    if (!share->owner.cluster_id || !probe->hba.operators_file[0] || probe->status.conf.agent_only ||
        (!trial && clock_boot_us() < share->retry_at_us))
        return;
    share->checks = trial ? SHARE_TRIAL : SHARE_AGREED;
    share->version = share->agreed.version;
    if (hba_share_change(probe, trial ? &probe->upkeep->trial : &share->agreed, &err) < 0)
        hba_share_fail(probe, err.text);
}

bool hba_share_answered(struct probe *probe, const char *file, const char *error)
{
    struct hba_share *share = &probe->upkeep->hba_share;
    bool changed = share->written.length > 0;
    char reason[TEXT_SIZE];

    if (!error || share->checks == SHARE_IDLE) {
        hba_share_undo(probe);
    } else if (error[0] && (changed || share->checks == SHARE_TRIAL)) {
        const char *words = error + strspn(error, "0123456789 ");
        const size_t used = text_print(reason, sizeof reason, "PostgreSQL finds an error in pg_hba.conf: ");
        if (share->checks == SHARE_TRIAL)
            hba_share_find_suspect(probe, file, strtol(error, NULL, 10));
        if (share->checks == SHARE_TRIAL && probe->upkeep->suspect[0]) /* the caller has sent that rule */
            (void)text_append(reason, sizeof reason, words);
        else
            discreet_config_error(words, reason + used, sizeof reason - used);
        hba_share_fail(probe, reason);
    } else if (share->checks == SHARE_TRIAL) {
        hba_share_end_trial(probe, "");
    } else {
        if (changed || (!share->reloaded && hba_share_has_rules(&share->agreed)))
            (void)probe_signal_postmaster(probe, SIGHUP);
        share->reloaded = true;
        if (changed)
            hba_share_list_all(probe); /* the others take the list for that of this version */
        share->rules.loaded = share->version;
        share->rules.problem[0] = '\0';
        hba_share_forget(share);
        return false;
    }
    return changed;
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
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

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

    if (share->trial_until_us != 0 && (clock_boot_us() > share->trial_until_us || !probe->postmaster.pid))
        hba_share_end_trial(probe, "PostgreSQL has not checked the rule in time: try again, or on another node");
    else if (share->trial_until_us != 0 && !probe->upkeep->config_check.refused)
        hba_share_check_soon(probe); /* the session of the last check may have been lost */
    if (probe->upkeep->config_check.refused && hba_share_has_rules(&share->agreed))
        hba_share_note(share, NO_PRIVILEGE);
    if (share->written.length > 0 || !share->owner.cluster_id)
        return;
    share->owner.continues = hba_continues(probe->config);
    hba_share_judge(probe);
    hba_share_list_all(probe);
}
