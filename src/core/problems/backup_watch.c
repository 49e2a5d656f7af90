/* backup_watch.c - see backup_watch.h. */
#include "core/problems/backup_watch.h"

#include "base/text.h"
#include "core/words/units.h"

#define MINUTE_US INT64_C(60000000)
#define HOUR_US (60 * MINUTE_US)
#define DAY_US (24 * HOUR_US)
#define WEEK_US (7 * DAY_US)

#define INTERVALS 6                   /* include a weekend, and not the monthly backups that a retention has left */
#define SAME_DAY_US (20 * HOUR_US)    /* backups that are closer count as one */
#define UNSCHEDULED_US (5 * WEEK_US)  /* from the first Sunday of a month to that of the next */
#define MONTH_MIN_US (27 * DAY_US)    /* a little less than February */
#define SLACK_US (3 * DAY_US)         /* a backup may be so late */
#define SOON_US MINUTE_US             /* the pause while something is wrong, so that its repair shows */
#define EVERY_US (5 * MINUTE_US)      /* the usual one */
#define PAUSE_MAX_US HOUR_US          /* after a question that has taken long */
#define PAUSE_FACTOR 20               /* the tool runs for at most a twentieth of the time */
#define CURRENT_US (2 * PAUSE_MAX_US) /* an older answer is not shown as the present state */
#define HOLE_US (MINUTE_US / 2)       /* archivers that work in parallel leave one for a moment */
#define FAILING_US HOUR_US

static int64_t longer(int64_t left_us, int64_t right_us)
{
    return left_us > right_us ? left_us : right_us;
}

/* Backups differ in length, and the clocks change twice a year. One interval alone may be whole days by chance. */
static bool rhythm_is_regular(int64_t interval_us, bool alone)
{
    const int64_t days = (interval_us + DAY_US / 2) / DAY_US;
    const int64_t off_us = longer(interval_us - days * DAY_US, days * DAY_US - interval_us);
    const bool whole = off_us <= HOUR_US + days * HOUR_US / 7;

    return alone ? whole && (days == 1 || days == 7) : interval_us <= DAY_US || (whole && days <= 14);
}

struct backup_rhythm backup_rhythm_find(const int64_t *ended_us, size_t count)
{
    struct backup_rhythm rhythm = { .last_us = count > 0 ? ended_us[0] : 0 };
    int64_t intervals_us[INTERVALS];
    size_t found = 0, regular = 0;

    for (size_t at = 1, later = 0; at < count && found < INTERVALS; at++) {
        if (ended_us[later] - ended_us[at] < SAME_DAY_US)
            continue;
        intervals_us[found++] = ended_us[later] - ended_us[at];
        later = at;
    }
    for (size_t i = 0; i < found; i++) {
        rhythm.longest_us = longer(rhythm.longest_us, intervals_us[i]);
        regular += rhythm_is_regular(intervals_us[i], found == 1);
    }
    rhythm.scheduled = 2 * regular > found;
    return rhythm;
}

int64_t backup_rhythm_limit_us(const struct backup_rhythm *rhythm)
{
    return longer(rhythm->longest_us, rhythm->scheduled ? 0 : UNSCHEDULED_US) + SLACK_US;
}

void backup_watch_take(struct backup_watch *watch, const struct backup_answer *answer, int64_t wall_us)
{
    if (strcmp(watch->tool, answer->tool) != 0)
        *watch = (struct backup_watch){ 0 };
    watch->asked = true;
    (void)text_copy(watch->tool, sizeof watch->tool, answer->tool);
    if (!answer->tool[0])
        return;
    if (answer->stage >= BACKUPS_LISTED && !backup_answer_find_unread(answer))
        watch->failing_since_us = 0;
    else if (watch->failing_since_us == 0)
        watch->failing_since_us = wall_us;
    (void)text_copy(watch->error, sizeof watch->error, answer->stage < BACKUPS_LISTED ? answer->error : "");
    if (answer->stage < BACKUPS_LISTED)
        return;
    if (strcmp(watch->answer.missing, answer->missing) != 0)
        watch->missing_since_us = wall_us;
    /* The last segments may have no commit. */
    const bool goes_on =
        answer->from_us != 0 && answer->from_us <= watch->answer.to_us && answer->reach.at >= watch->answer.reach.at;
    const int64_t to_us = longer(answer->to_us, goes_on ? watch->answer.to_us : 0);
    watch->answer = *answer;
    watch->answer.to_us = to_us;
    watch->answered_us = wall_us;
}

bool backup_watch_knows(const struct backup_watch *watch, int64_t wall_us)
{
    return watch->answered_us != 0 && !watch->error[0] && wall_us - watch->answered_us <= CURRENT_US;
}

/* The setting is about the newest backup of all. Another repository may get its backups less often. */
static bool watch_has_newest(const struct backup_answer *answer, const struct backup_repository *repository)
{
    for (uint32_t i = 0; i < answer->repository_count; i++)
        if (answer->repositories[i].error[0] || answer->repositories[i].rhythm.last_us > repository->rhythm.last_us)
            return false;
    return true;
}

/* Beside a repository with later backups, one that shows no schedule may be filled by hand, or have only the WAL. */
static bool watch_may_have_no_job(const struct backup_answer *answer, const struct backup_rhythm *rhythm)
{
    const bool is_monthly = rhythm->longest_us > MONTH_MIN_US && rhythm->longest_us < UNSCHEDULED_US + DAY_US;

    for (uint32_t i = 0; i < answer->repository_count && !rhythm->scheduled && !is_monthly; i++)
        if (answer->repositories[i].rhythm.last_us > rhythm->last_us || answer->repositories[i].error[0])
            return true;
    return false;
}

/* The age is that at the time of the answer, because a backup may have ended since. */
static void watch_judge_age(const struct backup_watch *watch, const struct backup_repository *repository,
                            int64_t max_age_us, struct backup_problems *problems)
{
    const struct backup_rhythm *rhythm = &repository->rhythm;
    const int64_t age_us = watch->answered_us - rhythm->last_us;

    if (rhythm->last_us == 0 || problems->overdue[0] || age_us <= (max_age_us > 0 ? max_age_us : SLACK_US))
        return;
    const bool is_set = max_age_us > 0 && watch_has_newest(&watch->answer, repository);
    const struct label where = label_of(" in repository %" PRIu32, repository->number);
    const struct label what =
        label_of("%s's last backup%s is %s old", watch->tool, watch->answer.repository_count > 1 ? where.text : "",
                 duration_text(age_us / 1000).text);
    if (is_set)
        (void)text_print(problems->overdue, TEXT_SIZE, "%s, which exceeds backup_max_age. Check the backup job",
                         what.text);
    else if (age_us > backup_rhythm_limit_us(rhythm) && rhythm->scheduled)
        (void)text_print(problems->overdue, TEXT_SIZE,
                         "%s, but the earlier ones were at most %s apart. Check the backup job, or set backup_max_age "
                         "if its schedule has changed",
                         what.text, duration_text(rhythm->longest_us / 1000).text);
    else if (age_us > backup_rhythm_limit_us(rhythm) && !watch_may_have_no_job(&watch->answer, rhythm))
        (void)text_print(problems->overdue, TEXT_SIZE, "%s. Check the backup job", what.text);
    else if (!rhythm->scheduled && age_us > longer(WEEK_US, rhythm->longest_us + SLACK_US + DAY_US))
        (void)text_print(problems->old, TEXT_SIZE,
                         "%s, and the earlier ones show no schedule. Check the backup job, or set backup_max_age",
                         what.text);
}

static void watch_judge_failure(const struct backup_watch *watch, int64_t wall_us, struct backup_problems *problems)
{
    const struct backup_repository *unread = backup_answer_find_unread(&watch->answer);

    if (watch->failing_since_us == 0 || wall_us - watch->failing_since_us < FAILING_US)
        return;
    const struct label lasts = duration_text((wall_us - watch->failing_since_us) / 1000);
    if (watch->error[0] || !unread)
        (void)text_print(problems->unknown, TEXT_SIZE, "%s has not listed its backups for %s: %s", watch->tool,
                         lasts.text, watch->error);
    else
        (void)text_print(problems->unknown, TEXT_SIZE, "%s has not listed repository %" PRIu32 " for %s: %s",
                         watch->tool, unread->number, lasts.text, unread->error);
}

void backup_watch_judge(const struct backup_watch *watch, int64_t max_age_us, int64_t wall_us,
                        struct backup_problems *ret)
{
    const struct backup_answer *answer = &watch->answer;

    *ret = (struct backup_problems){ 0 };
    watch_judge_failure(watch, wall_us, ret);
    if (!backup_watch_knows(watch, wall_us))
        return;
    for (uint32_t i = 0; i < answer->repository_count; i++)
        watch_judge_age(watch, &answer->repositories[i], max_age_us, ret);
    if (answer->missing[0] && watch->answered_us - watch->missing_since_us >= HOLE_US)
        (void)text_print(ret->wal_missing, TEXT_SIZE,
                         "%s's archive lacks segment %s, so no backup leads beyond it. Take a new backup", watch->tool,
                         answer->missing);
}

int64_t backup_watch_pause_us(const struct backup_watch *watch, int64_t max_age_us, int64_t took_us, int64_t wall_us)
{
    const struct backup_answer *answer = &watch->answer;
    struct backup_problems problems;

    backup_watch_judge(watch, max_age_us, wall_us, &problems);
    const bool is_amiss = watch->error[0] || answer->from_us == 0 || answer->missing[0] || problems.overdue[0];
    /* The time of a question that has hung says nothing about its cost. */
    const int64_t spare_us = watch->error[0] ? took_us : PAUSE_FACTOR * took_us;
    return longer(watch->tool[0] && is_amiss ? SOON_US : EVERY_US, spare_us < PAUSE_MAX_US ? spare_us : PAUSE_MAX_US);
}
