/*
 * test_repmgr.c - everything that repmgr has works in rmctl, or a document says what replaces it or why it is refused.
 *
 * repmgr_surface.def lists what repmgr has, src/cli/repmgr.def what answers it. The answers are held against the
 * commands themselves, in both directions: a row that has become untrue fails too. Correct the row then.
 */
#include "cli/repmgr.h"

#include "core/log/records.h"
#include "core/settings/settings.h"
#include "unit.h"

static struct cli cli;

static void expect(bool holds, const char *name, const char *what)
{
    CU_ASSERT(holds);
    if (!holds)
        printf("\n  %s: %s\n", name, what);
}

/* Parses "rmctl GROUP ACTION --OPTION=VALUE". Returns false if rmctl refuses it; cli.hint then says why. */
static bool parses(const char *command, const char *option, const char *value)
{
    static char text[256];
    static char word[64];
    char *words[8] = { (char *)"rmctl" };
    struct err err;
    int count = 1;

    (void)text_copy(text, sizeof text, command);
    for (char *at = text; at; count++) {
        words[count] = at;
        at = strchr(at, ' ');
        if (at)
            *at++ = '\0';
    }
    count -= !*command;
    (void)snprintf(word, sizeof word, "--%s%s%s", option, *value ? "=" : "", value);
    words[count++] = word;
    words[count] = NULL;
    return command_parse(&cli, count, words, &err) == 0;
}

static const struct repmgr_row *answer_to(const struct repmgr_row *rows, const char *name)
{
    while (rows->name && strcmp(rows->name, name) != 0)
        rows++;
    expect(rows->name, name, "src/cli/repmgr.def has no row for it");
    return rows->name ? rows : NULL;
}

/* -- actions ------------------------------------------------------------------------------------------------------ */

static void expect_action(const char *name)
{
    const struct repmgr_row *row = answer_to(repmgr_actions, name);

    if (!row)
        return;
    if (row->answer == REPMGR_SAME || row->answer == REPMGR_BETTER)
        expect(command_find(name), name, "there is no such command, though src/cli/repmgr.def says so");
    else
        expect(row->text[0], name, "a command that is replaced or refused needs a text");
    if (!command_find(name))
        expect(!parses(name, "help", "") && strcmp(cli.hint, row->text) == 0, name,
               "the error names what does its job");
}

static void expect_alias(const char *alias, const char *name)
{
    const struct command *command = command_find(name);
    const struct command *other = command_find(alias);

    if (command)
        expect(other && other->run == command->run, alias, "repmgr accepts this name of the command too");
}

static void actions(void)
{
#define ACTION(name) expect_action(name);
#define ALIAS(alias, name) expect_alias(alias, name);
#include "repmgr_surface.def"
}

/* -- options ------------------------------------------------------------------------------------------------------ */

static void expect_option_of(const char *command, const char *option, const char *value)
{
    char name[128];

    if (!command_find(command))
        return; /* the answer to the command counts */
    (void)snprintf(name, sizeof name, "%s --%s", command, option);
    expect(parses(command, option, value) && !memchr(cli.ignored, true, sizeof cli.ignored), name,
           "take it, or accept it as unneeded (tree.c)");
}

static void expect_option(const char *option, const char *value, const char *commands)
{
    char list[1024];

    if (strcmp(commands, "-") == 0) {
        expect(parses("", option, value), option, "repmgr takes it without a command");
        return;
    }
    for (const struct repmgr_row *row = repmgr_actions; !*commands && row->name; row++)
        expect_option_of(row->name, option, value);
    (void)text_copy(list, sizeof list, commands);
    for (char *at = list; *at;) {
        char *end = at + strcspn(at, ",");
        bool last = !*end;
        *end = '\0';
        expect_option_of(at, option, value);
        at = last ? end : end + 1;
    }
}

static void options(void)
{
#define OPTION(name, value, commands) expect_option(name, value, commands);
#include "repmgr_surface.def"
}

/* An option that is accepted without effect has a reason, and would have changed nothing that matters. */
static void unneeded_options(void)
{
    for (const struct repmgr_row *row = repmgr_actions; row->name; row++) {
        const struct command *command = command_find(row->name);
        for (int id = 0; id < OPTION_COUNT; id++)
            if (command && command_has_no_use_for(command, id))
                expect(repmgr_why_unneeded(id) && id != OPTION_DRY_RUN, command_option_name(id),
                       "UNNEEDED in src/cli/repmgr.def has to say why it is not needed");
    }
}

/* -- the rest ----------------------------------------------------------------------------------------------------- */

static void expect_parameter(const char *name)
{
    const char *why = "";
    const char *other;

    for (size_t i = 0; (other = settings_repmgr_row(i, &why)) && strcmp(other, name) != 0;)
        i++;
    expect(settings_find(name) || (other && why[0]), name,
           "core/settings/settings.def has neither a setting nor a reason");
}

static void parameters(void)
{
#define PARAMETER(name) expect_parameter(#name);
#include "repmgr_surface.def"
}

static void expect_event(const char *name)
{
    const struct repmgr_row *row = answer_to(repmgr_events, name);
    bool same = row && (row->answer == REPMGR_SAME || row->answer == REPMGR_BETTER);

    if (row)
        expect((record_kind_by_name(name) != 0) == same && (same || row->text[0]), name,
               "src/cli/repmgr.def and src/core/log/records.def do not agree whether it is written, or it has no text");
}

static void events(void)
{
#define EVENT(name) expect_event(#name);
#include "repmgr_surface.def"
}

static void expect_status(int number, const char *name)
{
    const struct repmgr_row *row = answer_to(repmgr_statuses, name);
    bool same = row && (row->answer == REPMGR_SAME || row->answer == REPMGR_BETTER);
    bool used = number == 0;

    for (int code = ERR_OK + 1; code < ERR_COUNT; code++)
        used = used || err_exit_status((enum err_code)code) == number;
    if (row)
        expect(row->number == number && used == same && (same || row->text[0]), name,
               "src/cli/repmgr.def and src/base/err.def do not agree whether it is used, or it has no text");
}

static void statuses(void)
{
#define STATUS(number, name) expect_status(number, #name);
#include "repmgr_surface.def"
}

static const struct unit_test tests[] = {
    { "each action exists, or names what does its job", actions },
    { "each option is accepted where repmgr takes it", options },
    { "an option without effect says why it is not needed", unneeded_options },
    { "each parameter is a setting, or has a reason", parameters },
    { "each event is written, or has a reason", events },
    { "each exit status is used, or has a reason", statuses },
};

const struct unit_suite suite_repmgr = UNIT_SUITE("repmgr", tests);
