/*
 * settings_repmgr.c - the parameters of repmgr that have no effect here: would their values have done something?
 *
 * A cluster that is moved over keeps its old configuration at first. If a value did something that raftmgr does not do,
 * the operator must learn it before the next failover. Other values cause no warning, so that this one is read.
 */
#include "core/settings/settings.h"

#include "base/text.h"

#include <stdlib.h>

enum repmgr_type {
    REPMGR_NUMBER,
    REPMGR_FLAG,
    REPMGR_WORD, /* in upper or lower case */
    REPMGR_TEXT,
    REPMGR_CALL,    /* a command that should only call this action of repmgr */
    REPMGR_SERVICE, /* a command that should only control PostgreSQL */
};

struct repmgr_parameter {
    const char *name;
    const char *fallback;
    const char *why; /* "": a name that repmgr itself gave up */
    uint8_t type;    /* enum repmgr_type */
    uint8_t meaning; /* enum repmgr_meaning of a value that differs from the default */
};

static const struct repmgr_parameter parameters[] = {
#define REPMGR(field, kind, initial, effect, reason)                                                                   \
    { .name = #field, .fallback = (initial), .why = (reason), .type = REPMGR_##kind, .meaning = REPMGR_##effect },
#define OBSOLETE(field) { .name = #field, .fallback = "", .why = "", .meaning = REPMGR_OBSOLETE },
#include "core/settings/settings.def"
};

const char *settings_repmgr_row(size_t index, const char **ret_why)
{
    if (index >= ARRAY_LEN(parameters))
        return NULL;
    *ret_why = parameters[index].why;
    return parameters[index].name;
}

int settings_read_flag(const char *value)
{
    static const char *const words[] = { "0", "1", "false", "true", "off", "on", "no", "yes" };

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (text_is_same(value, words[i]))
            return (int)(i % 2);
    return -1;
}

static bool numbers_are_equal(const char *left, const char *right)
{
    char *end;
    long value = strtol(left, &end, 10);

    return *left && !*end && value == strtol(right, NULL, 10);
}

/* Copies the next word, without its quotes, and moves *at behind it. False: the command is over. */
static bool next_word(const char **at, char *ret_word, size_t size)
{
    size_t length = 0;
    char quote = '\0';

    *at += strspn(*at, " \t");
    for (; **at && (quote || !strchr(" \t", **at)); (*at)++) {
        if (**at == quote)
            quote = '\0';
        else if (!quote && strchr("'\"", **at))
            quote = **at;
        else if (length + 1 < size)
            ret_word[length++] = **at;
    }
    ret_word[length] = '\0';
    return length > 0;
}

static bool uses_shell(const char *command)
{
    return command[strcspn(command, ";|&<>$`(){}\\\n")] != '\0';
}

static bool is_program(const char *path, const char *name)
{
    const char *slash = strrchr(path, '/');

    return !strcmp(slash ? slash + 1 : path, name);
}

/* The command is a single call such as "sudo systemctl start postgresql". */
static bool only_calls_service(const char *command)
{
    char word[PATH_SIZE];

    if (uses_shell(command) || !next_word(&command, word, sizeof word))
        return false;
    if (is_program(word, "sudo")) {
        while (next_word(&command, word, sizeof word) && word[0] == '-')
            if (!strcmp(word, "-u"))
                (void)next_word(&command, word, sizeof word);
    }
    return is_program(word, "systemctl") || is_program(word, "service") || is_program(word, "pg_ctl") ||
           is_program(word, "pg_ctlcluster");
}

/* The command is a single call of repmgr with this action, such as "repmgr standby promote -f FILE --log-to-file". */
static bool only_calls_repmgr(const char *command, const char *action)
{
    char word[PATH_SIZE];
    char before[PATH_SIZE] = "";
    char both[2 * PATH_SIZE + 1] = "";

    if (uses_shell(command) || !next_word(&command, word, sizeof word) || !is_program(word, "repmgr"))
        return false;
    while (next_word(&command, word, sizeof word)) {
        (void)snprintf(both, sizeof both, "%s %s", before, word);
        if (text_is_same(both, action))
            return true;
        (void)text_copy(before, sizeof before, word);
    }
    return false;
}

static bool repmgr_value_is_default(const struct repmgr_parameter *parameter, const char *value)
{
    switch ((enum repmgr_type)parameter->type) {
    case REPMGR_NUMBER:
        return numbers_are_equal(value, parameter->fallback);
    case REPMGR_FLAG:
        return settings_read_flag(value) == settings_read_flag(parameter->fallback);
    case REPMGR_WORD:
        return text_is_same(value, parameter->fallback);
    case REPMGR_CALL:
        return !*value || only_calls_repmgr(value, parameter->fallback);
    case REPMGR_SERVICE:
        return !*value || only_calls_service(value);
    case REPMGR_TEXT:
        break;
    }
    return !strcmp(value, parameter->fallback);
}

enum repmgr_meaning settings_repmgr_meaning(const char *name, const char *value, const char **ret_why)
{
    for (size_t i = 0; i < ARRAY_LEN(parameters); i++) {
        const struct repmgr_parameter *parameter = &parameters[i];
        if (strcmp(parameter->name, name) != 0)
            continue;
        if (parameter->meaning == REPMGR_OBSOLETE)
            return REPMGR_OBSOLETE;
        *ret_why = parameter->why;
        if (parameter->meaning == REPMGR_UNNEEDED || !repmgr_value_is_default(parameter, value))
            return parameter->meaning;
        *ret_why = parameter->type == REPMGR_SERVICE
                       ? "raftmgrd controls PostgreSQL itself: the operating system must not start it"
                   : parameter->type == REPMGR_CALL ? "raftmgrd does the same by itself"
                                                    : "the value is repmgr's default";
        return REPMGR_UNNEEDED;
    }
    return REPMGR_UNKNOWN;
}
