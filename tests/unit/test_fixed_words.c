/*
 * test_fixed_words.c - the sentences that are protocol are those of the earlier releases.
 *
 * The texts here are what 0.7.0 sends, stores and looks for. If a test fails, restore the sentence: a changed test
 * would only hide that clusters with mixed releases, and logs that were stored earlier, are misread.
 */
#include "unit.h"

#include "base/fixed_words.h"
#include "core/log/generation.h"
#include "core/log/reinit.h"
#include "core/trust/join_right.h"

static void sentences_are_unchanged(void)
{
    CU_ASSERT_STRING_EQUAL(STAYS_TEXT,
                           "a node was promoted by force, and this member has answered then: it joins again by itself");
    CU_ASSERT_STRING_EQUAL(SEEK_HINT, ", which is at ");
    CU_ASSERT_STRING_EQUAL(JOIN_UNKNOWN, "the cluster does not know this secret or invitation");
    CU_ASSERT_STRING_EQUAL(REINIT_CANCELED, "an operator has canceled it");
    CU_ASSERT_STRING_EQUAL(CHANGE_INCOMPLETE, "Incomplete: ");
    CU_ASSERT_STRING_EQUAL(CHANGE_BACKUP_ENDED, "The backup was taken at ");
}

static void member_stays(void)
{
    CU_ASSERT(
        fixed_words_stays("a node was promoted by force, and this member has answered then: it joins again by itself"));
    CU_ASSERT(!fixed_words_stays("the cluster has had a forced promotion without this member (epoch 1)"));
}

static void hint_names_address(void)
{
    const char *address = fixed_words_hinted_address("this is raft member 2, not 3, which is at db3:7654");

    CU_ASSERT(address && strcmp(address, "db3:7654") == 0);
    CU_ASSERT_PTR_NULL(fixed_words_hinted_address("this is raft member 2, not 3"));
}

static void only_unknown_right_is_recognized(void)
{
    char refusal[TEXT_SIZE];

    CU_ASSERT(fixed_words_join_unknown("refused: the cluster does not know this secret or invitation: copy it"));
    for (enum join_right right = RIGHT_NONE; right <= RIGHT_WRONG_NAME; right++) {
        join_right_explain(right, refusal, sizeof refusal);
        CU_ASSERT_EQUAL(fixed_words_join_unknown(refusal), right == RIGHT_NONE);
    }
}

static void canceled_rebuild_has_not_failed(void)
{
    const struct reinit canceled = { .step = REINIT_FAILED, .failure = "an operator has canceled it" };
    const struct reinit failed = { .step = REINIT_FAILED, .failure = "an operator has canceled its base backup" };

    CU_ASSERT(!reinit_has_failed(&canceled));
    CU_ASSERT(reinit_has_failed(&failed));
}

static void first_note_marks_incomplete_copy(void)
{
    static const struct change incomplete = { .wish.kind = CHANGE_RESTORE, .notes = "Incomplete: it lacks 3 MB\n" };
    static const struct change whole = { .wish.kind = CHANGE_RESTORE, .notes = "Warning: Incomplete: a table\n" };
    const char *shortfall = change_shortfall(&incomplete);

    CU_ASSERT(shortfall && strcmp(shortfall, "it lacks 3 MB\n") == 0);
    CU_ASSERT_PTR_NULL(change_shortfall(&whole));
    CU_ASSERT_PTR_NULL(fixed_words_shortfall(""));
}

static const struct unit_test tests[] = {
    { "the sentences are those of 0.7.0", sentences_are_unchanged },
    { "a member learns that it stays", member_stays },
    { "a hint names an address", hint_names_address },
    { "only an unknown secret or invitation is recognized", only_unknown_right_is_recognized },
    { "a canceled rebuild has not failed", canceled_rebuild_has_not_failed },
    { "the first note marks an incomplete copy", first_note_marks_incomplete_copy },
};

const struct unit_suite suite_fixed_words = UNIT_SUITE("fixed_words", tests);
