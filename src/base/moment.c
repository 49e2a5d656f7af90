/* moment.c - see moment.h. */
#include "base/moment.h"

#include <strings.h>
#include <time.h>

#define SECOND_US INT64_C(1000000)
#define OFFSET_HOURS_MAX 15

#define DAY_US (86400 * SECOND_US)
#define CLOCKS_DIFFER_US (5 * SECOND_US) /* between two hosts */

struct written {
    struct tm fields;
    bool has_date;
    bool has_zone;
    int offset_s; /* east of UTC */
};

/* Takes from `least` to `most` digits off the text. */
static bool moment_take_number(const char **at, int least, int most, int *ret_number)
{
    int count = 0;

    for (*ret_number = 0; count < most && **at >= '0' && **at <= '9'; count++)
        *ret_number = *ret_number * 10 + *(*at)++ - '0';
    return count >= least;
}

static bool moment_take_mark(const char **at, const char *marks)
{
    if (!**at || !strchr(marks, **at))
        return false;
    (*at)++;
    return true;
}

static bool moment_take_zone(const char *at, struct written *written)
{
    int hours = 0;
    int minutes = 0;

    at += strspn(at, " ");
    written->has_zone = *at != '\0';
    if (!*at || strcasecmp(at, "Z") == 0 || strcasecmp(at, "UTC") == 0)
        return true;
    int sign = *at == '-' ? -1 : 1;
    int hour_digits = strspn(at + 1, "0123456789") == 3 ? 1 : 2; /* PostgreSQL reads +530 as +05:30 */
    if (!moment_take_mark(&at, "+-") || !moment_take_number(&at, 1, hour_digits, &hours))
        return false;
    if ((moment_take_mark(&at, ":") || *at) && !moment_take_number(&at, 2, 2, &minutes))
        return false;
    written->offset_s = sign * (hours * 3600 + minutes * 60);
    return !*at && hours <= OFFSET_HOURS_MAX && minutes < 60;
}

static bool moment_take(const char *text, struct written *written)
{
    struct tm *fields = &written->fields;
    const char *at = text + strspn(text, " ");

    written->has_date = strspn(at, "0123456789") == 4;
    if (written->has_date && !(moment_take_number(&at, 4, 4, &fields->tm_year) && moment_take_mark(&at, "-") &&
                               moment_take_number(&at, 2, 2, &fields->tm_mon) && moment_take_mark(&at, "-") &&
                               moment_take_number(&at, 2, 2, &fields->tm_mday) && moment_take_mark(&at, " Tt")))
        return false;
    fields->tm_year -= 1900;
    fields->tm_mon -= 1;
    if (!moment_take_number(&at, 1, 2, &fields->tm_hour) || !moment_take_mark(&at, ":") ||
        !moment_take_number(&at, 2, 2, &fields->tm_min))
        return false;
    if (moment_take_mark(&at, ":")) {
        if (!moment_take_number(&at, 2, 2, &fields->tm_sec))
            return false;
        if (moment_take_mark(&at, ".,"))
            at += strspn(at, "0123456789");
    }
    return moment_take_zone(at, written);
}

/* False: the C library had to change a field, so there is no such time. */
static bool moment_convert(const struct written *written, int summer, time_t *ret_at)
{
    const struct tm *wanted = &written->fields;
    struct tm got = *wanted;

    got.tm_isdst = summer;
    *ret_at = written->has_zone ? timegm(&got) - written->offset_s : mktime(&got);
    return got.tm_year == wanted->tm_year && got.tm_mon == wanted->tm_mon && got.tm_mday == wanted->tm_mday &&
           got.tm_hour == wanted->tm_hour && got.tm_min == wanted->tm_min && got.tm_sec == wanted->tm_sec;
}

/* Gives it the date of today, or of tomorrow if its time has passed. */
static void moment_add_date(struct written *written, time_t now)
{
    struct tm *fields = &written->fields;
    time_t shifted = now + written->offset_s;
    struct tm day = { 0 };

    (void)(written->has_zone ? gmtime_r(&shifted, &day) : localtime_r(&now, &day));
    day.tm_mday += (fields->tm_hour * 60 + fields->tm_min) * 60 + fields->tm_sec <=
                   (day.tm_hour * 60 + day.tm_min) * 60 + day.tm_sec;
    (void)timegm(&day); /* the 32nd becomes the 1st */
    fields->tm_year = day.tm_year;
    fields->tm_mon = day.tm_mon;
    fields->tm_mday = day.tm_mday;
}

int moment_read(const char *text, int64_t now_us, int64_t *ret_us, struct err *err)
{
    struct written written = { 0 };
    time_t in_winter = 0;
    time_t in_summer = 0;

    tzset();
    if (!moment_take(text, &written))
        return err_set(err, ERR_USAGE, "'%.64s' is not a time: write 03:00, 2026-01-31T03:00 or 2026-01-31T03:00+01:00",
                       text);
    if (!written.has_date)
        moment_add_date(&written, (time_t)(now_us / SECOND_US));
    bool winter = moment_convert(&written, 0, &in_winter);
    bool summer = moment_convert(&written, 1, &in_summer);
    if (!winter && !summer)
        return err_set(err, ERR_USAGE, "there is no time '%.64s'%s", text,
                       written.has_zone ? "" : " in this host's time zone");
    if (winter && summer && in_winter != in_summer)
        return err_set(err, ERR_USAGE,
                       "the time '%.64s' comes twice in this host's time zone: add the offset, such as +01:00", text);
    *ret_us = (int64_t)(winter ? in_winter : in_summer) * SECOND_US;
    return 0;
}

int moment_read_past(const char *text, int64_t now_us, int64_t *ret_us, struct err *err)
{
    const char *fraction = strpbrk(text, ".,");
    int64_t unit_us = SECOND_US;

    int failed = moment_read(text, now_us - DAY_US, ret_us, err);
    if (failed)
        return failed;
    while (fraction && *++fraction >= '0' && *fraction <= '9' && (unit_us /= 10) > 0)
        *ret_us += (*fraction - '0') * unit_us;
    if (*ret_us > now_us + CLOCKS_DIFFER_US)
        return err_set(err, ERR_USAGE, "the time '%.64s' has not come yet: check its date and its time zone", text);
    return 0;
}

bool moment_is_meant(const char *text)
{
    size_t digits = strspn(text, "0123456789");

    return (digits == 4 && text[digits] == '-' &&
            strspn(text + digits, "0123456789-") == strcspn(text + digits, " Tt")) ||
           (digits > 0 && digits <= 2 && text[digits] == ':');
}

const char *moment_exact_text(int64_t wall_us, char text[MOMENT_TEXT_SIZE])
{
    size_t length = strlen("2026-01-31 02:00:00");

    if (text_print(text, MOMENT_TEXT_SIZE, "%s", moment_text(wall_us).text) > length)
        (void)snprintf(text + length, MOMENT_TEXT_SIZE - length, ".%06d UTC", (int)(wall_us % SECOND_US));
    return text;
}

struct label moment_text(int64_t wall_us)
{
    time_t at = (time_t)(wall_us / SECOND_US);
    struct tm fields;
    struct label ret;

    bool known = gmtime_r(&at, &fields) && strftime(ret.text, sizeof ret.text, "%Y-%m-%d %H:%M:%S UTC", &fields) > 0;
    return known ? ret : (struct label){ "" };
}
