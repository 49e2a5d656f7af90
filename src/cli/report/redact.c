/* redact.c - see redact.h. */
#include "cli/report/redact.h"

#include <ctype.h>

#include "base/path.h"
#include "base/text.h"

#define ERRNO_LAST 133
#define WORD_SIZE 512
#define SLOT_PREFIX "repmgr_slot_"
#define DIGITS "0123456789"
#define JOINERS "-./:'+%=,*<>~()" /* between the parts of one word, as in "raftmgr.conf" or "10.0.0.1:5432" */

/* tools/report-words.awk takes them from the string literals of src/. */
static const char *const redact_words[] = {
#include "cli/words.inc"
};

/* raftmgr's own queries put these into the list above. */
static const char *const redact_sql_verbs[] = { "SELECT", "select", "INSERT", "insert", "UPDATE", "DELETE", "CREATE",
                                                "ALTER",  "alter",  "DROP",   "GRANT",  "REVOKE", "WITH",   "COPY",
                                                "SET",    "DO",     "CALL",   "LINE",   "QUERY",  "VALUES", "TABLE" };

/* The position in a text, and what the words before it mean for the next one. */
struct redaction {
    const struct redactor *redactor;
    const char *text, *at, *end;
    struct buf *to;
    int wary; /* so many of the next words may be a secret, even if they look like numbers */
};

static void redact_add(json_t *set, const char *text, size_t length)
{
    (void)json_object_set_new(set, text_of("%.*s", (int)length, text).text, json_true());
}

static bool redact_has(const json_t *set, const char *text, size_t length)
{
    return json_object_get(set, text_of("%.*s", (int)length, text).text) != NULL;
}

static void redactor_add_words(struct redactor *redactor, const char *text)
{
    for (size_t length; *text; text += length ? length : 1) {
        for (length = 0; isalpha((unsigned char)text[length]);)
            length++;
        redact_add(redactor->words, text, length);
    }
}

void redactor_init(struct redactor *redactor)
{
    *redactor = (struct redactor){ .words = json_object(), .names = json_object() };
    for (size_t i = 0; i < ARRAY_LEN(redact_words); i++)
        (void)json_object_set_new(redactor->words, redact_words[i], json_true());
    for (int number = 1; number <= ERRNO_LAST; number++)
        redactor_add_words(redactor, strerror(number));
    for (size_t i = 0; i < ARRAY_LEN(redact_sql_verbs); i++)
        (void)json_object_del(redactor->words, redact_sql_verbs[i]);
}

void redactor_release(struct redactor *redactor)
{
    json_decref(redactor->words);
    json_decref(redactor->names);
}

void redactor_allow(struct redactor *redactor, const char *name)
{
    const char *port = name[0] == '/' ? NULL : strrchr(name, ':');

    if (name[0])
        (void)json_object_set_new(redactor->names, name, json_true());
    if (port && port > name)
        redact_add(redactor->names, name, (size_t)(port - name));
}

bool redact_is_plain(const char *text, size_t length, const char *more)
{
    for (size_t i = 0; i < length; i++)
        if (!isalnum((unsigned char)text[i]) && !strchr(more, text[i]))
            return false;
    return length > 0;
}

/* -- one word ----------------------------------------------------------------------------------------------------- */

/* A count with or without a unit, or a part of an LSN, the name of a WAL segment, an id, or a part of an IPv6 address.
 */
static bool redact_is_number(const char *part, bool ipv6)
{
    static const char *const units[] = { "", "us", "ms", "s", "min", "h", "d", "B", "kB", "MB", "GB", "TB" };
    size_t length = strlen(part);
    size_t digits = strspn(part, DIGITS);

    for (size_t i = 0; i < ARRAY_LEN(units) && digits > 0 && digits <= 24; i++)
        if (strcmp(part + digits, units[i]) == 0)
            return true;
    if (strspn(part, DIGITS "ABCDEF") == length)
        return length <= 8 || length == 24;
    return strspn(part, DIGITS "abcdef") == length && (length == 16 || (ipv6 && length <= 4));
}

static bool redact_knows_part(const struct redactor *redactor, char *part, bool ipv6)
{
    if (json_object_get(redactor->words, part) || json_object_get(redactor->names, part) ||
        redact_is_number(part, ipv6))
        return true;
    if (strncmp(part, SLOT_PREFIX, strlen(SLOT_PREFIX)) == 0)
        return strspn(part + strlen(SLOT_PREFIX), DIGITS "_") == strlen(part) - strlen(SLOT_PREFIX);
    part[0] = text_lower_letter(part[0]); /* at the beginning of a sentence */
    return json_object_get(redactor->words, part) != NULL;
}

/* The length of the longest name or directory of the cluster with which the word begins; 0: there is none. */
static size_t redact_find_name(const struct redactor *redactor, const char *word, size_t length)
{
    for (size_t end = length; end > 0; end--)
        if ((end == length || strchr("/:", word[end])) && redact_has(redactor->names, word, end))
            return end;
    return 0;
}

static bool redact_knows_word(const struct redactor *redactor, const char *word, size_t length)
{
    char part[WORD_SIZE];

    if (length >= WORD_SIZE)
        return false;
    bool ipv6 = memmem(word, length, "::", 2) != NULL;
    for (size_t at = redact_find_name(redactor, word, length); at < length; at++) {
        size_t used = 0;
        while (at < length && !strchr(JOINERS, word[at]))
            part[used++] = word[at++];
        part[used] = '\0';
        if (used > 0 && !redact_knows_part(redactor, part, ipv6))
            return false;
    }
    return true;
}

static bool redact_names_secret(const char *word, size_t length)
{
    static const char *const signs[] = { "passw", "passphrase", "secret", "_command", "conninfo" };
    char lower[WORD_SIZE] = "";

    for (size_t i = 0; i < length && i + 1 < sizeof lower; i++)
        lower[i] = text_lower_letter(word[i]);
    for (size_t i = 0; i < ARRAY_LEN(signs); i++)
        if (strstr(lower, signs[i]))
            return true;
    return strcmp(lower, "key") == 0;
}

/* -- the text ----------------------------------------------------------------------------------------------------- */

static bool redact_follows(const struct redaction *work, const char *at, const char *words)
{
    size_t length = strlen(words);

    return (size_t)(at - work->text) >= length && memcmp(at - length, words, length) == 0;
}

static void redact_keep(struct redaction *work, size_t length)
{
    buf_put(work->to, work->at, length);
    work->at += length;
}

/* What a program has printed follows its exit status. Only that of PostgreSQL's own programs is worth a look. */
static bool redact_is_at_foreign_output(const struct redaction *work)
{
    const char *number = work->at;

    if (!redact_follows(work, number, ": ") || strncmp(number, "pg_", 3) == 0 || strncmp(number, "postgres", 8) == 0)
        return false;
    for (number -= 2; number > work->text && isdigit((unsigned char)number[-1]);)
        number--;
    return redact_follows(work, number, "status ") || redact_follows(work, number, "signal ") ||
           redact_follows(work, number, "code ") || redact_follows(work, number, "in time");
}

/* False: the word, or what follows it, has to go. */
static bool redact_word(struct redaction *work)
{
    const char *word = work->at;
    size_t whole = strcspn(word, " \"");

    whole = whole < (size_t)(work->end - word) ? whole : (size_t)(work->end - word);
    size_t length = whole;
    while (length > 0 && strchr(")],.;:?!'", word[length - 1]))
        length--;
    bool has_digit = strcspn(word, DIGITS) < length;
    if ((work->wary > 0 && has_digit) || !redact_knows_word(work->redactor, word, length))
        return false;
    /* The value after the name of a secret, or after that of an extension's parameter, such as "app.pin". */
    size_t name = strcspn(word, ":=") < length ? strcspn(word, ":=") : length;
    bool secret = redact_names_secret(word, name);
    bool custom =
        isalpha((unsigned char)word[0]) && memchr(word, '.', name) && !redact_find_name(work->redactor, word, length);
    char next = word[name + strspn(word + name, " ")];
    work->wary = secret ? 2 : work->wary - (work->wary > 0);
    if ((secret || custom) && (next == ':' || next == '=')) {
        redact_keep(work, name);
        buf_add(work->to, next == ':' ? ": " : " = ");
        return false;
    }
    redact_keep(work, whole);
    return true;
}

/* Messages quote values, and a value may be an everyday word or a number. So only names of known things stay. */
static bool redact_knows_quoted(const struct redaction *work, const char *name, size_t length)
{
    const struct redactor *redactor = work->redactor;

    if (length == 0 || redact_has(redactor->names, name, length))
        return true;
    if (redact_follows(work, work->at, "node "))
        return length < 64 && redact_is_plain(name, length, "_-.");
    bool address = strspn(name, DIGITS ".") == length && memchr(name, '.', length);
    bool wal = strspn(name, DIGITS "ABCDEF") == 24 || (strspn(name, DIGITS "ABCDEF") == 8 && name[8] == '.');
    bool identifier = islower((unsigned char)name[0]) && memchr(name, '_', length) && !memchr(name, '=', length);
    return (address || wal || identifier || redact_find_name(redactor, name, length)) &&
           redact_knows_word(redactor, name, length);
}

/* False: the quotation does not end. */
static bool redact_quotation(struct redaction *work)
{
    const char *inside = work->at + 1;
    const char *close = memchr(inside, *work->at, (size_t)(work->end - inside));

    if (!close)
        return false;
    if (strncmp(inside, "rmctl ", strlen("rmctl ")) == 0 || strncmp(inside, "systemctl ", strlen("systemctl ")) == 0) {
        redact_keep(work, 1); /* advice: its words are checked one by one */
    } else if (redact_knows_quoted(work, inside, (size_t)(close - inside))) {
        redact_keep(work, (size_t)(close + 1 - work->at));
    } else {
        /* The value may have quotes of its own, so everything up to the last one goes. */
        close = memrchr(inside, *work->at, (size_t)(work->end - inside));
        buf_print(work->to, "%c" REDACTED "%c", *close, *close);
        work->at = close + 1;
    }
    return true;
}

void redact_text(const struct redactor *redactor, const char *text, struct buf *ret)
{
    struct redaction work = { redactor, text, text, text + strcspn(text, "\n"), ret, 0 };
    bool goes_on = true;

    while (goes_on && work.at < work.end) {
        bool opens = work.at == text || strchr(" ([=,", work.at[-1]);
        if (strchr(" ([", *work.at) || (*work.at == '"' && !opens && strchr(" ,.;:)", work.at[1])))
            redact_keep(&work, 1);
        else if (redact_is_at_foreign_output(&work))
            goes_on = false;
        else
            goes_on = strchr("\"'", *work.at) ? redact_quotation(&work) : redact_word(&work);
    }
    if (!goes_on || work.end[strspn(work.end, "\n")])
        buf_add(ret, goes_on ? " " REDACTED : REDACTED);
}
