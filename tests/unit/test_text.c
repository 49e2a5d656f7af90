/*
 * test_text.c - a text that does not fit its storage ends at a word, and shows that it was cut. A message cut within a
 * word could be read as a name that does not exist.
 */
#include "base/text.h"

#include "unit.h"

static void fits(void)
{
    char text[16];

    CU_ASSERT_EQUAL(text_print(text, sizeof text, "%s %d", &"fifteen letters"[8], 1234567), 15);
    CU_ASSERT_STRING_EQUAL(text, "letters 1234567");
}

static void ends_at_a_word(void)
{
    char text[16];

    CU_ASSERT_EQUAL(text_print(text, sizeof text, "one two three four"), 10);
    CU_ASSERT_STRING_EQUAL(text, "one two...");
    (void)text_print(text, sizeof text, "%s", "one two, three four");
    CU_ASSERT_STRING_EQUAL(text, "one two...");
    /* The last word before the mark is complete. */
    (void)text_print(text, sizeof text, "%s", "one two four five");
    CU_ASSERT_STRING_EQUAL(text, "one two four...");
}

static void long_word(void)
{
    char text[16];

    (void)text_print(text, sizeof text, "/%s", "a/path/without/blanks");
    CU_ASSERT_STRING_EQUAL(text, "/a/path/with...");
    /* The last character has two bytes. It is kept or removed as a whole. */
    (void)text_print(text, sizeof text, "%s", "elfbuchsta\xC3\xA9\xC3\xA9\xC3\xA9\xC3\xA9");
    CU_ASSERT_STRING_EQUAL(text, "elfbuchsta\xC3\xA9...");
    (void)text_print(text, sizeof text, "%s", "elfbuchstab\xC3\xA9\xC3\xA9\xC3\xA9");
    CU_ASSERT_STRING_EQUAL(text, "elfbuchstab...");
}

static const struct unit_test tests[] = {
    { "a text that fits is as it is", fits },
    { "a text that is cut ends at a word", ends_at_a_word },
    { "a long word is cut between two characters", long_word },
};

const struct unit_suite suite_text = UNIT_SUITE("text", tests);
