/* test_backup_watch.c - a backup job that has stopped is a problem, and no sound schedule is one. */
#include "core/problems/backup_watch.h"

#include "base/text.h"
#include "unit.h"

#define MINUTE_US INT64_C(60000000)
#define HOUR_US (60 * MINUTE_US)
#define DAY_US (24 * HOUR_US)
#define NOW_US (20000 * DAY_US)
#define HOURS_MAX 10

static struct backup_watch watch;
static struct backup_problems problems;

/* The last backup is so old, and the earlier ones are so many hours apart, up to a 0. */
static struct backup_repository repository_of(uint32_t number, int age_h, const int *intervals_h)
{
    int64_t ended_us[HOURS_MAX + 1] = { NOW_US - age_h * HOUR_US };
    size_t count = 1;

    for (; count <= HOURS_MAX && intervals_h[count - 1] != 0; count++)
        ended_us[count] = ended_us[count - 1] - intervals_h[count - 1] * HOUR_US;
    return (struct backup_repository){ number, .last_us = ended_us[0], .rhythm = backup_rhythm_find(ended_us, count) };
}

static struct backup_answer answer_of(struct backup_repository repository)
{
    return (struct backup_answer){ .tool = "Barman",
                                   .stage = BACKUPS_FOLLOWED,
                                   .repository_count = 1,
                                   .repositories = { repository },
                                   .from_us = repository.last_us,
                                   .to_us = repository.last_us,
                                   .reach = { 100 } };
}

static struct backup_answer daily(int age_h)
{
    return answer_of(repository_of(1, age_h, (const int[]){ 24, 24, 24, 0 }));
}

static const char *judge(const struct backup_answer *answer, int64_t max_age_us, int64_t wall_us)
{
    backup_watch_take(&watch, answer, wall_us);
    backup_watch_judge(&watch, max_age_us, wall_us, &problems);
    return problems.overdue[0] ? "overdue" : problems.old[0] ? "old" : "well";
}

static void schedules(void)
{
    static const struct {
        const char *name;
        int intervals_h[HOURS_MAX];
        int next_h;        /* the longest wait for a backup while the job works */
        const char *sound; /* then */
        const char *week;  /* a week later */
    } rows[] = {
        { "daily", { 24, 25, 23, 24, 24, 24, 24 }, 26, "well", "overdue" },
        { "daily, and two are kept", { 24 }, 26, "well", "overdue" },
        { "daily, with monthly ones kept", { 24, 24, 24, 24, 24, 24, 744, 720 }, 26, "well", "overdue" },
        { "on working days, in the first week", { 24, 24, 24, 24 }, 73, "well", "overdue" },
        { "each six hours", { 6, 6, 6, 6, 6, 6, 6, 6, 6 }, 7, "well", "overdue" },
        { "twice a week", { 72, 96, 72 }, 97, "well", "overdue" },
        { "weekly, and two are kept", { 169 }, 180, "well", "overdue" },
        { "weekly, and one by hand", { 53, 168, 168 }, 180, "well", "overdue" },
        { "monthly, after February", { 672, 744 }, 750, "well", "overdue" },
        { "on first Sundays", { 672, 672 }, 845, "old", "overdue" },
        { "monthly, after the first one by hand", { 72 }, 750, "old", "overdue" },
        { "monthly, between backups by hand", { 247, 365, 341 }, 750, "old", "overdue" },
        { "monthly, after trials", { 1, 1, 2 }, 750, "old", "overdue" },
        { "quarterly", { 2184, 2208 }, 2210, "well", "overdue" },
        { "only the first one", { 0 }, 26, "well", "old" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct backup_answer sound = answer_of(repository_of(1, rows[i].next_h, rows[i].intervals_h));
        const struct backup_answer late = answer_of(repository_of(1, rows[i].next_h + 168, rows[i].intervals_h));
        char found[TEXT_SIZE];
        (void)text_print(found, sizeof found, "%s: %s", rows[i].name, judge(&sound, 0, NOW_US));
        text_add(found, sizeof found, " ", "%s", judge(&late, 0, NOW_US));
        if (strcmp(found, label_of("%s: %s %s", rows[i].name, rows[i].sound, rows[i].week).text) != 0)
            CU_assertImplementation(CU_FALSE, __LINE__, found, __FILE__, "", CU_FALSE);
    }
}

static void no_backups(void)
{
    const struct backup_answer empty = answer_of((struct backup_repository){ .number = 1 });

    CU_ASSERT_STRING_EQUAL(judge(&empty, HOUR_US, NOW_US), "well");
    CU_ASSERT(backup_watch_knows(&watch, NOW_US));
    CU_ASSERT_STRING_EQUAL(judge(&(struct backup_answer){ 0 }, HOUR_US, NOW_US), "well");
    backup_watch_judge(&watch, 0, NOW_US + DAY_US, &problems);
    CU_ASSERT(watch.asked && !backup_watch_knows(&watch, NOW_US) && !problems.unknown[0]);
}

static void setting(void)
{
    struct backup_answer answer = daily(30);

    CU_ASSERT_STRING_EQUAL(judge(&answer, 26 * HOUR_US, NOW_US), "overdue");
    answer = daily(240);
    CU_ASSERT_STRING_EQUAL(judge(&answer, 14 * DAY_US, NOW_US), "well");
    answer = daily(2);
    answer.repositories[answer.repository_count++] = repository_of(2, 100, (const int[]){ 168, 0 });
    CU_ASSERT_STRING_EQUAL(judge(&answer, 26 * HOUR_US, NOW_US), "well");
    answer.repositories[1] = repository_of(2, 340, (const int[]){ 168, 0 });
    CU_ASSERT_STRING_EQUAL(judge(&answer, 26 * HOUR_US, NOW_US), "overdue");
    CU_ASSERT_PTR_NOT_NULL(strstr(problems.overdue, "in repository 2 is 14 d"));
    answer.repositories[0] = (struct backup_repository){ .number = 1, .error = "down" };
    answer.repositories[1] = repository_of(2, 100, (const int[]){ 168, 0 });
    CU_ASSERT_STRING_EQUAL(judge(&answer, 26 * HOUR_US, NOW_US), "well");
}

static void second_repository(void)
{
    static const struct {
        int intervals_h[3];
        const char *after_100_days;
    } rows[] = { { { 0 }, "old" }, { { 247, 1000 }, "old" }, { { 672, 744 }, "overdue" }, { { 168, 168 }, "overdue" } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct backup_answer answer = daily(2);
        answer.repositories[answer.repository_count++] = repository_of(2, 2400, rows[i].intervals_h);
        CU_ASSERT_STRING_EQUAL(judge(&answer, 0, NOW_US), rows[i].after_100_days);
        answer.repositories[0] = repository_of(1, 3000, rows[0].intervals_h);
        CU_ASSERT_STRING_EQUAL(judge(&answer, 0, NOW_US), "overdue");
    }
}

static void no_answer(void)
{
    const struct backup_answer late = daily(240), silent = { .tool = "Barman", .error = "down" };

    watch = (struct backup_watch){ 0 };
    CU_ASSERT_STRING_EQUAL(judge(&late, 0, NOW_US), "overdue");
    CU_ASSERT(backup_watch_knows(&watch, NOW_US + HOUR_US) && !backup_watch_knows(&watch, NOW_US + 3 * HOUR_US));
    CU_ASSERT_STRING_EQUAL(judge(&silent, 0, NOW_US + MINUTE_US), "well");
    CU_ASSERT(!backup_watch_knows(&watch, NOW_US + MINUTE_US) && watch.answered_us == NOW_US && !problems.unknown[0]);
    (void)judge(&silent, 0, NOW_US + 2 * HOUR_US);
    CU_ASSERT_PTR_NOT_NULL(strstr(problems.unknown, "for 1 h 59 min: down"));
    CU_ASSERT_STRING_EQUAL(judge(&late, 0, NOW_US + 3 * HOUR_US), "overdue");
    CU_ASSERT_STRING_EQUAL(problems.unknown, "");
}

static void holes(void)
{
    struct backup_answer answer = daily(1);

    for (int64_t minute = 0; minute < 3; minute++) {
        (void)text_copy(answer.missing, sizeof answer.missing, minute == 0 ? "A" : "B");
        (void)judge(&answer, 0, NOW_US + minute * MINUTE_US);
        CU_ASSERT((problems.wal_missing[0] != '\0') == (minute == 2));
    }
}

static void end_of_window(void)
{
    struct backup_answer answer = daily(5);

    watch = (struct backup_watch){ 0 };
    answer.to_us = NOW_US - HOUR_US;
    (void)judge(&answer, 0, NOW_US);
    answer = daily(5);
    answer.reach.at++;
    (void)judge(&answer, 0, NOW_US);
    CU_ASSERT(watch.answer.to_us == NOW_US - HOUR_US);
    answer.reach.at--;
    (void)judge(&answer, 0, NOW_US);
    CU_ASSERT(watch.answer.to_us == NOW_US - 5 * HOUR_US);
}

static void pauses(void)
{
    const struct backup_answer well = daily(1), late = daily(240);

    (void)judge(&well, 0, NOW_US);
    CU_ASSERT(backup_watch_pause_us(&watch, 0, 1000, NOW_US) == 5 * MINUTE_US);
    CU_ASSERT(backup_watch_pause_us(&watch, 0, MINUTE_US, NOW_US) == 20 * MINUTE_US);
    CU_ASSERT(backup_watch_pause_us(&watch, 0, 10 * MINUTE_US, NOW_US) == HOUR_US);
    (void)judge(&late, 0, NOW_US);
    CU_ASSERT(backup_watch_pause_us(&watch, 0, 1000, NOW_US) == MINUTE_US);
}

static void read_line(void *ctx, const char *line)
{
    backup_answer_read(ctx, line);
}

static void lines(void)
{
    struct backup_answer written = daily(3), read = { 0 };

    written.repository_count = REPOSITORIES_MAX;
    written.repositories[REPOSITORIES_MAX - 1] = repository_of(9, 1, (const int[]){ 168, 0 });
    backup_answer_write(&written, read_line, &read);
    backup_answer_read(&read, "of_a_later_release=1");
    backup_answer_read(&read, "repository_count=99");
    CU_ASSERT(read.repository_count == REPOSITORIES_MAX && read.stage == BACKUPS_FOLLOWED && read.reach.at == 100);
    CU_ASSERT(backup_answer_last_us(&read) == NOW_US - HOUR_US &&
              read.repositories[REPOSITORIES_MAX - 1].rhythm.scheduled);
}

static const struct unit_test tests[] = {
    { "each schedule is well until its next backup, and not after a week without one", schedules },
    { "neither an empty repository nor a node without a tool has a problem", no_backups },
    { "backup_max_age replaces the limit, but does not hurry a second repository", setting },
    { "a second repository without a schedule gets only a note, while another has later backups", second_repository },
    { "without an answer nothing is claimed, and after an hour that is a note", no_answer },
    { "a hole is a problem only if it stays", holes },
    { "segments without a commit do not take the end back, but a hole does", end_of_window },
    { "the tool runs each five minutes, sooner for a repair, and less often if it is slow", pauses },
    { "an answer survives its lines, also with the last repository", lines },
};

const struct unit_suite suite_backup_watch = UNIT_SUITE("backup_watch", tests);
