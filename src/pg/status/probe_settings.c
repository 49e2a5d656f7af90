/* probe_settings.c - the settings file that the server is to load, and the startup process that has to act on it. See
 * probe.h. */
#include "pg/status/probe.h"

#include <signal.h>

#include "base/clock.h"
#include "base/text.h"
#include "pg/connections/postmaster.h"
#include "pg/status/status.h"

#define WAKE_US (10 * INT64_C(1000000))
#define WAKE_AFTER_US (1 * INT64_C(1000000))
#define WAKE_EVERY_MS 15
#define WAKE_SLOWER 4 /* a pause is this part of the time so far, if that is more: many standbys may call one host */

void probe_wake_startup(struct probe *probe)
{
    if (probe->answer.startup == 0)
        probe->answer.startup = postmaster_find_startup(probe->postmaster.pid);
    pid_t startup = probe->answer.startup;

    if (startup > 0 && instance_has(&probe->instance, startup))
        (void)kill(startup, SIGHUP);
}

/* Goes on for a moment after the stream is there: an upstream that is promoted meanwhile ends the stream of its old
 * timeline once more. */
static void probe_startup_timer(uv_timer_t *timer)
{
    struct probe *probe = timer->data;
    int64_t now = clock_boot_us();
    bool streams = probe->postmaster.role_known && probe->status.receiver_streaming;

    bool has_switched = streams && probe->wake_timeline.no != 0 && probe->status.timeline.no > probe->wake_timeline.no;
    if (now >= probe->wake_until_us || has_switched)
        return;
    uint64_t pause_ms = (uint64_t)(now - probe->wake_since_us) / 1000 / WAKE_SLOWER;
    (void)uv_timer_start(timer, probe_startup_timer, pause_ms > WAKE_EVERY_MS ? pause_ms : WAKE_EVERY_MS, 0);
    if (streams && probe->wake_until_us > now + WAKE_AFTER_US)
        probe->wake_until_us = now + WAKE_AFTER_US;
    if (!streams && probe->postmaster.role_known && probe->status.state == PG_STANDBY)
        probe_wake_startup(probe);
    probe_refresh(probe);
}

/* Other settings, such as the synchronous standbys, do not end the stream. */
static bool probe_keeps_stream(const struct probe *probe, const struct pg_conf *before)
{
    const struct pg_conf *conf = &probe->status.conf;

    return probe->status.receiver_streaming && conf->upstream == before->upstream && conf->source == before->source &&
           token_is(conf->token, before->token) && strcmp(conf->slot, before->slot) == 0;
}

void probe_settings_written(struct probe *probe, uint64_t written)
{
    const struct pg_conf before = probe->status.conf;

    probe->settings_mtime = (struct timespec){ 0 };
    pg_status_read_settings(probe);
    probe->settings_written = written;
    probe->settings_loaded = 0;
    if (!probe->status.conf.upstream || probe_keeps_stream(probe, &before))
        return;
    probe->status.receiver_streaming = false; /* it was the former upstream's; a query will report the new one */
    probe->wake_since_us = clock_boot_us();
    probe->wake_timeline = probe->status.timeline;
    probe->wake_until_us = probe->wake_since_us + WAKE_US;
    (void)uv_timer_start(&probe->wake_timer, probe_startup_timer, WAKE_EVERY_MS, 0);
}

void probe_settings_loaded(struct probe *probe, uint64_t written)
{
    probe->settings_loaded = probe->postmaster_loaded = written;
    probe->confirmed_at_us = clock_boot_us();
    probe->as_written = true;
}

/* The name of a setting that differs from the settings file; "": none does. */
static const char *probe_find_override(const struct probe *probe, const struct status_answer *answer)
{
    const struct pg_conf *conf = &probe->status.conf;
    char wanted[SETTINGS_VALUE_MAX];

    settings_text_sync_names(conf, wanted, sizeof wanted);
    if (strcmp(wanted, answer->sync_names) != 0)
        return "synchronous_standby_names";
    if (answer->upstream_known && strcmp(probe->conninfo, answer->primary_conninfo) != 0)
        return "primary_conninfo";
    return strcmp(conf->slot, answer->primary_slot_name) != 0 ? "primary_slot_name" : "";
}

/* The first requirement only continues what the founder's server had (sync_set_is_inherited()). */
bool probe_requires_standbys(const struct probe *probe)
{
    const struct pg_status *status = &probe->status;

    return status->state == PG_PRIMARY && status->conf.sync_count > 0 && status->conf.requirement_version > 1;
}

/*
 * Each process reads the configuration files by itself, and an idle session only at its next command. The files may
 * have changed by then. So a reload is followed by a new connection, which inherits the postmaster's values. A standby
 * needs none for a reload that has brought a new settings file, which keeps logins out of a failover.
 */
static void probe_check_reload(struct probe *probe, const struct status_answer *answer, bool new_conn)
{
    bool own = answer->in_recovery && answer->conf_written != probe->answer.conf_written &&
               answer->conf_written == probe->settings_written;

    if (new_conn) {
        probe->status.reload_unchecked = false;
    } else if (answer->loaded_us != probe->answer.loaded_us && !own) {
        probe->status.reload_unchecked = true;
        probe->tried_at_us = 0;
        probe_refresh(probe);
    }
}

/*
 * On a primary only a new connection proves that the settings are in force. On a standby an open session is enough, but
 * a detach also waits for the postmaster, because the session may have read the file for an earlier reload. That the
 * settings are not in force is seen by any session that has loaded the present file: ALTER SYSTEM overrides it. And the
 * postmaster has told every session before it accepted the connection that proved them. So a later query without the
 * file's number shows that they were lost.
 */
void probe_check_settings(struct probe *probe, const struct status_answer *answer, bool new_conn)
{
    struct pg_status *status = &probe->status;
    const char *override = probe_find_override(probe, answer);
    bool present = status->conf_present && answer->conf_written == probe->settings_written;
    bool lost = status->conf_present && !present && probe->settings_loaded == probe->settings_written &&
                probe->status_at_us > probe->confirmed_at_us;

    /* If only the open session has confirmed the file, the postmaster may just not have read it yet. */
    if (new_conn && answer->conf_written != 0 && probe->postmaster_loaded != probe->settings_written)
        lost = false;
    if (new_conn)
        probe->postmaster_loaded = answer->conf_written;
    /* A server without any number has lost the file, whether or not this daemon has seen it loaded. */
    lost = lost || (answer->conf_written == 0 && probe_requires_standbys(probe));
    probe_check_reload(probe, answer, new_conn);
    if (lost && !override[0])
        override = "raftmgr.written";
    (void)text_copy(status->overridden, sizeof status->overridden, present || lost ? override : "");
    if (new_conn || (answer->in_recovery && answer->conf_written == probe->settings_written &&
                     probe->postmaster.detached_at_us == 0)) {
        probe->settings_loaded = answer->conf_written;
        probe->as_written = !override[0];
    } else if (status->overridden[0]) {
        probe->as_written = false;
    }
}

struct timeline probe_timeline(struct probe *probe)
{
    struct control control;

    if (probe->postmaster.role_known && probe->status.timeline.no)
        return probe->status.timeline;
    if (control_read(probe->config->data_directory, &control, NULL) == 0)
        return control.timeline;
    return (struct timeline){ 0 };
}
