/*
 * restore_time.c - see restore_time.h.
 *
 * A time without an offset is read in the server's time zone. Without a server, the zones of this host serve. They also
 * show a time that a change of the clocks skips or repeats, which PostgreSQL would take.
 */
#include "cli/operate/restore_time.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/moment.h"
#include "base/path.h"
#include "base/text.h"
#include "cli/control.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/server_time.h"

#define DIGITS "0123456789"
#define MINUTE_US 60000000
#define ZONES "/usr/share/zoneinfo"

/* Those that mean one thing all over the world. */
static const char *const short_names[][2] = {
    { "GMT", "+00" }, { "WET", "+00" },  { "WEST", "+01" }, { "CET", "+01" },  { "CEST", "+02" },
    { "EET", "+02" }, { "EEST", "+03" }, { "MSK", "+03" },  { "JST", "+09" },  { "KST", "+09" },
    { "EST", "-05" }, { "EDT", "-04" },  { "MST", "-07" },  { "MDT", "-06" },  { "PST", "-08" },
    { "PDT", "-07" }, { "AEST", "+10" }, { "AEDT", "+11" }, { "NZST", "+12" }, { "NZDT", "+13" },
};

static struct server_time time_ask_servers(struct cli *cli, const char *text)
{
    const struct settings *settings = &cli->settings;
    struct server_time read = { .at_us = 0 };
    AUTO(status) status = { 0 };
    char conninfo[CONNINFO_SIZE];

    (void)status_ask(cli, &status, cli->hint, NULL);
    cli->hint[0] = '\0';
    if (rights_check_owner(settings->state_directory, NULL) < 0)
        return read;
    (void)unsetenv("PGTZ");
    for (int primary = 1; primary >= 0; primary--)
        EACH (member, status.members)
            if (!read.zone[0] && member->is_data && member->reachable &&
                (member->node_id == status.primary.node_id) == primary &&
                conninfo_to_server(settings->conninfo, member->conninfo, conninfo, NULL) == 0)
                read = server_time_ask(conninfo, access(settings->passfile, R_OK) == 0 ? settings->passfile : "", text);
    return read;
}

/* What follows the hour and the minutes. NULL: the text has none. */
static const char *time_find_zone(const char *text)
{
    const char *at = strchr(text, ':');

    if (!at || at == text || !strchr(DIGITS, at[-1]) || strspn(at + 1, DIGITS) != 2)
        return NULL;
    at += strspn(at, DIGITS ":.,");
    return at + strspn(at, " ");
}

/* "12/28/2026 23:37", or with periods. */
static bool time_begins_with_date(const char *text)
{
    size_t length = strspn(text, DIGITS "/.-");

    return length >= strlen("1/1/26") && text[length] == ' ' && strchr(DIGITS, text[0]) && time_find_zone(text);
}

/* For a text that begins as moment_read() wants it. */
static int time_read_plain(const char *text, const char *zone, struct server_time server, int64_t *ret_us,
                           struct err *err)
{
    struct path plain = path_of("%.*s", (int)(zone - text), text);
    const char *offset = NULL;

    for (size_t i = 0; i < ARRAY_LEN(short_names); i++)
        offset = text_is_same(zone, short_names[i][0]) ? short_names[i][1] : offset;
    bool is_place = zone[0] && !offset && !strstr(zone, "..") && file_exists(path_of(ZONES "/%s", zone).text);
    if (zone[0] && !offset && !is_place) {
        *ret_us = server.at_us;
        return server.at_us > 0
                   ? 0
                   : err_set(err, ERR_USAGE, "'%.64s' is not a time%s: write its zone as an offset, such as +01:00",
                             text, server.zone[0] ? "" : " that can be read without a server");
    }
    if (offset)
        (void)text_append(plain.text, sizeof plain.text, offset);
    else if (is_place || server.zone[0])
        (void)setenv("TZ", is_place ? zone : server.zone, 1);
    int failed = moment_read_past(plain.text, clock_wall_us(), ret_us, err);
    if (!failed && server.at_us > 0)
        *ret_us = server.at_us;
    return failed;
}

/* Reads a time without a zone both as this host and as the server would, and warns if the results differ. */
static int time_read_local(const char *text, struct server_time server, int64_t *ret_us, struct err *err)
{
    bool by_host = !server.zone[0];
    char exact[MOMENT_TEXT_SIZE];
    int64_t host_us = 0;
    int64_t server_us = 0;

    int host_failed = moment_read_past(text, clock_wall_us(), &host_us, by_host ? err : NULL);
    int server_failed = time_read_plain(text, text + strlen(text), server, &server_us, by_host ? NULL : err);
    if (host_us != 0 && server_us != 0 && llabs(host_us - server_us) >= MINUTE_US)
        say(SAY_WARNING,
            "'%.64s' has no offset. It means %s on this host, and %s on the server (%s). Add an offset such as "
            "+01:00 to choose",
            text, moment_text(host_us).text, moment_text(server_us).text, server.zone);
    *ret_us = by_host ? host_us : server_us;
    int failed = by_host ? host_failed : server_failed;
    if (!failed)
        say(SAY_NOTICE, "the target is %s, by %s%s", moment_exact_text(*ret_us, exact),
            by_host ? "this host's time zone" : "the server's time zone ", by_host ? "" : server.zone);
    return failed;
}

int restore_time_read(struct cli *cli, const char *text, int64_t *ret_us, struct err *err)
{
    const char *zone = time_find_zone(text);
    char exact[MOMENT_TEXT_SIZE];
    bool is_plain = moment_is_meant(text);

    *ret_us = 0;
    if (is_plain && (!zone || zone[0] == '+' || zone[0] == '-' || text_is_same(zone, "Z") || text_is_same(zone, "UTC")))
        return moment_read_past(text, clock_wall_us(), ret_us, err);
    if (!zone)
        return 0;
    const struct server_time server = time_ask_servers(cli, text);
    if (is_plain && !zone[0])
        return time_read_local(text, server, ret_us, err);
    int failed = is_plain ? time_read_plain(text, zone, server, ret_us, err) : 0;
    if (!is_plain && server.at_us > 0)
        *ret_us = server.at_us;
    else if (!is_plain && time_begins_with_date(text))
        return err_set(err, ERR_USAGE, "'%.64s' is not a time: write it as 2026-01-31 12:00:00+01:00", text);
    if (!failed && *ret_us != 0)
        say(SAY_NOTICE, "the target is %s%s", moment_exact_text(*ret_us, exact),
            zone[0] ? "" : text_of(", by the server's time zone %s", server.zone).text);
    return failed;
}
