/* advice.c - joins a message and its next step, and separates them again. See advice.h. */
#include "base/advice.h"

#include "base/text.h"

#define SENTENCE_SIZE 2048
#define SENTENCE_MIN 32
#define AFTER_CUT " Run"

struct advice advice_on(const char *host, const char *format, ...)
{
    struct advice advice = { .is_cut = false };
    char whole[2 * sizeof advice.command];

    TEXT_PRINT_ARGUMENTS(whole, sizeof whole, format);
    (void)text_copy(advice.host, sizeof advice.host, host);
    advice.is_cut = text_print(advice.command, sizeof advice.command, "%s", whole) != strlen(whole);
    return advice;
}

void advice_vprint(char *to, size_t size, const struct advice *advice, const char *format, va_list args)
{
    bool names_host = advice->host[0] && strcmp(advice->host, ADVICE_HERE) != 0;
    char sentence[SENTENCE_SIZE];
    char step[sizeof *advice + 8] = "";
    size_t length = text_vprint(sentence, sizeof sentence, format, args);

    if (advice->command[0])
        (void)text_print(step, sizeof step, "%s%s: %s", names_host ? " on " : "", names_host ? advice->host : "",
                         advice->command);
    if (!step[0] || length + strlen(step) < size || strlen(step) + SENTENCE_MIN > size) {
        (void)text_print(to, size, "%s%s", sentence, step);
        return;
    }
    length = text_print(to, size - strlen(step) - strlen(AFTER_CUT), "%s", sentence);
    (void)text_print(to + length, size - length, AFTER_CUT "%s", step);
}

void advice_print(char *to, size_t size, const struct advice *advice, const char *format, ...)
{
    ADVICE_PRINT_ARGUMENTS(to, size, advice, format);
}

/* Shortens *length if the text ends with these two parts. */
static bool advice_drop_end(const char *text, size_t *length, const char *mark, const char *words)
{
    size_t count = strlen(mark) + strlen(words);

    if (*length < count || memcmp(text + *length - count, mark, strlen(mark)) != 0 ||
        memcmp(text + *length - strlen(words), words, strlen(words)) != 0)
        return false;
    *length -= count;
    return true;
}

int advice_sentence_length(const struct advice *advice, const char *text)
{
    size_t length = strlen(text);

    if (!advice || !advice->command[0] || advice->is_cut || !advice_drop_end(text, &length, ": ", advice->command))
        return 0;
    (void)advice_drop_end(text, &length, " on ", advice->host);
    return (int)length;
}
