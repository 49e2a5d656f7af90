/*
 * test_cli_typed.c - what people type and paste: options, invitations and password files. And what becomes of their
 * text in tables, in CSV and on a terminal.
 */
#include "cli/setup/invitation.h"
#include "played_daemon.h"

#define SECRET "0123456789abcdef0123456789abcdef"
#define STATUS(members) "{\"ok\":true,\"result\":{\"members\":[" members "]}}\n"
#define MEMBER(id, name, location)                                                                                     \
    "{\"node_id\":" id ",\"node_name\":\"" name "\",\"location\":\"" location "\",\"role\":\"witness\","               \
    "\"registered\":true,\"active\":true,\"reachable\":true,\"daemon_pid\":7}"

#define FIRST MEMBER("1", "=a", "Köln, \\\"DE\\\"")
#define SECOND MEMBER("2", "b", "東京\\b\\u009b")

static void options(void)
{
    write_config("data");
    RMCTL(NULL, "status", "-json");
    SAYS("unknown option '-json': a long option begins with two hyphens\n");
    RMCTL(NULL, "status", "-vZq");
    SAYS("unknown option '-Z'\n");
    RMCTL(NULL, "status", "–json");
    SAYS("'–json' begins with a dash that is not a hyphen");
    RMCTL(NULL, "status", "--watch", "5");
    SAYS("'5' is left over");
    SAYS("--watch=5");
    RMCTL(NULL, "node", "check", "--archive", "--help"); /* short for --archive-ready, and so without a value */
    CU_ASSERT_EQUAL(run.status, 0);
    RMCTL(NULL, "node", "check", "--arch", "--help");
    CU_ASSERT_EQUAL(run.status, 0);
    RMCTL(NULL, "member", "invite", "--un", "--help"); /* short for --untrusted, although there is --undo */
    CU_ASSERT_EQUAL(run.status, 0);
    RMCTL(NULL, "status", "--config=x");
    SAYS("option '--config' is not clear: it begins --config-file, --config-files, --config-archive-dir\n");
    CU_ASSERT_EQUAL(run.status, 1);
}

static void text_stays_text(void)
{
    static const char status[] = STATUS(FIRST "," SECOND);

    write_config("data");
    RMCTL(status, "service", "status", "--csv");
    CU_ASSERT_STRING_EQUAL(run.out, "1,'=a,witness,1,1,7,0,0,-1,\"Köln, \"\"DE\"\"\"\n"
                                    "2,b,witness,1,1,7,0,0,-1,東京??\n");
    RMCTL(status, "cluster", "show", "--compact");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "| Köln, \"DE\" | 0 "));
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "| 東京??     | 0 "));
    RMCTL("{\"ok\":false,\"code\":\"REFUSED\",\"error\":\"a\\u001b[2Jb\"}\n", "pause");
    CU_ASSERT_STRING_EQUAL(run.errors, "ERROR: a?[2Jb\n");
}

/* Runs rmctl member invite with a password file in which raftmgr's role comes after many others. */
static void invite(void)
{
    char text[8192] = "";

    for (int i = 0; i < 100; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "db.example.org:5432:shop:user_%d:secret\n", i);
    (void)text_append(text, sizeof text, "*:*:*:repmgr:a “b” }c\r\n");
    CU_ASSERT_EQUAL(file_replace(at_host("pgpass"), text, strlen(text), 0600, NULL), 0);
    CU_ASSERT_EQUAL(file_replace(at_host("secret"), SECRET, strlen(SECRET), 0600, NULL), 0);
    (void)snprintf(text, sizeof text,
                   "node_id=2\nnode_name=b\nconninfo='host=h user=repmgr'\ndata_directory=/nowhere/d\n"
                   "peer_advertise=h\nsecret_file='%s'\npassfile='%s'\nstate_directory='%s'\n",
                   at_host("secret"), at_host("pgpass"), at_host("state"));
    CU_ASSERT_EQUAL(file_replace(at_host("cli.conf"), text, strlen(text), 0600, NULL), 0);
    CU_ASSERT_EQUAL(file_make_directory(at_host("state"), 0700, NULL), 0);
    if (geteuid() == 0) /* root acts as the owner, and refuses to be that */
        for (const char *const *name = (const char *const[]){ "", "state", "secret", "pgpass", NULL }; *name; name++)
            CU_ASSERT_EQUAL(chown(at_host(*name), 65534, 65534), 0);
    RMCTL(NULL, "member", "invite", "--expires", "never");
    CU_ASSERT_EQUAL_FATAL(run.status, 0);
}

/* The invitation that was printed, with each `from` replaced, between these texts. */
static int paste(const char *before, const char *from, const char *to, const char *after, struct err *err)
{
    struct invitation invitation;
    FILE *in = tmpfile();

    CU_ASSERT_PTR_NOT_NULL_FATAL(in);
    (void)fputs(before, in);
    for (const char *at = run.out; *at != '\n';) {
        bool found = strncmp(at, from, strlen(from)) == 0;
        (void)fprintf(in, "%.*s", found ? (int)strlen(to) : 1, found ? to : at);
        at += found ? strlen(from) : 1;
    }
    (void)fputs(after, in);
    CU_ASSERT_EQUAL(fseek(in, 0, SEEK_SET), 0);
    int failed = invitation_receive(in, &invitation, err);
    (void)fclose(in);
    if (!failed) {
        CU_ASSERT_STRING_EQUAL(invitation.secret, SECRET);
        CU_ASSERT_STRING_EQUAL(invitation.passfile, "*:*:*:repmgr:a “b” }c\r\n");
    }
    return failed;
}

static void invitations(void)
{
    struct err err;

    invite();
    CU_ASSERT_EQUAL(paste("", "{", "{", "", &err), 0);
    CU_ASSERT_EQUAL(paste("\r\n\n\xef\xbb\xbf  ", "{", "{", "\r\n", &err), 0);
    CU_ASSERT_EQUAL(paste("`", "{", "{", "`\nHINT: more\n", &err), 0);
    CU_ASSERT_EQUAL(paste("", "89ab", "89\r\nab", "\n", &err), 0);
    CU_ASSERT_EQUAL(paste("", "\"", "”", "\n", &err), 0);
    CU_ASSERT_EQUAL(paste("", "89ab", "89 ab", "\n", &err), -ERR_USAGE);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "was changed on its way"));
    CU_ASSERT_EQUAL(paste("", "h:7654", "h:765", "\n", &err), 0); /* an operator may name another way to the member */
    CU_ASSERT_EQUAL(paste("", "\"}", "", "\n", &err), -ERR_USAGE);
}

static const struct unit_test tests[] = {
    { "a mistyped option is named, with the right form", options },
    { "names and locations stay text in CSV, in tables and on a terminal", text_stays_text },
    { "a pasted invitation gives the same secret, or is refused", invitations },
};
const struct unit_suite suite_cli_typed = UNIT_SUITE("cli_typed", tests);
