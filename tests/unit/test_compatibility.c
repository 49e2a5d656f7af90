/* test_compatibility.c - status says what has changed for scripts while an old value of the setting is stored. */
#include "status_world.h"
#include "view/status_json.h"

static struct world world;

static bool notes_say(const char *words)
{
    json_auto_t *status = status_json(&world.facts);
    const json_t *notes = json_object_get(status, "notes");
    bool found = false;

    for (size_t i = 0; i < json_array_size(notes); i++)
        found = found || strstr(json_string_value(json_array_get(notes, i)), words);
    return found;
}

static void an_old_compatibility_gets_a_note(void)
{
    world_make(&world);
    world.manager.cluster.format = FORMAT_NEWEST;
    for (uint32_t value = 0; value <= COMPATIBILITY_0_6; value++) {
        world.manager.cluster.policy.compatibility = value;
        CU_ASSERT_EQUAL(notes_say("rmctl config set compatibility 0.6"), value != COMPATIBILITY_0_6);
        CU_ASSERT_EQUAL(notes_say("time zone"), value == COMPATIBILITY_0_3 || value == COMPATIBILITY_0_3_AND_0_5);
    }
}

static const struct unit_test tests[] = {
    { "an old compatibility gets a note", an_old_compatibility_gets_a_note },
};
const struct unit_suite suite_compatibility = UNIT_SUITE("compatibility", tests);
