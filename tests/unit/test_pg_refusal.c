/* test_pg_refusal.c - a refused login is recognised in every language, and other messages keep their words. */
#include "pg/connections/refusal.h"

#include "unit.h"

static void refusals_become_ordinary_messages(void)
{
    static const struct {
        const char *verbose;
        const char *expected;
    } cases[] = {
        { "failed: ВАЖНО:  28000: для роли \"u\" вход запрещён\n"
          "LOCATION:  InitializeSessionUserId, miscinit:746\n",
          "failed: ВАЖНО:  role \"u\" is not permitted to log in\n" },
        { "FATAL:  3D000: Datenbank »d« existiert nicht\nLOCATION:  InitPostgres, postinit:945\n",
          "FATAL:  database \"d\" does not exist\n" },
        { "FATAL:  3D000: keine\nDETAIL:  Verzeichnis fehlt\nLOCATION:  InitPostgres, postinit:1050\n",
          "FATAL:  keine\nDETAIL:  Verzeichnis fehlt\n" },
        { "FATAL:  28000: role \"u\" does not exist\nLOCATION:  InitializeSessionUserId, miscinit:720\n",
          "FATAL:  role \"u\" does not exist\n" },
        { "FATAL:  28P01: Passwort falsch\nLOCATION:  auth_failed, auth:334\n"
          "FATAL:  28000: kein pg_hba.conf-Eintrag\nLOCATION:  ClientAuthentication, auth:550\n",
          "FATAL:  password authentication failed for user \"u\"\nFATAL:  kein pg_hba.conf-Eintrag\n" },
        { "failed: Connection refused\n\tIs the server running?",
          "failed: Connection refused\n\tIs the server running?\n" },
        { "FATAL:  28000", "FATAL:  28000\n" },
        { "", "" },
    };
    char text[256];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        refusal_text(cases[i].verbose, "u", "d", text, sizeof text);
        CU_ASSERT_STRING_EQUAL(text, cases[i].expected);
    }
}

static void a_long_message_is_cut(void)
{
    char text[16];

    refusal_text("FATAL:  53300: too many clients\nHINT:  wait\n", "u", "d", text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "FATAL:  too...");
}

static void a_full_server_has_room_for_a_walsender(void)
{
    CU_ASSERT(refusal_is_of_full_server("FATAL:  53300: reserved\nLOCATION:  InitPostgres, ...\n"));
    CU_ASSERT(refusal_is_of_full_server("FATAL:  53300: too many clients\nLOCATION:  InitProcess, ...\n"));
    CU_ASSERT_FALSE(refusal_is_of_full_server("FATAL:  53300: for role\nLOCATION:  InitializeSessionUserId, ...\n"));
    CU_ASSERT_FALSE(refusal_is_of_full_server("FATAL:  3D000: no database\nLOCATION:  InitPostgres, ...\n"));
}

static const struct unit_test tests[] = {
    { "a full server has room for a walsender", a_full_server_has_room_for_a_walsender },
    { "refusals become ordinary messages", refusals_become_ordinary_messages },
    { "a long message is cut", a_long_message_is_cut },
};
const struct unit_suite suite_pg_refusal = UNIT_SUITE("pg_refusal", tests);
