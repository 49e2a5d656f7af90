/* test_shell.c - a real shell reads back what was quoted for it. */
#include "base/shell.h"
#include "unit.h"

static void expect_read_back(const char *word)
{
    char command[4096];
    char read[1024] = "";

    (void)snprintf(command, sizeof command, "set -- %s; printf '%%s %%s' $# \"$1\"", shell_word(word).text);
    FILE *shell = popen(command, "r"); // NOLINT(cert-env33-c, bugprone-command-processor)
    CU_ASSERT_PTR_NOT_NULL_FATAL(shell);
    read[fread(read, 1, sizeof read - 1, shell)] = '\0';
    CU_ASSERT_EQUAL(pclose(shell), 0);
    CU_ASSERT(strncmp(read, "1 ", 2) == 0 && strcmp(read + 2, word) == 0);
}

static void each_word_stays_one(void)
{
    static const char *const words[] = { "", "db1", "o'$(echo ran)'", "a b\t\"c\"", "`echo ran`", "~", "#", "*", "\\" };

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        expect_read_back(words[i]);
    CU_ASSERT_STRING_EQUAL(shell_word("db-1.example.com:5432/x").text, "db-1.example.com:5432/x");
    CU_ASSERT_STRING_EQUAL(shell_word("%p").text, "'%p'");
}

static void a_long_word_is_no_word(void)
{
    char word[1000];
    char small[8] = "";

    memset(word, '\'', sizeof word - 1);
    word[sizeof word - 1] = '\0';
    CU_ASSERT_STRING_EQUAL(shell_word(word).text, "'...");
    CU_ASSERT_FALSE(shell_append(small, sizeof small, "a b c d"));
}

static const struct unit_test tests[] = {
    { "a shell reads each word back, and runs nothing", each_word_stays_one },
    { "a word that does not fit gives no command", a_long_word_is_no_word },
};

const struct unit_suite suite_shell = UNIT_SUITE("shell", tests);
