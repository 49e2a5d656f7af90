/*
 * column_versions.c - an upgrade from a release of PostgreSQL that gives each column a version to one that does not.
 *
 * Minor releases from November 2026 on (17.12, for example) keep that version as the column's option pg_attver, and
 * stamp each value of a composite type with it ("Attribute versioning" in PostgreSQL's source). The pg_dump of an
 * earlier minor release of the new major writes it like any option, and its server refuses that.
 *
 * Without the option a column is like one that was made before those releases. That is sound unless a stamped value is
 * stored: a later minor release would find its stamp wrong, and not read it. Then the upgrade is refused. Otherwise the
 * option is taken out of the dump, so that the old data stays as it is. pg_upgrade has no switch for that. It gets a
 * directory of links to the new programs, in which pg_dump leads to this program.
 */
#include "worker/upgrade/column_versions.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "base/tree.h"
#include "worker/upgrade/parts.h"

#define OPTION "pg_attver="
#define REAL_DUMP "pg_dump.real"
#define OPTIONS_BYTES_MAX 256 /* of one column */

/* Whether a column has a version, and a column that stores values of a type with versions, however deep inside. */
static const char stored_sql[] =
    "WITH RECURSIVE versioned AS (SELECT DISTINCT c.reltype, c.oid FROM pg_attribute a JOIN pg_class c ON c.oid = "
    "attrelid"
    "  WHERE attoptions::text LIKE '%" OPTION "%'),"
    " inside(part, whole) AS (SELECT refobjid, objid FROM pg_depend"
    "  WHERE classid = 'pg_type'::regclass AND refclassid = classid"
    "  UNION ALL SELECT oid, typarray FROM pg_type"
    "  UNION ALL SELECT atttypid, reltype FROM pg_attribute JOIN pg_class c ON c.oid = attrelid),"
    " stamped(type) AS (SELECT reltype FROM versioned UNION SELECT whole FROM stamped JOIN inside ON part = type)"
    "SELECT EXISTS (SELECT FROM versioned WHERE oid >= 16384),"
    " (SELECT format('%s.%I', attrelid::regclass, attname) FROM pg_attribute JOIN pg_class c ON c.oid = attrelid"
    "  LEFT JOIN pg_index ON indexrelid = attrelid WHERE attrelid >= 16384 AND relkind IN ('r', 'm', 'i')"
    "  AND NOT attisdropped AND atttypid IN (SELECT type FROM stamped)"
    "  AND pg_relation_size(coalesce(indrelid, attrelid)) > 0 LIMIT 1)";

static int column_versions_visit(void *ctx, PGconn *database, struct err *err)
{
    bool *found = ctx;
    AUTO_ROWS rows = client_query(database, stored_sql, 0, NULL, "could not look for composite values", err);

    if (!rows)
        return -ERR_DB_QUERY;
    *found = *found || value_is_true(rows, 0, 0);
    if (PQgetisnull(rows, 0, 1))
        return 0;
    return err_set(err, ERR_REFUSED,
                   "install the newest minor release of the new version: this one lacks pg_attver, and the composite "
                   "values in %s of database %s need it",
                   first_value(rows, 1), PQdb(database));
}

int column_versions_check(struct upgrade *upgrade, const struct local_login *old, PGconn *fresh, struct err *err)
{
    AUTO_ROWS rows = client_query(fresh,
                                  "SELECT current_setting('composite_type_mismatch', true) IS NOT NULL,"
                                  " split_part(current_setting('server_version'), ' ', 1)",
                                  0, NULL, "could not ask the new server", err);

    if (!rows || value_is_true(rows, 0, 0))
        return rows ? 0 : -ERR_DB_QUERY;
    int failed = login_visit_databases(old, column_versions_visit, &upgrade->plan.drop_versions, err);
    if (!failed && upgrade->plan.drop_versions)
        work_note(upgrade->work,
                  "PostgreSQL %s came out before the running release, and lacks some of its fixes. The column option "
                  "pg_attver is left out, which no stored value needs. Install the newest minor release soon.",
                  first_value(rows, 1));
    return failed;
}

int column_versions_bindir(const struct upgrade *upgrade, struct path *ret, struct err *err)
{
    AUTO(folder) programs = { 0 };

    *ret = upgrade->plan.drop_versions ? path_of("%s/upgrade-bin", upgrade->work->home.text) : upgrade->places.bindir;
    if (!upgrade->plan.drop_versions)
        return 0;
    int failed = tree_remove(ret->text, 0, err);
    if (!failed)
        failed = file_make_directory(ret->text, 0700, err);
    if (!failed)
        failed = folder_open(&programs, upgrade->places.bindir.text, err);
    while (!failed && folder_next(&programs)) {
        const char *name = strcmp(programs.name, "pg_dump") == 0 ? REAL_DUMP : programs.name;
        failed = file_symlink(programs.path.text, path_of("%s/%s", ret->text, name).text, 0, err);
    }
    return failed ? failed
                  : file_symlink(file_read_link("/proc/self/exe").text, path_of("%s/pg_dump", ret->text).text, 0, err);
}

/* `list` is what stands in the brackets of `"column" SET (...);`. */
static void column_versions_blank_list(char *list, size_t length)
{
    static const char nothing[] = "RESET (pg_attver)";
    char *option = memmem(list, length, OPTION, strlen(OPTION));
    size_t taken = option ? strlen(OPTION) + strspn(option + strlen(OPTION), "0123456789") : 0;

    if (taken <= strlen(OPTION) || (option > list && option[-1] != ' ') || !strchr(",)", option[taken]))
        return;
    if (taken == length) {
        char *statement = list - strlen("SET (");
        memset(statement, ' ', length + strlen("SET ()"));
        memcpy(statement, nothing, sizeof nothing - 1);
    } else {
        memset(option == list ? option : option - strlen(", "), ' ', taken + strlen(", "));
    }
}

void column_versions_blank(char *dump, size_t length)
{
    static const char opening[] = "\" SET (";
    const char *end = dump + length;

    for (char *at = dump; (at = memmem(at, (size_t)(end - at), opening, strlen(opening)));) {
        at += strlen(opening);
        size_t used = 0;
        while (at + used < end && used < OPTIONS_BYTES_MAX && at[used] &&
               strchr("abcdefghijklmnopqrstuvwxyz0123456789_=+-., ", at[used]))
            used++;
        if (end - (at + used) >= 3 && memcmp(at + used, ");\n", 3) == 0)
            column_versions_blank_list(at, used);
    }
}

/* The definitions in a dump of the custom format are not compressed, and it has no checksum. */
static int column_versions_edit(const char *path, struct err *err)
{
    AUTO_FD file = open(path, O_RDWR | O_CLOEXEC);
    off_t length = file < 0 ? -1 : lseek(file, 0, SEEK_END);
    char *dump = length <= 0 ? MAP_FAILED : mmap(NULL, (size_t)length, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);

    if (dump == MAP_FAILED)
        return err_set_errno(err, errno, "could not edit '%s'", path);
    column_versions_blank(dump, (size_t)length);
    (void)munmap(dump, (size_t)length);
    return 0;
}

/* A column may have been added since CHECK. The options are those of pg_upgrade, and the last word is a conninfo. */
static int column_versions_check_again(int argc, char **argv, struct err *err)
{
    const char *const keys[] = { "host", "port", "user", "options", "dbname", NULL };
    const char *values[] = { NULL, NULL, NULL, "-c search_path=pg_catalog", argv[argc - 1], NULL };
    static const char *const options[] = { "--host", "--port", "--username" };
    bool found = false;

    for (int i = 1; i + 1 < argc; i++)
        for (size_t k = 0; k < ARRAY_LEN(options); k++)
            values[k] = strcmp(argv[i], options[k]) == 0 ? argv[i + 1] : values[k];
    if (!values[0])
        return 0; /* the rehearsal */
    AUTO_CONNECTION database = client_connect(keys, values, "the old server", err);
    return database ? column_versions_visit(&found, database, err) : -ERR_DB_CONN;
}

int upgrade_dump_main(int argc, char **argv)
{
    static struct path real; /* it names itself by this, and pg_upgrade reads that */
    const char *file = NULL;
    struct err err = { 0 };

    for (int i = 1; i < argc; i++)
        file = strncmp(argv[i], "--file=", strlen("--file=")) == 0 ? argv[i] + strlen("--file=") : file;
    real = file_read_link(path_of("%s/" REAL_DUMP, path_parent(argv[0]).text).text);
    argv[0] = real.text;
    if (program_run(&(struct program){ .argv = (const char *const *)argv, .in_place = true }, NULL) < 0)
        return 1;
    if (!file || (column_versions_check_again(argc, argv, &err) == 0 && column_versions_edit(file, &err) == 0))
        return 0;
    (void)fprintf(stderr, "pg_dump: error: %s\n", err.text);
    return 1;
}
