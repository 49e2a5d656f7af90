/* discreet.c - see discreet.h. */
#include "base/discreet.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "base/utf8.h"

#define HIDDEN "..."
#define MESSAGE_SIZE 1024
#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
#define ERRNO_LAST 133
#define NEAR_LENGTH_MIN 4 /* a shorter word is one letter away from too many others */
#define PLACE " in file \""
#define PGBACKREST_ERROR "ERROR: ["
#define PGBACKREST_PARSER_FIRST 27 /* these errors quote the command line or pgbackrest.conf */
#define PGBACKREST_PARSER_LAST 37
#define PGBACKREST_BAD_COMMAND 48

static const char setting_words[] =
#include "base/setting_words.def"
    ;

static const char keywords[] =
    " = local host hostssl hostnossl hostgssenc hostnogssenc trust reject scram-sha-256 md5 "
    "gss sspi ident peer ldap radius cert pam bsd oauth map clientcert clientname ldapserver "
    "ldapbasedn ldapprefix ldapsuffix radiusservers radiussecrets ";

/* A message, and the quotation in it that is being judged. */
struct reading {
    char text[MESSAGE_SIZE];
    const char *open, *after; /* the opening mark, and what follows the closing one */
    struct path quoted;
    struct path setting; /* the last quotation, if it has named a setting */
};

static bool discreet_lists(const char *list, const char *word, size_t length)
{
    return length > 0 && length < 64 && strstr(list, label_of(" %.*s ", (int)length, word).text) != NULL;
}

/* One letter is wrong, missing or too much, or two are exchanged. */
static bool discreet_is_near(const char *one, size_t one_length, const char *other, size_t other_length)
{
    for (; one_length && other_length && *one == *other; one++, other++)
        one_length--, other_length--;
    while (one_length && other_length && one[one_length - 1] == other[other_length - 1])
        one_length--, other_length--;
    return (one_length <= 1 && other_length <= 1) ||
           (one_length == 2 && other_length == 2 && one[0] == other[1] && one[1] == other[0]);
}

static bool discreet_is_near_word(const char *word, size_t length)
{
    for (const char *at = setting_words + 1; *at && strspn(word, LOWER_CASE) >= length; at += strcspn(at, " ") + 1)
        if (strcspn(at, " ") >= NEAR_LENGTH_MIN && discreet_is_near(word, length, at, strcspn(at, " ")))
            return true;
    return false;
}

/* The name of a setting, perhaps with one typing error. The first word of a broken line may be anything instead. */
static bool discreet_is_like_setting(const char *name)
{
    unsigned words = 0, near = 0;

    for (size_t length; *name; name += length + (name[length] != '\0'), words++) {
        length = strcspn(name, "_.");
        if (!discreet_lists(setting_words, name, length) && (near++ > 0 || !discreet_is_near_word(name, length)))
            return false;
    }
    return words >= 2;
}

static bool discreet_is_secret_setting(const char *name)
{
    return strchr(name, '.') || strstr(name, "_command") || strstr(name, "_conninfo");
}

/* Translations have other quotation marks. Returns the first one, or NULL. */
static const char *discreet_find_mark(const char *at, const char **ret_after)
{
    for (const char *end = at + strlen(at); at < end;) {
        const char *mark = at;
        const uint32_t code = utf8_next(&at, end);
        if (utf8_quote_kind(code) == 2) {
            *ret_after = at;
            return mark;
        }
    }
    return NULL;
}

/* Moves to the next quotation. One without an end has the rest of the message. */
static bool discreet_next(struct reading *reading)
{
    const char *begin = NULL;

    reading->open = discreet_find_mark(reading->after, &begin);
    if (!reading->open)
        return false;
    const char *end = discreet_find_mark(begin, &reading->after);
    if (!end)
        reading->after = end = begin + strlen(begin);
    if (*reading->open != '"' && end - begin > 2 && *begin == ' ' && end[-1] == ' ') /* as in French */
        begin++, end--;
    reading->quoted = text_of("%.*s", (int)(end - begin), begin);
    return true;
}

static void discreet_begin(struct reading *reading, const char *message, char *ret)
{
    (void)text_print(reading->text, sizeof reading->text, "%.*s", (int)strcspn(message, "\n"), message);
    reading->after = reading->text;
    reading->setting.text[0] = ret[0] = '\0';
}

static void discreet_put(char *ret, size_t size, const char *from, const char *to)
{
    (void)text_append(ret, size, text_of("%.*s", (int)(to - from), from).text);
}

static bool discreet_follows(const struct reading *reading, const char *words)
{
    const size_t length = strlen(words);

    return (size_t)(reading->open - reading->text) >= length && strncmp(reading->open - length, words, length) == 0;
}

/* The system's error with which a text ends, or NULL. */
static const char *discreet_find_errno(const char *text)
{
    for (int number = 1; number <= ERRNO_LAST; number++)
        if (strncmp(strerror(number), "Unknown", strlen("Unknown")) != 0 && strstr(text, strerror(number)))
            return strerror(number);
    return NULL;
}

/* Appends what stands between quotations. After a colon, PostgreSQL also shows words of the line without marks. */
static bool discreet_put_plain(char *ret, size_t size, const char *from, const char *to)
{
    const char *colon = from;

    while ((colon = strstr(colon, ": ")) && colon[2] == ' ') /* the severity */
        colon++;
    if (!colon || colon + 2 >= to) {
        discreet_put(ret, size, from, to);
        return true;
    }
    discreet_put(ret, size, from, colon + 2);
    (void)text_append(ret, size, discreet_find_errno(colon) ? discreet_find_errno(colon) : HIDDEN);
    return false;
}

static bool discreet_names_setting(const struct reading *reading)
{
    return discreet_follows(reading, "for parameter ") || discreet_is_like_setting(reading->quoted.text) ||
           (discreet_follows(reading, "parameter ") && !strstr(reading->text, "configuration parameter"));
}

static bool discreet_is_harmless(const struct reading *reading)
{
    const char *quoted = reading->quoted.text;

    if (discreet_follows(reading, "token "))
        return false;
    return discreet_names_setting(reading) || discreet_lists(keywords, quoted, strlen(quoted)) ||
           (quoted[0] == '/' && (discreet_follows(reading, "file ") || discreet_follows(reading, "directory "))) ||
           (quoted[0] == '/' && strchr(quoted + 1, '/') && file_exists(quoted));
}

/* The file and the line, if the rest of a message ends with them. */
static const char *discreet_find_place(const char *rest)
{
    const char *place = "";

    for (const char *at = rest; (at = strstr(at, PLACE "/")) != NULL; at++) {
        int end = 0;
        (void)sscanf(at, PLACE "%*[^\"]\"%*[, ]line %*[0-9]%n", &end);
        place = end > 0 && at[end] == '\0' ? at : place;
    }
    return place;
}

void discreet_config_error(const char *message, char *ret, size_t size)
{
    struct reading reading;

    discreet_begin(&reading, message, ret);
    for (const char *from = reading.text;; from = reading.after) {
        if (reading.setting.text[0] && !discreet_is_secret_setting(reading.setting.text) && *from == ':') {
            (void)text_append(ret, size, from); /* its value */
            return;
        }
        const bool quotes = discreet_next(&reading);
        if (!discreet_put_plain(ret, size, from, quotes ? reading.open : from + strlen(from))) {
            (void)text_append(ret, size, discreet_find_place(from));
            return;
        }
        if (!quotes)
            return;
        if (!discreet_is_harmless(&reading)) {
            (void)text_append(ret, size, "\"" HIDDEN "\"");
            (void)text_append(ret, size, discreet_find_place(reading.open));
            return;
        }
        reading.setting = text_of("%s", discreet_names_setting(&reading) ? reading.quoted.text : "");
        discreet_put(ret, size, reading.open, reading.after);
    }
}

/* A path may have blanks, but then the directory with the last of them exists. A command's arguments are none. */
static bool discreet_is_name(const char *quoted)
{
    const char *blank = strrchr(quoted, ' ');

    if (strpbrk(quoted, "=\t'`$;|&") && strncmp(quoted, "$libdir/", strlen("$libdir/")) != 0)
        return file_exists(quoted);
    if (strstr(quoted, "://") || (quoted[0] != '/' && quoted[0] && strchr(quoted + 1, '@')))
        return false;
    return !blank ||
           (quoted[0] == '/' && file_exists(text_of("%.*s", (int)(blank + strcspn(blank, "/") - quoted), quoted).text));
}

void discreet_log_line(const char *message, char *ret, size_t size)
{
    struct reading reading;
    const char *from = reading.text;

    discreet_begin(&reading, message, ret);
    for (; discreet_next(&reading); from = reading.after) {
        const bool is_value = reading.setting.text[0] && *from == ':';
        if (is_value ? discreet_is_secret_setting(reading.setting.text)
                     : discreet_follows(&reading, "token ") || !discreet_is_name(reading.quoted.text)) {
            const char *rest = reading.after;
            while (discreet_find_mark(rest, &rest)) /* a command may have marks of its own */
                continue;
            discreet_put(ret, size, from, reading.open);
            (void)text_append(ret, size, "\"" HIDDEN "\"");
            (void)text_append(ret, size, strncmp(rest, ": ", 2) == 0 || strcmp(rest, " failed") == 0 ? rest : "");
            return;
        }
        reading.setting = text_of("%s", discreet_names_setting(&reading) ? reading.quoted.text : "");
        discreet_put(ret, size, from, reading.after);
    }
    (void)text_append(ret, size, from);
}

void discreet_output(const char *line, char *ret, size_t size)
{
    static const char *const phrases[] = { "not found",        "Syntax error",  "syntax error", "sending signal",
                                           "401 Unauthorized", "403 Forbidden", "AccessDenied" };
    const struct path text = text_of("%.*s", (int)strcspn(line, "\n"), line);
    const char *error = strstr(text.text, PGBACKREST_ERROR);
    const char *phrase = discreet_find_errno(text.text);
    char *end = NULL;

    const long code = error ? strtol(error + strlen(PGBACKREST_ERROR), &end, 10) : 0;
    if (code > 0 && strncmp(end, "]: ", 3) == 0) {
        const bool quotes =
            (code >= PGBACKREST_PARSER_FIRST && code <= PGBACKREST_PARSER_LAST) || code == PGBACKREST_BAD_COMMAND;
        const char *cut = end + 3 + strcspn(end + 3, quotes ? "':" : "");
        (void)text_print(ret, size, "%.*s%s", (int)(cut - error), error, *cut ? HIDDEN : "");
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(phrases) && !phrase; i++)
        phrase = strstr(text.text, phrases[i]) ? phrases[i] : NULL;
    (void)text_copy(ret, size, phrase ? phrase : "");
}
