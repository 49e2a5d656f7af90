/*
 * replay.c - lets the candidate recover to the target, and finds out where it stands then.
 *
 * It runs as a standby, so it waits at the end of its WAL and never ends recovery by itself.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "core/words/units.h"
#include "pg/files/control.h"
#include "pg/files/parameters.h"
#include "worker/restore/recovery.h"

#define LOOK_US 50000
#define END_US (3 * SECOND_US) /* without new WAL for so long, it has ended, unless the primary has more */
#define STARTS_MAX 8

#define STANDING_SQL                                                                                                   \
    "SELECT pg_last_wal_replay_lsn(), (extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000000)::int8"           \
    ", pg_is_wal_replay_paused(), EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup'"       \
    " AND wait_event = 'RecoveryRetrieveRetryInterval')"                                                               \
    ", (SELECT string_agg(setting, ' ' ORDER BY name) FROM pg_settings WHERE name IN " PARAMETERS_SQL ")"

struct standing {
    struct lsn replayed;
    int64_t commit_us; /* 0: none since the server's start */
    bool paused;
    bool starved;
    bool ended; /* the WAL has, before any target */
    struct parameters parameters;
};

/* The end of the archive has no name for PostgreSQL, and never comes while the primary writes. */
static struct lsn replay_goal(const struct restore *restore)
{
    const struct change_wish *wish = &restore->work->order.wish;

    if (wish->target_kind == TARGET_LATEST)
        return restore->present;
    return wish->target_kind == TARGET_LSN ? wish->target_lsn : (struct lsn){ 0 };
}

/* A target's position is where the restored WAL ends. A target's time is the last one that is restored. */
static void replay_put_target(const struct restore *restore, struct lsn goal, struct buf *lines)
{
    const struct change_wish *wish = &restore->work->order.wish;
    enum target_kind kind = goal.at != 0 ? TARGET_LSN : wish->target_kind;
    time_t seconds = (time_t)(wish->target_us / SECOND_US);
    char text[NAME_SIZE];
    struct tm time;

    if (kind == TARGET_NAME)
        settings_text_put_setting(lines, "recovery_target_name", wish->target_name);
    if (kind == TARGET_TIME) {
        (void)strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", gmtime_r(&seconds, &time));
        settings_text_put_setting(lines, "recovery_target_time",
                                  text_of("%s.%06d+00", text, (int)(wish->target_us % SECOND_US)).text);
    }
    if (kind == TARGET_LSN)
        settings_text_put_setting(lines, "recovery_target_lsn", path_of(LSN_FORMAT, LSN_PARTS(goal)).text);
    settings_text_put_setting(lines, "recovery_target_inclusive", kind == TARGET_TIME ? "on" : "off");
    settings_text_put_setting(lines, "recovery_target_action", "pause");
    settings_text_put_setting(lines, "recovery_target_timeline",
                              restore->copy.follows.no ? text_of("%" PRIu32, restore->copy.follows.no).text
                                                       : "current");
}

/* goal: a position in place of the wish's target, or 0. */
static int replay_start(struct restore *restore, struct lsn goal, struct err *err)
{
    const struct work *work = restore->work;
    const struct path self = file_read_link("/proc/self/exe");
    const struct path change = text_of("change=%" PRIu64, work->order.change);
    struct words words = { .count = 0 };
    char command[4 * WORDS_BYTES_MAX]; /* each character may need quotes */
    char config[PATH_MAX];
    AUTO(buf) lines = { .max = SETTINGS_BYTES_MAX };

    (void)source_add_words(&words,
                           (const char *[]){ self.text, "-f", realpath(work->config_path, config) ? config : "",
                                             "fetch", "kind=1", change.text, NULL },
                           NULL);
    source_join_words(&words, "--wal %f \"%p\"", command, sizeof command);
    settings_text_put_setting(&lines, "restore_command", command);
    settings_text_put_setting(&lines, "wal_retrieve_retry_interval", "300ms");
    replay_put_target(restore, goal, &lines);
    buf_put_u8(&lines, 0);
    (void)file_drop(copy_scratch(restore, "refusal").text, NULL);
    (void)file_drop(copy_scratch(restore, "starved").text, NULL);
    (void)file_drop(copy_scratch(restore, "furthest").text, NULL);
    return candidate_start(restore->work, &restore->places, (const char *)lines.bytes, err);
}

static int replay_look(PGconn *session, struct standing *ret, struct err *err)
{
    AUTO_ROWS rows = client_query(session, STANDING_SQL, 0, NULL, "the restored copy does not answer", err);

    if (!rows)
        return -ERR_DB_QUERY;
    ret->replayed = lsn_behind(PQgetvalue(rows, 0, 0), "");
    ret->commit_us = strtoll(PQgetvalue(rows, 0, 1), NULL, 10);
    ret->paused = PQgetvalue(rows, 0, 2)[0] == 't';
    ret->starved = PQgetvalue(rows, 0, 3)[0] == 't';
    parameters_parse(PQgetvalue(rows, 0, 4), &ret->parameters);
    return 0;
}

static const char *replay_time(int64_t commit_us, char text[NAME_SIZE])
{
    (void)text_copy(text, NAME_SIZE, clock_wall_text(commit_us).text);
    return commit_us ? text : "none";
}

/* The WAL has ended when the server has asked for more in vain, at the beginning and at the end of a while. */
static int replay_await(struct restore *restore, struct standing *now, struct err *err)
{
    AUTO_CONNECTION session = session_of_candidate(restore, NULL, err);
    struct lsn before = { 0 };
    struct patience patience = { 0 };
    int64_t starved_at_us = 0;
    char time[TEXT_SIZE];
    bool asked_to_pause = false;
    int failed = session ? 0 : -ERR_DB_CONN;

    for (unsigned looks = 0; !failed; looks++, before = now->replayed) {
        bool asked_again = supply_was_asked_again(restore);
        failed = replay_look(session, now, err);
        if (!failed && source_check_full(&restore->places, err) < 0) /* one record may copy a whole database */
            return -ERR_NO_SPACE;
        bool moved = now->replayed.at != before.at;
        /* The server does not wait between two requests if the archive is slower than its interval. */
        now->starved = now->starved || (asked_again && !moved);
        if (failed || (now->paused && !moved))
            return failed;
        if (looks % (SECOND_US / LOOK_US) == 0)
            work_progress("replaying WAL: at " LSN_FORMAT ", last commit: %s", LSN_PARTS(now->replayed),
                          replay_time(now->commit_us, time));
        if (moved || starved_at_us == 0)
            starved_at_us = now->starved ? clock_boot_us() : 0;
        if (moved)
            patience = (struct patience){ 0 };
        struct lsn goal = lsn_max(replay_goal(restore), screen_read_end(restore));
        bool arrived = now->starved && goal.at != 0 && now->replayed.at >= goal.at;
        /* Under load the WAL never ends. But a target that exists lies before the primary's own commit. */
        if (now->starved && !now->paused && !arrived)
            now->ended = (restore->present.at != 0 && now->replayed.at > restore->present.at) ||
                         (starved_at_us != 0 && clock_boot_us() - starved_at_us > END_US &&
                          (now->replayed.at >= restore->present.at || !reach_awaits(restore, &patience)));
        asked_to_pause = asked_to_pause || now->ended || arrived;
        if (now->ended || arrived)
            (void)session_ask(session, "SELECT pg_wal_replay_pause()", time);
        /* A server that has paused by itself is between two records. One that was asked may still apply one. */
        if (!now->paused || asked_to_pause)
            (void)usleep(LOOK_US);
    }
    return failed;
}

/* The server also pauses when the WAL was written with higher limits than it has. Its next start raises them. */
static bool replay_is_limited(const struct restore *restore, const struct standing *now)
{
    struct control control;

    return control_read_whole(restore->places.data.text, &control, NULL) == 0 &&
           parameters_find_low(&now->parameters, &control.required);
}

static int replay_explain(const struct restore *restore, int failed, struct err *err)
{
    char text[ERR_TEXT_MAX];

    if (file_read_start(AT_FDCWD, copy_scratch(restore, "refusal").text, text, sizeof text) > 0)
        return screen_read_end(restore).at != 0 && file_exists(copy_scratch(restore, "starved").text)
                   ? -ERR_STALE
                   : err_set(err, ERR_BACKUP, "%s", text);
    if (failed == -ERR_DB_CONN || failed == -ERR_DB_QUERY)
        return candidate_explain(&restore->places, "has ended", err);
    if (strstr(err->text, "before consistent recovery point"))
        return -ERR_STALE;
    return failed;
}

/* Where a timeline begins within a segment, the server reads all of that segment from the new timeline's file. */
static void replay_note_base(struct restore *restore, struct lsn base)
{
    struct copy *copy = &restore->copy;
    const struct descent *descent = &restore->descent;

    copy->base = (struct wal_point){ branches_timeline_at(descent, base), base };
    copy->base_file = descent->timeline;
    for (size_t i = descent->count;
         i > 0 && !wal_exists(restore->places.data.text, copy->base_file, base, copy->segment_bytes); i--)
        copy->base_file = descent->rows[i - 1].timeline;
}

int replay_to_target(struct restore *restore, struct err *err)
{
    const struct change_wish *wish = &restore->work->order.wish;
    struct standing now = { 0 };
    int failed = 0;

    work_progress("starting the recovery of the copy");
    for (unsigned starts = 0; starts < STARTS_MAX; starts++) {
        failed = candidate_stop(restore->work, &restore->places, err);
        screen_begin(restore);
        if (!failed)
            failed = replay_start(restore, replay_goal(restore), err);
        if (failed)
            break;
        failed = replay_await(restore, &now, err);
        if (failed == -ERR_NO_SPACE || now.ended || !replay_is_limited(restore, &now))
            break;
    }
    if (failed)
        return replay_explain(restore, failed, err);
    if (!now.ended && replay_is_limited(restore, &now))
        return err_set(err, ERR_REFUSED, "the WAL has raised the server's limits too often: repeat the command");
    /* Commits between the target and the backup's checkpoint are in the files, and PostgreSQL does not notice. */
    if (wish->target_kind == TARGET_TIME && now.commit_us == 0 && wish->target_us < restore->copy.backup.begun_us)
        return -ERR_STALE;
    restore->work->result.last_commit_us = now.commit_us;
    replay_note_base(restore, now.replayed);
    failed = now.ended ? reach_judge_end(restore, now.replayed, err) : 0;
    /* A later start, as for --look after a boot, must stop here too. */
    return failed ? failed : replay_start(restore, now.replayed, err);
}
