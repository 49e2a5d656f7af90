/* shell_programs.c - see shell_programs.h. */
#include "base/shell_programs.h"

#include <ctype.h>

#include "base/path.h"
#include "base/text.h"

/* Each list has a space before and after each word. */
#define CONDITIONS " if case for while until function alias eval command type which hash exit { ! "
#define CHANGES_LOOKUP " . source export unset cd "
#define LAUNCHERS " exec env nice nohup timeout "
#define EXPANDED "$%~*?#"

struct listing {
    struct words *programs;
    bool lookup_changed; /* PATH or the directory may have changed, so only absolute paths are certain */
};

static bool shell_programs_among(const char *word, const char *list)
{
    return strstr(list, text_of(" %.64s ", word).text) != NULL;
}

/* Returns the length of the first simple command. It also ends where a subshell or a substitution begins. */
static size_t shell_programs_span(const char *text)
{
    char quote = '\0';
    size_t at = 0;

    for (; text[at]; at++) {
        const bool redirects = at > 0 && strchr("<>", text[at - 1]);
        if (text[at] == '\\' && quote != '\'' && text[at + 1])
            at++;
        else if (text[at] == quote)
            quote = '\0';
        else if (!quote && strchr("'\"", text[at]))
            quote = text[at];
        else if (!quote && !redirects && strchr(";&|\n(`#", text[at]))
            break;
    }
    return at;
}

/* Lists the program of one simple command, and any that it launches. Returns false if the rest is conditional. */
static bool shell_programs_take(struct listing *listing, const struct words *simple)
{
    bool launched = false;

    for (const char *const *word = simple->items; *word; word++) {
        if (strncmp(*word, "PATH=", strlen("PATH=")) == 0 || shell_programs_among(*word, CHANGES_LOOKUP))
            listing->lookup_changed = true;
        if (strpbrk(*word, "<>") && !strchr(*word, '='))
            return true; /* the next word may be the file of this redirection */
        if (launched && (isdigit((unsigned char)**word) || strcmp(*word, "-n") == 0))
            continue;
        if (**word == '-' || shell_programs_among(*word, CONDITIONS))
            return false;
        if (strchr(*word, '='))
            continue;
        if (!**word || strpbrk(*word, EXPANDED))
            return true;
        if (**word == '/' || !listing->lookup_changed)
            (void)words_add(listing->programs, *word, NULL);
        if (!shell_programs_among(path_name(*word), LAUNCHERS))
            return !(shell_programs_among(*word, " test [ ") && word[1] && strcmp(word[1], "-x") == 0);
        launched = true;
    }
    return true;
}

/* After "||", anything but a failure may do the work of a missing program. */
static bool shell_programs_has_fallback(const char *command)
{
    for (const char *at = strstr(command, "||"); at; at = strstr(at + 2, "||")) {
        const char *next = at + 2 + strspn(at + 2, " ");
        if (strncmp(next, "exit 1", strlen("exit 1")) != 0 && strcmp(next, "false") != 0)
            return true;
    }
    return false;
}

void shell_programs_list(const char *command, struct words *programs)
{
    struct listing listing = { .programs = programs };
    char text[WORDS_BYTES_MAX];

    if (shell_programs_has_fallback(command))
        return;
    for (const char *at = command; *at; at += strspn(at, ";&|\n")) {
        const size_t length = shell_programs_span(at);
        const bool nested = at[length] && strchr("(`#", at[length]);
        struct words simple = { 0 };
        if (!text_print(text, sizeof text, "%.*s", (int)length, at) || words_split(&simple, text, NULL) < 0)
            return;
        /* The last word may be incomplete, or the name of a function. */
        if (nested && simple.count > 0)
            simple.items[--simple.count] = NULL;
        if (!shell_programs_take(&listing, &simple) || nested || strstr(text, "$(") || strstr(text, "${") ||
            strstr(text, "<<"))
            return;
        at += length;
    }
}
