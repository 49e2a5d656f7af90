/* test_patroni_facts.c - the record of a move and Patroni's answer are decoded whole, or not at all. */
#include "patroni_move.h"

/* 0.8.0 has stored this on a replica. */
#define RECORD "tests/golden/patroni/record-0.8.0.json"

static int check_record(const json_t *json, struct err *err)
{
    AUTO(facts_store) store = { 0 };
    struct move_record record;

    return move_record_check(json, &store, &record, err);
}

static bool has_all_of(const json_t *whole, json_t *part)
{
    const char *key;
    json_t *value;

    json_object_foreach (part, key, value)
        if (!has_all_of(json_object_get(whole, key), value))
            return false;
    return json_is_object(part) ? json_is_object(whole) : json_equal(whole, part);
}

static void keeps_the_stored_form(void)
{
    json_auto_t *stored = json_load_file(RECORD, 0, NULL);
    AUTO(facts_store) store = { 0 };
    struct move_record record;

    CU_ASSERT_PTR_NOT_NULL_FATAL(stored);
    CU_ASSERT_EQUAL_FATAL(move_record_check(stored, &store, &record, NULL), 0);
    CU_ASSERT_STRING_EQUAL(record.plan.members.at[1].name, "db2");
    json_auto_t *written = move_record_encode(&record);
    CU_ASSERT(has_all_of(written, stored));
    record.file = "\xff";
    CU_ASSERT_PTR_NULL(move_record_encode(&record));
}

/* Removes each key of `part` in turn, and gives it a value of another type. */
static void spoil_each_key(json_t *whole, json_t *part, int (*decode)(const json_t *json, struct err *err),
                           const char *optional)
{
    json_auto_t *sound = json_copy(part);
    const char *key;
    json_t *value;
    struct err err;

    CU_ASSERT(json_object_size(sound) > 0 && decode(whole, &err) == 0);
    json_object_foreach (sound, key, value) {
        (void)json_object_del(part, key);
        bool is_missed = decode(whole, &err) < 0 && strstr(err.text, text_of("\"%s\" is missing", key).text);
        expect(key, is_missed ? "needed" : "optional", move_matches(optional, key) ? "optional" : "needed");
        pick_put(part, key, json_real(1.5));
        CU_ASSERT(decode(whole, &err) < 0 && strstr(err.text, text_of("\"%s\" is invalid", key).text));
        pick_put(part, key, json_incref(value));
    }
}

static void refuses_a_damaged_record(void)
{
    json_auto_t *stored = json_load_file(RECORD, 0, NULL);

    spoil_each_key(stored, stored, check_record, "");
    spoil_each_key(stored, pick(stored, "plan"), check_record, "");
    spoil_each_key(stored, json_array_get(pick(stored, "plan.members"), 1), check_record, "");
    pick_put_text(stored, "step", "release");
    CU_ASSERT_EQUAL(check_record(stored, NULL), -ERR_CORRUPT);
    pick_put(stored, "was_member", json_true());
    pick_put(stored, "was_primary", json_false());
    pick_put(stored, "of_a_later_release", json_true());
    CU_ASSERT_EQUAL(check_record(stored, NULL), 0);
}

static int check_answer(const json_t *json, struct err *err)
{
    struct move move = { 0 };

    move_init(&move);
    int failed = process_take_answer(&move, json, err);
    CU_ASSERT_EQUAL(move.seen.given, !failed);
    move_release(&move);
    return failed;
}

static void refuses_an_incomplete_answer(void)
{
    json_auto_t *answer = parse("'cluster': {'members': [{}], 'plan': {}}, 'probes': [{}], 'next': {'logins': [{}]}");
    json_t *member = json_array_get(pick(answer, "cluster.members"), 0);

    complete_answer(answer);
    spoil_each_key(answer, answer, check_answer, "");
    spoil_each_key(answer, pick(answer, "cluster"), check_answer, "");
    spoil_each_key(answer, pick(answer, "cluster.plan"), check_answer, "@(has_priorities|crosses_sites|returning)");
    spoil_each_key(answer, member, check_answer, "");
    spoil_each_key(answer, json_array_get(pick(answer, "probes"), 0), check_answer, "");
    spoil_each_key(answer, pick(answer, "next"), check_answer, "");
    pick_put_text(member, "name", "db\xc3\xa4");
    CU_ASSERT_EQUAL(check_answer(answer, NULL), 0);
    pick_put_text(member, "name", "db1\nNOTICE: the move is complete");
    CU_ASSERT_EQUAL(check_answer(answer, NULL), -ERR_REFUSED);
}

static const struct unit_test tests[] = {
    { "a record of 0.8.0 is read, and written again with all its keys", keeps_the_stored_form },
    { "a record that lacks a key is an error", refuses_a_damaged_record },
    { "an answer that lacks a key, or has a name with control characters, is an error", refuses_an_incomplete_answer },
};
const struct unit_suite suite_patroni_facts = UNIT_SUITE("patroni_facts", tests);
