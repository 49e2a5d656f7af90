/* test_discreet.c - messages of other programs lose each word that may be a secret, and keep the others. */
#include "base/discreet.h"

#include "unit.h"

struct message {
    const char *said, *shown; /* NULL: it is shown as it is */
};

static void expect_all(void (*filter)(const char *, char *, size_t), const struct message *rows, size_t count)
{
    char shown[256];

    for (const struct message *row = rows; row < rows + count; row++) {
        filter(row->said, shown, sizeof shown);
        if (strcmp(shown, row->shown ? row->shown : row->said) == 0)
            continue;
        printf("%s: %s\n", row->said, shown);
        CU_FAIL("another text was expected");
    }
}

static void errors_in_files(void)
{
    static const struct message rows[] = {
        { "syntax error in file \"/a\" line 3, near token \"work_mem\"",
          "syntax error in file \"/a\" line 3, near token \"...\"" },
        { "unrecognized configuration parameter \"hunter2\" in file \"/a b\", line 3",
          "unrecognized configuration parameter \"...\" in file \"/a b\", line 3" },
        { "unrecognized configuration parameter \"correct_horse\"", "unrecognized configuration parameter \"...\"" },
        { "unrecognized configuration parameter \"password1\"", "unrecognized configuration parameter \"...\"" },
        { "unrecognized configuration parameter \"shared_bufers\" in file \"/a\" line 3", NULL },
        { "unrecognized configuration parameter \"max_connectoins\"", NULL },
        { "invalid value for parameter \"work_mem\": \"much\"", NULL },
        { "invalid value for parameter \"port\" in file \"/a\", line 1", NULL },
        { "invalid value for parameter \"restore_command\": \"get \"a\" %x\"",
          "invalid value for parameter \"restore_command\": \"...\"" },
        { "invalid value for parameter \"tool.key\": \"hunter2\"",
          "invalid value for parameter \"tool.key\": \"...\"" },
        { "0 is outside the valid range for parameter \"port\" (1 .. 65535)", NULL },
        { "could not open configuration file \"/a\": No such file or directory", NULL },
        { "authentication option not in name=value format: hunter2",
          "authentication option not in name=value format: ..." },
        { "unrecognized authentication option name: \"hunter2\"", "unrecognized authentication option name: \"...\"" },
        { "could not parse LDAP URL \"ldap://a:b@c\": Bad URL", "could not parse LDAP URL \"...\"" },
        { "invalid connection type \"/hunter/2\"", "invalid connection type \"...\"" },
        { "authentication method \"ldap\" requires argument \"ldapserver\" to be set", NULL },
        { "Syntaxfehler in Datei »/dev/null«, Zeile 3, bei »hunter2«",
          "Syntaxfehler in Datei »/dev/null«, Zeile 3, bei \"...\"" },
        { "end-of-line before authentication method\nhunter2", "end-of-line before authentication method" },
    };

    expect_all(discreet_config_error, rows, ARRAY_LEN(rows));
}

static void lines_of_the_log(void)
{
    static const struct message rows[] = {
        { "FATAL:  archive_cleanup_command \"/bin/sh -c \"a\" hunter2\": command not found",
          "FATAL:  archive_cleanup_command \"...\": command not found" },
        { "FATAL:  command \"/bin/echo hunter2", "FATAL:  command \"...\"" },
        { "FATAL:  command \"/bin/echo a/hunter2\" failed", "FATAL:  command \"...\" failed" },
        { "FATAL:  Befehl »echo hunter2« fehlgeschlagen", "FATAL:  Befehl \"...\"" },
        { "FATAL:  database \"postgres://a:hunter2@b\" does not exist", "FATAL:  database \"...\"" },
        { "FATAL:  invalid value for parameter \"tool.key\": \"hunter2\"",
          "FATAL:  invalid value for parameter \"tool.key\": \"...\"" },
        { "FATAL:  invalid value for parameter \"DateStyle\": \"iso, xyz\"", NULL },
        { "FATAL:  could not access file \"$libdir/tool\": No such file or directory", NULL },
        { "FATAL:  could not connect to server at \"db1\" (10.0.0.1), port 5432 failed: Connection refused", NULL },
        { "FATAL:  lock file \"/tmp/.s.PGSQL.5432.lock\" already exists", NULL },
    };

    expect_all(discreet_log_line, rows, ARRAY_LEN(rows));
}

static void output_of_commands(void)
{
    static const struct message rows[] = {
        { "sh: 1: hunter2: not found", "not found" },
        { "tool: error: wrong key hunter2", "" },
        { "cp: cannot open '/hunter2': Permission denied", "Permission denied" },
        { "P00  ERROR: [031]: invalid option '--repo1-cipher-pas=hunter2'", "ERROR: [031]: invalid option ..." },
        { "ERROR: [075]: no backup set found to restore", NULL },
    };

    expect_all(discreet_output, rows, ARRAY_LEN(rows));
}

static const struct unit_test tests[] = {
    { "an error in a file keeps its place and the names of settings", errors_in_files },
    { "a line of the log loses commands and connection strings", lines_of_the_log },
    { "of a command's output, only known errors stay", output_of_commands },
};

const struct unit_suite suite_discreet = UNIT_SUITE("discreet", tests);
