/*
 * test_text.c - a text that does not fit its storage ends at a word, and shows that it was cut. A message cut within a
 * word could be read as a name that does not exist.
 */
#include "base/text.h"

#include "base/path.h"
#include "base/text_list.h"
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

static void list_counts_the_rest(void)
{
    for (size_t size = TEXT_LIST_END_SIZE + sizeof "name_1"; size < 200; size++) {
        char list[200] = "";
        for (int added = 1; added <= 120; added++) {
            text_list_add(list, size, "name_%d", added);
            int shown = 0;
            while (text_list_has(list, label_of("name_%d", shown + 1).text))
                shown++;
            const char *end = strrchr(list, '_') + 1;
            CU_ASSERT(shown > 0 && strlen(list) < size);
            CU_ASSERT_STRING_EQUAL(end, label_of(shown < added ? "%d and %d more" : "%d", shown, added - shown).text);
        }
    }
}

static void entry_cannot_pose_as_end(void)
{
    char list[96] = "";

    text_list_add(list, sizeof list, "shop and 2 more");
    text_list_add(list, sizeof list, "and 3 more");
    text_list_join(list, sizeof list, " or ", "two\nlines");
    CU_ASSERT_STRING_EQUAL(list, "\"shop and 2 more\", \"and 3 more\" or two lines");
    CU_ASSERT(text_list_has("ab, a and 2 more", "a") && !text_list_has("ab, ba", "a") && !text_list_has("", "a"));
}

static void list_takes_another(void)
{
    char list[TEXT_LIST_END_SIZE + sizeof "one two"] = "";

    text_list_take(list, sizeof list, " ", "");
    text_list_take(list, sizeof list, " ", "one");
    CU_ASSERT_STRING_EQUAL(list, "one");
    text_list_take(list, sizeof list, " ", "two three four and 7 more");
    CU_ASSERT_STRING_EQUAL(list, "one two and 9 more");
}

static void long_first_entry_and_path(void)
{
    char list[TEXT_LIST_END_SIZE + 12] = "";

    text_list_add(list, sizeof list, "a_name_that_is_too_long");
    text_list_add(list, sizeof list, "b");
    CU_ASSERT_STRING_EQUAL(list, "a_name_th... and 1 more");
    CU_ASSERT_STRING_EQUAL(path_brief("/srv/pg/17/main", 15).text, "/srv/pg/17/main");
    CU_ASSERT_STRING_EQUAL(path_brief("/srv/postgresql/17/main", 15).text, "/srv/...17/main");
}

static const struct unit_test tests[] = {
    { "a text that fits is as it is", fits },
    { "a text that is cut ends at a word", ends_at_a_word },
    { "a long word is cut between two characters", long_word },
    { "a list has whole entries, and counts all others", list_counts_the_rest },
    { "no entry looks like the end of a list, or begins a line", entry_cannot_pose_as_end },
    { "a list takes the entries and the count of another", list_takes_another },
    { "a first entry or a path that is too long shows where it was cut", long_first_entry_and_path },
};

const struct unit_suite suite_text = UNIT_SUITE("text", tests);
