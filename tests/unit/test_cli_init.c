/* test_cli_init.c - what rmctl init reads from Debian and from an invitation, and what it writes into pg_hba.conf. */
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/host/debian.h"
#include "cli/setup/host_address.h"
#include "cli/setup/invitation.h"
#include "pg/actions/prepare.h"
#include "unit.h"

static void list_of_servers(void)
{
    struct debian_server server;

    CU_ASSERT_TRUE(
        debian_read_line("15  main    5433 online,recovery postgres /srv/15/main /var/log/x.log\n", &server));
    CU_ASSERT_STRING_EQUAL(server.version, "15");
    CU_ASSERT_STRING_EQUAL(server.owner, "postgres");
    CU_ASSERT_STRING_EQUAL(server.data_directory, "/srv/15/main");
    CU_ASSERT_STRING_EQUAL(server.config_directory, "/etc/postgresql/15/main");
    CU_ASSERT_EQUAL(server.port, 5433);
    CU_ASSERT_TRUE(server.runs);
    CU_ASSERT_TRUE(debian_read_line("15 main 5432 down postgres /srv/15/main /var/log/x.log", &server));
    CU_ASSERT_FALSE(server.runs);
    CU_ASSERT_FALSE(debian_read_line("15 main 5432 down <unknown>", &server));
}

static void put_program(const char *name, const char *text)
{
    char path[PATH_SIZE];

    CU_ASSERT_EQUAL_FATAL(file_replace(unit_path(path, sizeof path, name), text, strlen(text), 0755, NULL), 0);
}

/* Debian's programs are played: the list shows a path with a blank as two columns. */
static void paths_of_a_server(void)
{
    struct debian_server server;
    char before[4 * PATH_SIZE];
    char directory[PATH_SIZE];
    const char *search = getenv("PATH");

    put_program("pg_lsclusters", "#!/bin/sh\necho '17 shop 5432 down postgres /nowhere/pg data /var/log/x.log'\n");
    put_program("pg_conftool", "#!/bin/sh\n[ $5 = hba_file ] && echo /nowhere/rules || echo '/nowhere/pg data'\n");
    (void)text_copy(before, sizeof before, search ? search : "");
    CU_ASSERT_EQUAL(setenv("PATH", unit_path(directory, sizeof directory, ""), 1), 0);
    CU_ASSERT_EQUAL(debian_find_server("/nowhere/pg", &server, NULL), -ERR_NOT_FOUND);
    int failed = debian_find_server("/nowhere/pg data/", &server, NULL);
    CU_ASSERT_EQUAL(setenv("PATH", before, 1), 0);
    CU_ASSERT_EQUAL_FATAL(failed, 0);
    CU_ASSERT_STRING_EQUAL(server.data_directory, "/nowhere/pg data");
    CU_ASSERT_STRING_EQUAL(server.hba_file, "/nowhere/rules");
}

/* What Debian did at a boot before raftmgr came, it does again afterwards. */
static void debian_start(void)
{
    static const struct {
        const char *before;
        const char *managed;
        const char *after;
    } cases[] = {
        { "# manual: by hand\n\nauto\n", "# raftmgrd starts this server.\nmanual\n", "auto\n" },
        { "auto", "# raftmgrd starts this server.\nmanual\n", "auto\n" },
        { "# auto\nmanual\n", "# raftmgrd starts this server, whatever follows.\n# auto\nmanual\n",
          "# auto\nmanual\n" },
        { "disabled\n", "# raftmgrd starts this server, whatever follows.\ndisabled\n", "disabled\n" },
    };
    char directory[PATH_SIZE];
    char path[PATH_SIZE];

    (void)unit_path(directory, sizeof directory, ".");
    (void)unit_path(path, sizeof path, "start.conf");
    CU_ASSERT_EQUAL(debian_keep_from_starting(directory, NULL), 0);
    CU_ASSERT_EQUAL(debian_let_start(directory, NULL), 0);
    CU_ASSERT_FALSE(file_exists(path));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf) managed = { 0 };
        AUTO(buf) after = { 0 };
        CU_ASSERT_EQUAL_FATAL(file_replace(path, cases[i].before, strlen(cases[i].before), 0644, NULL), 0);
        CU_ASSERT_EQUAL(debian_keep_from_starting(directory, NULL), 0);
        CU_ASSERT_EQUAL_FATAL(file_read_text(path, 1024, &managed, NULL), 0);
        CU_ASSERT_STRING_EQUAL(managed.bytes, cases[i].managed);
        CU_ASSERT_EQUAL(debian_let_start(directory, NULL), 0);
        CU_ASSERT_EQUAL_FATAL(file_read_text(path, 1024, &after, NULL), 0);
        CU_ASSERT_STRING_EQUAL(after.bytes, cases[i].after);
    }
}

#define SECRET "0123456789abcdef0123456789abcdef"

/* A name that could end a line or a value of a file is no name. */
static void invitations(void)
{
    static const char *const wrong[] = {
        "",
        "{}",
        "secret",
        "{\"join\":\"a:1\",\"user\":\"r\",\"dbname\":\"r\",\"secret\":\"short\",\"passfile\":\"\"}",
        "{\"join\":\"a:1\",\"user\":\"r\\nhost all\",\"dbname\":\"r\",\"secret\":\"" SECRET "\",\"passfile\":\"\"}",
        "{\"join\":\"a:1\",\"user\":\"r\",\"dbname\":\"\",\"secret\":\"" SECRET "\",\"passfile\":\"\"}",
        "{\"join\":\"a:1\",\"user\":\"r\",\"dbname\":\"r\",\"secret\":\"" SECRET "\"}",
    };
    struct invitation invitation;

    CU_ASSERT_EQUAL(invitation_read("{\"join\":\"a:1\",\"user\":\"r_1\",\"dbname\":\"d-2\",\"secret\":\"" SECRET
                                    "\",\"passfile\":\"*:*:*:r_1:x\\n\"}",
                                    &invitation, NULL),
                    0);
    CU_ASSERT_STRING_EQUAL(invitation.join, "a:1");
    CU_ASSERT_STRING_EQUAL(invitation.user, "r_1");
    CU_ASSERT_STRING_EQUAL(invitation.secret, SECRET);
    CU_ASSERT_STRING_EQUAL(invitation.passfile, "*:*:*:r_1:x\n");
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        CU_ASSERT_EQUAL(invitation_read(wrong[i], &invitation, NULL), -ERR_USAGE);
}

/* PostgreSQL need not be where raftmgrd listens, and a witness has none. */
static void invited_clone(void)
{
    struct invitation invitation = { .join = "[fd00::1]:7654", .host = "fd00::1", .port = "5433" };
    char text[INVITED_COMMAND_SIZE];

    CU_ASSERT_STRING_EQUAL(invitation_clone_command(&invitation, text),
                           "rmctl standby clone --force -h fd00::1 -p 5433");
    invitation = (struct invitation){ .join = "w1:7654" };
    CU_ASSERT_STRING_EQUAL(invitation_clone_command(&invitation, text), "rmctl standby clone --force -h PRIMARY");
}

/* Only the members' addresses have a port, and so need brackets. */
static void address_for_peers(void)
{
    char text[64];

    host_address_for_peers("fd00::1", 0, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "[fd00::1]:7654");
    host_address_for_peers("db1", 0, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "db1:7654");
    CU_ASSERT(host_address_read("[fd00::1]", text, sizeof text, NULL) == 0 && !strcmp(text, "fd00::1"));
    CU_ASSERT(host_address_read("fd00::2", text, sizeof text, NULL) == 0 && !strcmp(text, "fd00::2"));
    CU_ASSERT_EQUAL(host_address_read("db1:7100", text, sizeof text, NULL), -ERR_USAGE);
    CU_ASSERT_EQUAL(host_address_read("[fd00::1]:7100", text, sizeof text, NULL), -ERR_USAGE);
}

/* The passwords of other roles are nobody else's business. */
static void invited_passwords(void)
{
    char text[] =
        "# app:*:*:repmgr:old\n*:*:*:repmgr:a:b\nh\\:1:*:*:app:secret\n*:*:*:*:all\n*:*:*:copy:c\n*:*:*:repmgr2:d";

    passwords_keep_roles(text, "repmgr", "copy");
    CU_ASSERT_STRING_EQUAL(text, "*:*:*:repmgr:a:b\n*:*:*:*:all\n*:*:*:copy:c\n");
    CU_ASSERT_TRUE(invitation_find_password("#*:*:*:r:old\r\n*:*:*:r:a\\:b\\\\c\r\n", "*:*:*:r:", text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, "a:b\\c");
    CU_ASSERT_FALSE(invitation_find_password("# *:*:*:r:old\n", "*:*:*:r:", text, sizeof text));
}

/* PostgreSQL uses the first rule that fits, so ours must be before the operator's. */
static void hba_rule(void)
{
    static const char rule[] = "\nhost repmgr,replication repmgr samenet scram-sha-256\nlocal all all peer\n";
    char path[PATH_SIZE];
    struct stat found;
    AUTO(buf) text;

    (void)unit_path(path, sizeof path, "pg_hba.conf");
    CU_ASSERT_EQUAL_FATAL(file_replace(path, "local all all peer\n", 19, 0640, NULL), 0);
    CU_ASSERT_EQUAL((prepare_hba(path, &(struct prepare_rule){ "repmgr", "repmgr", "scram-sha-256", false }, NULL)), 1);
    CU_ASSERT_EQUAL((prepare_hba(path, &(struct prepare_rule){ "repmgr", "repmgr", "scram-sha-256", false }, NULL)), 0);
    CU_ASSERT_EQUAL_FATAL(file_read_text(path, 4096, &text, NULL), 0);
    const char *end = strstr((const char *)text.bytes, rule);
    CU_ASSERT_PTR_NOT_NULL_FATAL(end);
    CU_ASSERT_STRING_EQUAL(end, rule); /* once */
    CU_ASSERT_EQUAL(stat(path, &found), 0);
    CU_ASSERT_EQUAL(found.st_mode & 0777, 0640);
    char link[PATH_SIZE];
    CU_ASSERT_EQUAL_FATAL(symlink(path, unit_path(link, sizeof link, "linked_hba.conf")), 0);
    CU_ASSERT_EQUAL((prepare_hba(link, &(struct prepare_rule){ "other", "other", "scram-sha-256", false }, NULL)), 1);
    CU_ASSERT(lstat(link, &found) == 0 && S_ISLNK(found.st_mode));
    CU_ASSERT(stat(path, &found) == 0 && (size_t)found.st_size > text.length);
}

static const struct unit_test tests[] = {
    { "the list of Debian's servers is read", list_of_servers },
    { "a server is found by its whole path, and names its pg_hba.conf", paths_of_a_server },
    { "Debian starts a server at a boot as it did before raftmgr", debian_start },
    { "an invitation is whole, and its names are plain", invitations },
    { "a new host is told where PostgreSQL is", invited_clone },
    { "an IPv6 address has brackets for the members", address_for_peers },
    { "an invitation has no passwords of other roles", invited_passwords },
    { "the rule for other hosts is the first, and there once", hba_rule },
};

const struct unit_suite suite_cli_init = UNIT_SUITE("cli_init", tests);
