/* schedule.c - see schedule.h. */
#include "cli/operate/schedule.h"

#include "base/clock.h"
#include "base/moment.h"
#include "base/shell.h"
#include "cli/control.h"
#include "cli/say.h"
#include "core/words/units.h"

#define AHEAD_MAX_US (INT64_C(366) * 24 * 3600 * 1000000)

/* "+2h" counts from now. */
static int schedule_read_time(const struct options *options, char *ret_text, struct err *err)
{
    int64_t now_us = clock_wall_us();
    int64_t at_us = 0;
    uint64_t ms = 0;

    if (options->at[0] != '+') {
        if (moment_read(options->at, now_us, &at_us, err) < 0)
            return err_wrap(err, "--at");
    } else if (settings_read_duration(options->at + 1, &ms) && ms >= 1000) {
        at_us = now_us + (ms <= AHEAD_MAX_US / 1000 ? (int64_t)ms * 1000 : 2 * AHEAD_MAX_US);
    } else {
        return err_set(err, ERR_USAGE, "--at: '%.64s' is not a time: write +90s, +30min, +2h or +1d", options->at);
    }
    (void)text_copy(ret_text, MOMENT_TEXT_SIZE, moment_text(at_us).text);
    if (at_us <= now_us && !options->cancel)
        return err_set(err, ERR_USAGE, "--at: the time %s has passed", ret_text);
    if (at_us - now_us > AHEAD_MAX_US)
        return err_set(err, ERR_USAGE, "--at: '%.64s' is more than a year ahead", options->at);
    return 0;
}

/* The cluster may be another one by then, so only a mistake of the command line counts as an error. */
static int schedule_try_now(struct cli *cli, int (*now)(struct cli *, struct err *), struct err *err)
{
    const struct options kept = cli->options;

    cli->options.at = NULL;
    cli->options.json = false;
    cli->options.dry_run = true;
    say_rehearse(true);
    int failed = now(cli, err);
    say_rehearse(false);
    cli->options = kept;
    if (failed == -(int)ERR_USAGE || failed == -(int)ERR_NOT_FOUND || failed == -(int)ERR_DAEMON)
        return failed;
    if (failed < 0)
        say(SAY_WARNING, "it could not be done now: %s", err->text);
    cli->hint[0] = '\0';
    return 0;
}

static void schedule_print(const struct options *options, const char *work, json_t *result)
{
    AUTO(schedule_reply) reply = { 0 };

    schedule_reply_read(result, &reply);
    EACH (job, reply.jobs) {
        if (options->cancel)
            say(SAY_NOTICE, "the %s at %.19s UTC %s canceled", job->text, job->at,
                options->dry_run ? "would be" : "is");
        else
            say(SAY_NOTICE, "the %s %s scheduled for %.19s UTC, in %s", job->text, options->dry_run ? "would be" : "is",
                job->at, duration_text(job->in_ms).text);
    }
    if (reply.jobs.count == 0)
        say(SAY_NOTICE, "no such %s is scheduled", work);
    else if (!options->cancel && !options->dry_run)
        say(SAY_HINT, "\"rmctl status\" shows it, and \"rmctl %s --cancel\" cancels it", shell_word(work).text);
}

int schedule_command(struct cli *cli, const char *work, const char *node_name, int (*now)(struct cli *, struct err *),
                     struct err *err)
{
    const struct options *options = &cli->options;
    char at[MOMENT_TEXT_SIZE] = "";
    json_auto_t *result = NULL;
    int failed = options->at ? schedule_read_time(options, at, err) : 0;

    if (!failed && options->given[OPTION_WARM_TIMEOUT])
        return err_set(err, ERR_USAGE, "a schedule cannot keep --warm-timeout: it waits for half of its --timeout");
    if (!failed && !options->cancel)
        failed = schedule_try_now(cli, now, err);
    if (failed)
        return failed;
    json_t *arguments =
        json_pack("{s:s, s:s, s:s, s:s, s:b, s:b, s:b, s:i}", "work", work, "at", at, "node_name",
                  node_name ? node_name : "", "to_location", options->to_location ? options->to_location : "", "all",
                  options->all, "force", options->force, "dry_run", options->dry_run, "timeout_s", options->timeout_s);
    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    failed =
        control_command(cli, options->cancel ? "unschedule" : "schedule", arguments, CONTROL_WAIT_MS, &result, err);
    if (!failed)
        schedule_print(options, work, result);
    return failed;
}
