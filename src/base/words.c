/* words.c - a command as words, without a shell. See words.h. */
#include "base/words.h"

static int words_refuse_length(struct err *err)
{
    return err_set(err, ERR_CONFIG, "a command may have at most %d words and %d characters", WORDS_MAX,
                   WORDS_BYTES_MAX);
}

int words_add(struct words *words, const char *word, struct err *err)
{
    size_t size = strlen(word) + 1;

    if (words->count == WORDS_MAX || words->used + size > sizeof words->text)
        return words_refuse_length(err);
    words->items[words->count++] = memcpy(words->text + words->used, word, size);
    words->items[words->count] = NULL;
    words->used += size;
    return 0;
}

/* Copies the word at *at without its quotes, and moves *at behind it. False: a quote is not closed. */
static bool words_take(const char **at, char *word)
{
    char quote = '\0';

    for (; **at && (quote || !strchr(" \t", **at)); (*at)++) {
        bool escapes = **at == '\\' && quote != '\'' && (*at)[1];
        if (quote ? **at == quote : **at == '\'' || **at == '"') {
            quote = quote ? '\0' : **at;
            continue;
        }
        if (escapes && (!quote || strchr("\"\\", (*at)[1])))
            (*at)++;
        *word++ = **at;
    }
    *word = '\0';
    return !quote;
}

int words_split(struct words *words, const char *command, struct err *err)
{
    char word[WORDS_BYTES_MAX];

    if (strlen(command) >= sizeof word)
        return words_refuse_length(err);
    for (const char *at = command + strspn(command, " \t"); *at; at += strspn(at, " \t")) {
        if (!words_take(&at, word))
            return err_set(err, ERR_CONFIG, "a quote is not closed");
        int failed = words_add(words, word, err);
        if (failed)
            return failed;
    }
    return 0;
}
