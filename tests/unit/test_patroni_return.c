/* test_patroni_return.c - what the way back to Patroni names as lost, each beside its harmless twin. */
#include "patroni_move.h"

#include "base/file.h"
#include "base/text.h"
#include "cli/patroni/leave.h"

#define RULES "local all all peer\nhost all all samenet md5\n"
#define SETTINGS "include 'base.conf'\nwork_mem = '5MB'\njit = 'False'\ninclude 'raftmgr.postgresql.conf'\n"
#define NEXT(members) "'next': {" members "}"
#define STANDBY "'record': {'was_primary': false}"
#define NOT_WHOLE "'is_whole': false, 'pg_hba': ''"

static const char sound[] =
    "'record': {'name': 'db1', 'was_primary': true, 'writes_hba': true, 'voters': ['db2'], 'permanent_slots': {'old': "
    "{}},"
    " 'plan': {'id': 'x', 'durability': 'async', 'members': [{'name': 'db2', 'slot': 'db2'}]}},"
    "'next': {'is_whole': true, 'durability': 'async', 'parameters': {'work_mem': '5MB', 'jit': 'off'},"
    " 'pg_hba': 'local all all peer\\nhost all all samenet md5\\n', 'pg_ident': 'a b c\\n',"
    " 'logins': [{'kind': 'replication', 'options': {'user': 'copy'}}]}";

static struct cli cli;
static struct move move;
static char folder[PATH_SIZE];

static struct path in_folder(const char *name)
{
    return path_of("%s/%s", folder, name);
}

static void begin(const char *changes)
{
    json_auto_t *facts = parse(sound);
    json_auto_t *changed = parse(changes);

    CU_ASSERT_EQUAL(json_object_update_recursive(facts, changed), 0);
    load(&move, &cli, facts);
    move.record.config_directory = move.record.data_directory = folder;
    move.seen.next.base = move_keep(&move, in_folder("base.conf").text);
    move.seen.next.pgpass = move_keep(&move, in_folder("pgpass").text);
}

/* Returns the names to accept, with a question mark for each mere warning. */
static struct path losses(void)
{
    struct path names = { "" };

    EACH_ITEM (loss, pick(move.report, "settings")) {
        text_add(names.text, sizeof names.text, " ", "%s", pick_flag(loss, "accept") ? pick_text(loss, "accept") : "?");
        CU_ASSERT_PTR_NULL(strstr(pick_text(loss, "text"), "hidden"));
    }
    return names;
}

static void put(const char *name, const char *text)
{
    CU_ASSERT_EQUAL(file_replace(in_folder(name).text, text, strlen(text), 0600, NULL), 0);
}

static void names_edits(void)
{
    static const struct {
        const char *file;
        const char *text;
        const char *changes;
        const char *recorded;   /* the losses */
        const char *unrecorded; /* the same after a move by 0.8.0, whose first warning says so */
    } rows[] = {
        { "pg_hosts.conf", "* a.crt b.key\n", NEXT("'pg_hosts': '* a.crt a.key'"), "pg_hosts", "? pg_hosts" },
        { "pg_hosts.conf", "*  a.crt  a.key\n", NEXT("'pg_hosts': '* a.crt a.key'"), "", "?" },
        { "postgresql.conf", SETTINGS "# a note\nJIT = off\n", "", "", "?" },
        { "postgresql.conf", SETTINGS "archive_command = 'hidden'\n", "", "parameters", "? parameters" },
        { "postgresql.conf", SETTINGS "work_mem = 8MB\n", "", "parameters", "? parameters" },
        { "postgresql.conf", SETTINGS "work_mem = 8MB\n", NEXT("'parameters': {'work_mem': '8MB'}"), "", "?" },
        { "postgresql.conf", SETTINGS, NEXT("'parameters': {'work_mem': '8MB'}"), "?", "? parameters" },
        { "postgresql.conf", SETTINGS "include 'own.conf'\n", "", "parameters", "? parameters" },
        { "postgresql.conf", "include 'base.conf'\njit = off\n", "", "parameters", "?" },
        { "postgresql.conf", SETTINGS "work_mem = 'hidden\n", "", "?", "? ?" },
        { "postgresql.conf", SETTINGS "a.b = 1\n", NEXT(NOT_WHOLE), "? parameters", "? ?" },
        { "base.conf", "lock_timeout = 1s\n", "", "", "?" },
        { "raftmgr.postgresql.conf", "hot_standby_feedback = on\n", "", "", "?" },
        { "postgresql.auto.conf", "max_connections = 9\n", "", "parameters", "? parameters" },
        { "postgresql.auto.conf", "restore_command = 'hidden'\n", "", "parameters", "? parameters" },
        { "postgresql.auto.conf", "raftmgr.pin_begin = 'on'\nrestore_command = 'x'\nraftmgr.pin_end = 'on'\n", "", "",
          "?" },
        { "postgresql.conf", SETTINGS "restore_command = ''\nrecovery_min_apply_delay = '0'\n", "", "", "?" },
        { "postgresql.auto.conf", "work_mem = 9MB\n", "", "", "?" },
        { "raftmgr.conf", "restore_command = 'hidden'\n", "", "parameters", "? parameters" },
        { "raftmgr.conf", "priority = 3\nrestore_command = 'x'\n", NEXT("'parameters': {'restore_command': 'x'}"), "",
          "?" },
        { "pg_hba.conf", "# a note\nhost repmgr,replication repmgr samenet md5\nlocal  all all peer\n" RULES, "", "",
          "?" },
        { "pg_hba.conf", RULES "host a b all ldap ldapbindpasswd=hidden\n", "", "pg_hba", "? pg_hba" },
        { "pg_hba.conf", RULES "local a b md5\n", NEXT("'pg_hba': ''"), "", "?" },
        { "pg_hba.conf", RULES "local a b md5\n",
          NEXT("'pg_hba': 'local all all peer\\nhost all all samenet md5\\nlocal a b md5'"), "", "?" },
        { "pg_hba.conf", "local all all peer\n", "", "pg_hba", "?" },
        { "pg_hba.conf", "host all all samenet md5\nlocal all all peer\n", "", "pg_hba", "? pg_hba" },
        { "pg_hba.conf", "local a b md5 # kept by \"rmctl hba\" in cluster 1\n" RULES, NEXT(NOT_WHOLE), "? pg_hba",
          "? ? pg_hba" },
        { "pg_hba.conf", "local a b md5 # kept by \"rmctl hba\" in cluster 1\n" RULES, STANDBY, "?", "? ?" },
        { "pg_ident.conf", "a b c\na b d\n", "", "pg_ident", "? pg_ident" },
        { "pgpass", "far:*:*:backup:hidden\n", "", "pgpass", "? pgpass" },
        { "pgpass", "db2:5432:*:copy:hidden\n", "", "", "?" },
    };
    static const char *const at_the_move[][2] = {
        { "postgresql.conf", SETTINGS }, { "base.conf", "" },    { "raftmgr.postgresql.conf", "" },
        { "postgresql.auto.conf", "" },  { "raftmgr.conf", "" }, { "own.conf", "a.b = 1\n" },
        { "pg_hba.conf", RULES },        { "pgpass", "" },       { "pg_ident.conf", "a b c\n" },
        { "pg_hosts.conf", "" },
    };

    CU_ASSERT_EQUAL(file_make_directory(unit_path(folder, sizeof folder, "edits"), 0700, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        for (size_t j = 0; j < ARRAY_LEN(at_the_move); j++)
            put(at_the_move[j][0], at_the_move[j][1]);
        begin("");
        CU_ASSERT_EQUAL(edits_store(&move, in_folder("raftmgr.conf").text, in_folder("digests").text, NULL), 0);
        put(rows[i].file, rows[i].text);
        begin(rows[i].changes);
        edits_find_losses(&move, in_folder("raftmgr.conf").text, in_folder("digests").text);
        expect(rows[i].text, losses().text, rows[i].recorded);
        begin(rows[i].changes);
        edits_find_losses(&move, in_folder("raftmgr.conf").text, in_folder("none").text);
        expect(rows[i].text, losses().text, rows[i].unrecorded);
    }
}

static void judges_logins(void)
{
    static const struct {
        const char *kind;
        enum tried_login upstream, other;
        const char *changes;
        const char *losses;
    } rows[] = {
        { "replication", TRIED_ADMITTED, TRIED_NOT_KNOWN, "", "" },
        { "rewind", TRIED_NOT_KNOWN, TRIED_REFUSED, "", "logins" },
        { "replication", TRIED_NOT_KNOWN, TRIED_NOT_KNOWN, "", "?" },
        { "replication", TRIED_NO_RULE, TRIED_ADMITTED, NEXT("'pg_hba': ''"), "logins" },
        { "replication", TRIED_ADMITTED, TRIED_NO_RULE, NEXT("'pg_hba': ''"), "" },
        { "replication", TRIED_NO_RULE, TRIED_NO_RULE, "", "?" }, /* Patroni writes its rules again */
        { "superuser", TRIED_NO_RULE, TRIED_NO_RULE, "", "logins" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct login_result results[] = { { .server = "db2", .is_upstream = true, .answer = rows[i].upstream },
                                                { .server = "db3", .answer = rows[i].other } };
        begin(rows[i].changes);
        struct patroni_login *login = move.seen.next.logins.at;
        login->kind = rows[i].kind;
        losses_judge_login(&move, login, results, ARRAY_LEN(results));
        expect(label_of("row %zu", i).text, losses().text, rows[i].losses);
    }
}

static void judges_slots(void)
{
#define SLOT(more) "'slots': [{'slot_name': 's', 'slot_type': 'logical'" more "}]"
#define DECLARED "'permanent_slots': {'s': {'plugin': 'p'}}"
    static const char *const rows[][3] = {
        { SLOT(""), "slots", "will drop" },
        { SLOT("") ", " STANDBY, "?", "will drop" },
        { SLOT(", 'temporary': true"), "", "" },
        { SLOT("") ", " NEXT("'ignored_slots': [{'type': 'logical'}]"), "", "" },
        { SLOT("") ", " NEXT("'ignored_slots': [{'name': 's', 'type': 'physical'}]"), "slots", "will drop" },
        { "'slots': [{'slot_name': 'db2'}, {'slot_name': 'repmgr_slot_2'}]", "", "" },
        { "'slots': [{'slot_name': 'old'}], " NEXT("'is_whole': false"), "", "" },
        { "'slots': [], " NEXT("'permanent_slots': {'s': null, 'db2': null}"), "?", "will create" },
        { SLOT("") ", " NEXT(DECLARED), "?", "to copy" },
        { SLOT(", 'failover': true") ", " NEXT(DECLARED), "failover_slots", "sync_replication_slots" },
        { SLOT(", 'failover': true") ", " NEXT(DECLARED ", 'parameters': {'sync_replication_slots': 'True'}"), "", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin(rows[i][0]);
        json_auto_t *json = parse(rows[i][0]);
        struct patroni_slots slots;
        COMPLETE(patroni_slot, pick(json, "slots"));
        CU_ASSERT_EQUAL(patroni_slots_decode(json, &move.store, &slots, NULL), 0);
        losses_judge_slots(&move, &slots);
        expect(rows[i][0], losses().text, rows[i][1]);
        CU_ASSERT(strstr(pick_text(json_array_get(pick(move.report, "settings"), 0), "text"), rows[i][2]) != NULL);
    }
}

static void judges_commits(void)
{
#define STRICT "'durability': 'strict', 'needs_voters': true"
    static const char *const rows[][3] = {
        { "", "async", "" },
        { "", "quorum", "durability" },
        { NEXT("'durability': 'quorum'"), "quorum", "?" },
        { "'record': {'plan': {'durability': 'quorum'}}", "quorum", "?" }, /* Patroni had no mode */
        { NEXT(STRICT), "strict", "" },
        { NEXT(STRICT) ", 'record': {'voters': []}", "async", "commits_wait" },
        { NEXT(STRICT ", 'has_voters': true") ", 'record': {'voters': []}", "", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin(rows[i][0]);
        losses_judge_commits(&move, rows[i][1]);
        expect(rows[i][0], losses().text, rows[i][2]);
    }
}

static void forgets_what_the_move_has_accepted(void)
{
    begin("'record': {'accepted': ['pg_hba']}");
    CU_ASSERT(move_accepts(&move, "pg_hba"));
    cli.options.undo = true;
    CU_ASSERT_FALSE(move_accepts(&move, "pg_hba"));
    cli.options.undo = false;
}

static const struct unit_test tests[] = {
    { "an edit that Patroni will overwrite is named, without its value", names_edits },
    { "a login that fails needs acceptance, and one that cannot be tried does not", judges_logins },
    { "slots that Patroni will drop, create or neglect are named", judges_slots },
    { "commits that lose their copies or wait are named", judges_commits },
    { "what was accepted for the move does not count for the way back", forgets_what_the_move_has_accepted },
};
const struct unit_suite suite_patroni_return = UNIT_SUITE("patroni_return", tests);
