/* command.c - the command line: options by table, the command by tree, and the help from both. See command.h. */
#include "cli/command.h"
#include "base/text.h"
#include "base/text_list.h"
#include "base/utf8.h"
#include "cli/option_rows.h"
#include "cli/repmgr.h"

#include <ctype.h>
#include <getopt.h>
#include <stdlib.h>

#define LETTER_BASE 1000 /* what getopt_long returns for the option of an id */
#define WORDS_MAX (2 + ARGUMENTS_MAX)
#define NUMBER_MAX 2147483647L
#define SECONDS_MAX 86400L
#define PATH_DEPTH_MAX 4
#define MISTYPED_MAX 2 /* letters */

/* Other names of options: repmgr's, and those of the first release. */
static const struct {
    const char *name;
    enum option_id id;
} option_aliases[] = {
    { "recovery-conf-only", OPTION_CONF_ONLY },
    { "accept-loss", OPTION_CONFIRM },
    { "is-off", OPTION_CONFIRM },
};

/* These options came after 0.5.0. They must not take an abbreviation, such as --archive, from an earlier one. */
static const enum option_id later_options[] = { OPTION_SOURCE, OPTION_ARCHIVE,   OPTION_REWIND,    OPTION_SOURCE_END,
                                                OPTION_NODE,   OPTION_UNDO,      OPTION_DURATION,  OPTION_MAX_OUTAGE,
                                                OPTION_LISTEN, OPTION_READ_PORT, OPTION_PGBOUNCER, OPTION_PROXY_NAME };

/* The tables for getopt_long, made from options.def. */
struct getopt_tables {
    struct option longs[OPTION_COUNT + ARRAY_LEN(option_aliases) + 1];
    char letters[2 * OPTION_COUNT + 2];
};

static void make_tables(struct getopt_tables *tables, bool with_later)
{
    size_t used = 0;

    memset(tables, 0, sizeof *tables);
    tables->letters[used++] = ':'; /* so that getopt_long distinguishes a missing value from an unknown option */
    for (int id = 0; id < OPTION_COUNT; id++) {
        const struct option_row *row = &option_rows[id];
        bool maybe = row->kind == MAYBE || row->kind == MAYBE_TEXT;
        bool has_value = row->kind != FLAG && !maybe;
        tables->longs[id].name = row->name;
        tables->longs[id].has_arg = maybe ? optional_argument : has_value;
        tables->longs[id].val = LETTER_BASE + id;
        if (!row->letter || row->letter == '?')
            continue;
        tables->letters[used++] = row->letter;
        if (has_value)
            tables->letters[used++] = ':';
    }
    for (size_t i = 0; i < ARRAY_LEN(option_aliases); i++) {
        tables->longs[OPTION_COUNT + i] = tables->longs[option_aliases[i].id];
        tables->longs[OPTION_COUNT + i].name = option_aliases[i].name;
    }
    for (size_t i = 0; i < ARRAY_LEN(later_options) && !with_later; i++)
        tables->longs[later_options[i]].name = "="; /* no word matches it, because a name ends before that sign */
}

static int option_of(int returned)
{
    if (returned >= LETTER_BASE)
        return returned - LETTER_BASE;
    for (int id = 0; id < OPTION_COUNT; id++)
        if (option_rows[id].letter == returned)
            return id;
    return -1;
}

static int take_number(const struct option_row *row, const char *text, int32_t *ret_number, struct err *err)
{
    char *end;
    bool seconds = row->kind != NUMBER && row->kind != ID;
    long least = row->kind == SECONDS || row->kind == ID;
    long number = strtol(text, &end, 10);

    if (seconds && !strcmp(end, "s"))
        end++;
    if (strchr(text, '=') || strstr(text, "://")) /* it is not quoted, because it may have a password */
        return err_set(err, ERR_USAGE, "--%s takes a whole number, not a connection string", row->name);
    if (end == text || *end || text[0] == '-' || number < least || number > (seconds ? SECONDS_MAX : NUMBER_MAX))
        return err_set(err, ERR_USAGE, "--%s takes a whole number%s, not '%s'", row->name,
                       seconds           ? " of seconds up to 86400"
                       : row->kind == ID ? " from 1"
                                         : "",
                       text);
    *ret_number = (int32_t)number;
    return 0;
}

static int take_item(const struct option_row *row, const char **list, const char *value, struct err *err)
{
    for (size_t i = 0; i < OPTION_LIST_MAX; i++) {
        if (list[i])
            continue;
        list[i] = value;
        return 0;
    }
    return err_set(err, ERR_USAGE, "--%s may be given %d times", row->name, OPTION_LIST_MAX);
}

static int take_option(struct options *options, int id, const char *value, struct err *err)
{
    const struct option_row *row = &option_rows[id];
    void *field = (char *)options + row->offset;

    options->given[id] = true;
    switch (row->kind) {
    case FLAG:
        *(bool *)field = true;
        return 0;
    case TEXT:
        *(const char **)field = value;
        return 0;
    case MAYBE_TEXT:
        *(const char **)field = value ? value : "";
        return 0;
    case LIST:
        return take_item(row, field, value, err);
    case MAYBE:
        if (!value)
            return 0;
        break;
    case NUMBER:
    case ID:
    case SECONDS:
        break;
    }
    return take_number(row, value, field, err);
}

/* getopt_long reports an abbreviation of several options as unknown. */
static int refuse_long_option(const char *word, struct err *err)
{
    int length = (int)strcspn(word, "=");
    char names[TEXT_SIZE] = "";

    for (int id = 0; id < OPTION_COUNT && length > 2; id++) {
        if (strncmp(option_rows[id].name, word + 2, (size_t)length - 2) == 0)
            text_list_add(names, sizeof names, "--%s", option_rows[id].name);
    }
    if (names[0])
        return err_set(err, ERR_USAGE, "option '%.*s' is not clear: it begins %s", length, word, names);
    return err_set(err, ERR_USAGE, "unknown option '%.*s'", length, word); /* the value may be a password */
}

/* A long option with one hyphen would be read as letters, and some of them exist: -force is -f with the file "orce". */
static int refuse_single_hyphens(int argc, char **argv, struct err *err)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        const char *word = argv[i];
        if (word[0] != '-')
            continue;
        size_t length = strcspn(word + 1, "=");
        for (int id = 0; id < OPTION_COUNT; id++)
            if (strlen(option_rows[id].name) == length && !strncmp(option_rows[id].name, word + 1, length))
                return err_set(err, ERR_USAGE, "unknown option '%s': a long option begins with two hyphens", word);
        i += command_option_wants_word(word);
    }
    return 0;
}

static int read_options(struct options *options, int argc, char **argv, bool with_later, struct err *err)
{
    struct getopt_tables tables;
    int returned;

    make_tables(&tables, with_later);
    opterr = 0;
    optind = 0; /* glibc: resets getopt */
    while ((returned = getopt_long(argc, argv, tables.letters, tables.longs, NULL)) != -1) {
        const char *word = argv[optind > 1 ? optind - 1 : 1];
        if (returned == ':')
            return err_set(err, ERR_USAGE, "option '%s' needs a value", word);
        /* getopt returns '?' for an unknown option, and puts the option into optopt. -? itself is a known option. */
        if (returned == '?' && optopt >= LETTER_BASE)
            return err_set(err, ERR_USAGE, "option '%s' takes no value", word);
        if (returned == '?' && optopt >= '0' && optopt <= '9')
            return err_set(err, ERR_USAGE, "'%s' looks like an option: write -- before the arguments", word);
        if (returned == '?' && optopt == 0)
            return refuse_long_option(word, err);
        if (returned == '?' && optopt != '?')
            return err_set(err, ERR_USAGE, "unknown option '-%c'", optopt);
        int failed = take_option(options, option_of(returned), optarg, err);
        if (failed)
            return failed;
    }
    return 0;
}

static bool same_name(const char *left, const char *right)
{
    return right && strcasecmp(left, right) == 0;
}

static const struct command *child_of(const struct command *parent, const char *name)
{
    for (const struct command *child = parent->children; child->name; child++)
        if (same_name(name, child->name) || same_name(name, child->alias))
            return child;
    return NULL;
}

const struct command *command_find(const char *name)
{
    const struct command *at = &command_top;
    char word[NAME_SIZE];

    while (at && *name) {
        size_t length = strcspn(name, " ");
        if (!at->children || length >= sizeof word)
            return NULL;
        (void)snprintf(word, sizeof word, "%.*s", (int)length, name);
        at = child_of(at, word);
        name += length + strspn(name + length, " ");
    }
    return at;
}

static void list_children(const struct command *parent, char *text, size_t size)
{
    text[0] = '\0';
    for (const struct command *child = parent->children; child->name; child++) {
        if (!child->hidden)
            text_list_add(text, size, "%s", child->name);
    }
}

/* How many letters have to be changed, added or left out to make one word of the other. */
static size_t word_distance(const char *left, const char *right)
{
    size_t row[NAME_SIZE];
    size_t length = strlen(right);

    assert(length < NAME_SIZE);
    for (size_t j = 0; j <= length; j++)
        row[j] = j;
    for (size_t i = 0; left[i]; i++) {
        int letter = tolower((unsigned char)left[i]);
        size_t corner = row[0]++;
        for (size_t j = 0; j < length; j++) {
            size_t changed = corner + (letter != right[j]);
            corner = row[j + 1];
            size_t least = row[j] < corner ? row[j] + 1 : corner + 1;
            row[j + 1] = changed < least ? changed : least;
        }
    }
    return row[length];
}

/* The hint for a word that is no command of this group: what does its job, or a command with a similar name. */
static void suggest_command(struct cli *cli, const struct command *group, char **words, const char *before, bool more)
{
    const char *instead = before ? repmgr_instead(before, words[0]) : repmgr_instead(words[0], more ? words[1] : "");
    char path[64];

    (void)text_copy(cli->hint, sizeof cli->hint, instead ? instead : "");
    for (const struct command *child = group->children; child->name && !cli->hint[0]; child++) {
        if (child->hidden || word_distance(words[0], child->name) > MISTYPED_MAX)
            continue;
        command_path(child, path, sizeof path);
        (void)snprintf(cli->hint, sizeof cli->hint, "did you mean \"%s\"?", path);
    }
}

/* A word after the arguments that the command takes. Web pages and mail programs turn two hyphens into a dash. */
static int refuse_extra_word(struct cli *cli, const char *word, struct err *err)
{
    const struct command *command = cli->command;
    const char *rest = word;
    uint32_t first = *word ? utf8_next(&rest, word + strlen(word)) : 0;

    if ((first >= 0x2010 && first <= 0x2015) || first == 0x2212)
        return err_set(err, ERR_USAGE, "'%s' begins with a dash that is not a hyphen: type -- for an option", word);
    for (int id = 0; id < OPTION_COUNT; id++)
        if (cli->options.given[id] && (option_rows[id].kind == MAYBE || option_rows[id].kind == MAYBE_TEXT))
            (void)snprintf(cli->hint, sizeof cli->hint, "this option takes its value after =, as in --%s=%.64s",
                           option_rows[id].name, word);
    return err_set(err, ERR_USAGE, "too many arguments for \"%s\": it takes %s, and '%s' is left over", command->name,
                   command->args ? command->args : "none", word);
}

/* Finds the command in the tree by its words. The remaining words are arguments. */
static int find_command(struct cli *cli, char **words, int count, struct err *err)
{
    const struct command *at = &command_top;
    struct options *options = &cli->options;
    char list[512];
    int i = 0;

    for (; at->children && i < count; i++) {
        const struct command *child = child_of(at, words[i]);
        if (!child) {
            cli->command = at;
            suggest_command(cli, at, words + i, i > 0 ? words[i - 1] : NULL, i + 1 < count);
            list_children(at, list, sizeof list);
            return err_set(err, ERR_USAGE, "unknown command '%s%s%s': there are %s", at == &command_top ? "" : at->name,
                           at == &command_top ? "" : " ", words[i], list);
        }
        at = child;
    }
    cli->command = at;
    if (at->children || options->help)
        return 0;
    /* repmgr's old way to name the source: standby clone HOST. */
    if (at->takes_host && count - i == 1 && !options->host) {
        options->host = words[i++];
        options->given[OPTION_HOST] = true;
    }
    if (count - i > at->args_max)
        return refuse_extra_word(cli, words[i + at->args_max], err);
    if (count - i < at->args_min)
        return err_set(err, ERR_USAGE, "too few arguments for \"%s\": it takes %s", at->name, at->args);
    while (i < count)
        options->arguments[options->argument_count++] = words[i++];
    return 0;
}

/* Whether repmgr has this command too, under one of its names. */
static bool repmgr_has_command(const struct command *command)
{
    for (const struct repmgr_row *row = repmgr_actions; row->name; row++) {
        const struct command *found = command_find(row->name);
        if (found && found->run == command->run)
            return true;
    }
    return false;
}

/*
 * Whether the command only warns of an option that belongs to others, as scripts for repmgr expect. A dry run is never
 * ignored, because the command would do for real what was meant as a check.
 */
static bool may_ignore(const struct command *command, int id)
{
    bool acts = command_takes(command, OPTION_DRY_RUN);

    if (!repmgr_has_command(command) || id == OPTION_DRY_RUN || id == OPTION_DUMP_CONFIG)
        return false;
    if (option_is_in(id, command->ignores))
        return true;
    if (option_is_in(id, command->refuses))
        return false;
    if (option_rows[id].origin == ORIGIN_STEERS)
        return !acts;
    return option_rows[id].origin != ORIGIN_OWN;
}

/* Suggests the command's own options that begin with this name, such as --node-id for --node. */
static void suggest_longer_options(struct cli *cli, const char *name)
{
    for (int id = 0; id < OPTION_COUNT; id++)
        if (command_takes(cli->command, id) && strncmp(option_rows[id].name, name, strlen(name)) == 0)
            text_add(cli->hint, sizeof cli->hint, " or ", "%s--%s", cli->hint[0] ? "" : "use ", option_rows[id].name);
}

static int refuse_foreign(struct cli *cli, struct err *err)
{
    for (int id = 0; id < OPTION_COUNT; id++) {
        if (!cli->options.given[id] || command_takes(cli->command, id) || command_has_no_use_for(cli->command, id))
            continue;
        if (!may_ignore(cli->command, id)) {
            suggest_longer_options(cli, option_rows[id].name);
            return err_set(err, ERR_USAGE, "\"%s\" does not take --%s", cli->command_name, option_rows[id].name);
        }
        cli->ignored[id] = true;
    }
    return 0;
}

static int parse_words(struct cli *cli, int argc, char **argv, bool with_later, struct err *err)
{
    memset(&cli->options, 0, sizeof cli->options);
    cli->options.timeout_s = SWITCHOVER_TIMEOUT_S;
    cli->options.limit = EVENTS_SHOWN;
    cli->options.watch_s = 1;
    cli->options.wait_s = WAIT_S;
    cli->top = &command_top;
    cli->command = &command_top;
    memset(cli->ignored, 0, sizeof cli->ignored);
    cli->hint[0] = '\0';
    cli->config_path[0] = '\0';
    cli->cluster[0] = '\0';
    int failed = refuse_single_hyphens(argc, argv, err);
    if (!failed)
        failed = read_options(&cli->options, argc, argv, with_later, err);
    if (!failed)
        failed = find_command(cli, argv + optind, argc - optind, err);
    command_path(cli->command, cli->command_name, sizeof cli->command_name);
    if (failed || cli->options.help || cli->options.version || cli->options.version_number || cli->command->children)
        return failed;
    return refuse_foreign(cli, err);
}

/* A command line that is valid without the later options keeps that meaning. The trial has a copy of the words, because
 * getopt_long changes their order. */
int command_parse(struct cli *cli, int argc, char **argv, struct err *err)
{
    struct err ignored = { 0 };
    char **words = calloc((size_t)argc + 1, sizeof *words);

    if (!words)
        return err_set(err, ERR_MEMORY, "out of memory");
    memcpy(words, argv, (size_t)argc * sizeof *words);
    bool with_later = parse_words(cli, argc, words, false, &ignored) < 0;
    /* "standby clone" would ignore --archive as --archive-ready, and take the restore_command for a host. */
    for (int i = 1; i < argc && cli->ignored[OPTION_CHECK_ARCHIVE]; i++)
        with_later = with_later || strstr(argv[i], "%f");
    free(words);
    return parse_words(cli, argc, argv, with_later, err);
}

static bool find_path(const struct command *at, const struct command *wanted, char *text, size_t size, int depth)
{
    size_t used = strlen(text);

    assert(depth < PATH_DEPTH_MAX);
    (void)snprintf(text + used, size - used, "%s%s", used ? " " : "", at->name);
    if (at == wanted)
        return true;
    for (const struct command *child = at->children; child && child->name; child++)
        if (find_path(child, wanted, text, size, depth + 1))
            return true;
    text[used] = '\0';
    return false;
}

void command_path(const struct command *command, char *text, size_t size)
{
    text[0] = '\0';
    (void)find_path(&command_top, command, text, size, 0);
}

static const char *option_text_for(const struct command *command, int id)
{
    for (const struct option_text *own = command->texts; own && own->text; own++)
        if ((int)own->id == id)
            return own->text;
    return option_rows[id].text;
}

static void help_options(const struct command *command, FILE *out)
{
    char left[64];

    for (int id = 0; id < OPTION_COUNT; id++) {
        const struct option_row *row = &option_rows[id];
        if (!command_takes(command, id) && !(command->children && id == OPTION_CONFIG_FILE))
            continue;
        bool maybe = row->kind == MAYBE || row->kind == MAYBE_TEXT;
        if (row->letter)
            (void)snprintf(left, sizeof left, "-%c, ", row->letter);
        else
            (void)snprintf(left, sizeof left, "    ");
        text_add(left, sizeof left, "", "--%s%s%s%s", row->name,
                 maybe      ? "[="
                 : row->arg ? "="
                            : "",
                 row->arg ? row->arg : "", maybe ? "]" : "");
        fprintf(out, "  %-28s %s\n", left, option_text_for(command, id));
    }
}

static void help_unneeded(const struct command *command, FILE *out)
{
    if (command->unneeded)
        fprintf(out, "\nAccepted as in repmgr, without effect:\n");
    for (int id = 0; id < OPTION_COUNT; id++)
        if (option_is_in(id, command->unneeded))
            fprintf(out, "  --%-24s %s\n", option_rows[id].name, repmgr_why_unneeded(id));
}

static const char *const topic_headings[TOPIC_COUNT] = {
    [TOPIC_LOOK] = "Look at the cluster",
    [TOPIC_PLAN] = "Do planned work",
    [TOPIC_SET] = "Change settings",
    [TOPIC_NODES] = "Add and remove nodes",
    [TOPIC_KEYS] = "Change keys and passwords",
    [TOPIC_REPAIR] = "Repair, and act in an emergency",
    [TOPIC_REPMGR] = "Further commands of repmgr",
};

/* Lists the commands of the topic `wanted`; TOPIC_OF_GROUP: all. `topic` is that of the parent. */
static void help_children(const struct command *parent, const char *prefix, enum topic topic, enum topic wanted,
                          FILE *out)
{
    char path[64];

    for (const struct command *child = parent->children; child->name; child++) {
        if (child->hidden)
            continue;
        (void)snprintf(path, sizeof path, "%s%s%s", prefix, *prefix ? " " : "", child->name);
        enum topic own = child->topic != TOPIC_OF_GROUP ? child->topic : topic;
        if (child->children)
            help_children(child, path, own, wanted, out);
        else if (wanted == TOPIC_OF_GROUP || wanted == own)
            fprintf(out, "  %-28s %s\n", path, child->brief);
    }
}

void command_help(const struct command *command, FILE *out)
{
    char path[64];

    command_path(command, path, sizeof path);
    if (command->children) {
        bool top = command == &command_top;
        fprintf(out, "Usage: %s %s\n\n", path, top ? "[OPTION...] COMMAND" : "COMMAND [OPTION...]");
        fprintf(out,
                top ? "rmctl is the operator's tool of raftmgr, a failover manager for PostgreSQL.\n" : "Commands:\n");
        for (enum topic topic = TOPIC_LOOK; top && topic < TOPIC_COUNT; topic++) {
            fprintf(out, "\n%s:\n", topic_headings[topic]);
            help_children(command, "", TOPIC_OF_GROUP, topic, out);
        }
        if (!top)
            help_children(command, command->name, command->topic, TOPIC_OF_GROUP, out);
        fprintf(out, "\nOptions of all commands:\n");
        help_options(command, out);
        fprintf(out, "\n'rmctl COMMAND --help' tells a command's own.\n");
        return;
    }
    fprintf(out, "Usage: %s%s%s [OPTION...]\n\n%s.\n", path, command->args ? " " : "",
            command->args ? command->args : "", command->brief);
    if (command->more)
        fprintf(out, "%s\n", command->more);
    fprintf(out, "\nOptions:\n");
    help_options(command, out);
    help_unneeded(command, out);
}
