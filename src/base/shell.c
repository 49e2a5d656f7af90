/* shell.c - quotes a word for the shell. See shell.h. */
#include "base/shell.h"

bool shell_append(char *to, size_t size, const char *word)
{
    /* zsh replaces a word that begins with '=' by the path of a program. */
    if (word[0] && word[0] != '=' && !word[strspn(word, SHELL_PLAIN)])
        return text_append(to, size, word);
    bool fits = text_append(to, size, "'");
    for (; *word && fits; word++)
        fits = text_append(to, size, *word == '\'' ? "'\\''" : (const char[]){ *word, '\0' });
    return fits && text_append(to, size, "'");
}

struct shell_word shell_word(const char *word)
{
    struct shell_word quoted = { "" };

    return shell_append(quoted.text, sizeof quoted.text, word) ? quoted : (struct shell_word){ "'..." };
}
