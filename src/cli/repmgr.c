/* repmgr.c - repmgr's words, and what rmctl has for them. See repmgr.h. */
#include "cli/repmgr.h"

#include <strings.h>

#include "cli/say.h"

#define END                                                                                                            \
    {                                                                                                                  \
        .name = NULL                                                                                                   \
    }

const struct repmgr_row repmgr_actions[] = {
#define ACTION(group, action, answer, text) { #group " " #action, REPMGR_##answer, text, 0 },
#include "cli/repmgr.def"
    END,
};

const struct repmgr_row repmgr_events[] = {
#define EVENT(name, answer, text) { #name, REPMGR_##answer, text, 0 },
#include "cli/repmgr.def"
    END,
};

const struct repmgr_row repmgr_statuses[] = {
#define STATUS(number, name, answer, text) { #name, REPMGR_##answer, text, number },
#include "cli/repmgr.def"
    END,
};

static const char *const unneeded[OPTION_COUNT] = {
#define UNNEEDED(option, text) [OPTION_##option] = (text),
#include "cli/repmgr.def"
};

const char *repmgr_instead(const char *first, const char *second)
{
    static const struct {
        const char *words;
        const char *text;
    } habits[] = {
#define WORD(words, text) { words, text },
#include "cli/repmgr.def"
    };
    char both[64];

    (void)snprintf(both, sizeof both, "%s %s", first, second);
    for (const struct repmgr_row *row = repmgr_actions; row->name; row++)
        if (strcasecmp(both, row->name) == 0)
            return row->text;
    for (size_t i = 0; i < ARRAY_LEN(habits); i++)
        if (strcasecmp(both, habits[i].words) == 0 || strcasecmp(first, habits[i].words) == 0)
            return habits[i].text;
    return NULL;
}

const char *repmgr_why_unneeded(int option)
{
    return unneeded[option];
}

bool repmgr_next_lost_event(const char **at, char *ret_text, size_t size)
{
    while (**at) {
        const char *name = *at + strspn(*at, ", ");
        size_t length = strcspn(name, ", ");
        *at = name + length;
        for (const struct repmgr_row *row = repmgr_events; row->name; row++) {
            bool lost = row->answer == REPMGR_REPLACED || row->answer == REPMGR_REFUSED;
            if (!lost || strlen(row->name) != length || strncmp(row->name, name, length) != 0)
                continue;
            (void)snprintf(ret_text, size, "event_notifications: raftmgr has no event \"%s\"%s %s", row->name,
                           row->answer == REPMGR_REPLACED ? ". Use" : ":", row->text);
            return true;
        }
    }
    return false;
}

void repmgr_say_unneeded(const struct cli *cli)
{
    /* How repmgr connects makes no difference here, and cron mails each line that a regular command prints. */
    const enum option_id *connection = OPTIONS(OPTION_HOST, OPTION_PORT, OPTION_USERNAME, OPTION_DBNAME,
                                               OPTION_SUPERUSER, OPTION_REMOTE_USER, OPTION_BINDIR);

    for (int id = 0; id < OPTION_COUNT; id++) {
        if (cli->options.given[id] && command_has_no_use_for(cli->command, id))
            say(option_is_in(id, connection) ? SAY_DEBUG : SAY_INFO, "--%s is not needed: %s", command_option_name(id),
                unneeded[id]);
        if (cli->ignored[id])
            say(SAY_WARNING, "--%s is ignored: it belongs to other commands", command_option_name(id));
    }
}
