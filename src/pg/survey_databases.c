/* survey_databases.c - see survey_databases.h. */
#include "pg/survey_databases.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/background.h"
#include "base/file.h"
#include "base/text.h"
#include "base/text_list.h"
#include "pg/adapter.h"
#include "pg/status/client_errors.h"

#define QUERY_US INT64_C(5000000)
#define LOOK_US INT64_C(10000000)
#define POLL_MS 20
#define AGAIN_MS 2000 /* a standby that has just started may repeat the copy of a new database */
#define MAP_ROWS 62   /* of pg_filenode.map, in every version */
#define PG_CLASS_OID 1259

/*
 * A connection limit of -2 marks a database whose DROP has begun. Before PostgreSQL 13.12, 14.9 and 15.4, only the xmax
 * of its row shows that. So a row is also left out while the transaction that deletes it may still be open.
 */
#define DATABASES_SQL                                                                                                  \
    "SELECT oid, xmin, CASE dattablespace WHEN 1663 THEN 'base' ELSE concat('pg_tblspc/', dattablespace, '/PG_'"       \
    ", current_setting('server_version_num')::int / 10000, '_', (SELECT catalog_version_no FROM pg_control_system()))" \
    " END, datname FROM pg_database WHERE datconnlimit <> -2"                                                          \
    " AND age(xmax) > age(pg_snapshot_xmin(pg_current_snapshot())::xid) ORDER BY oid"
enum { COLUMN_OID, COLUMN_XMIN, COLUMN_PLACE, COLUMN_NAME };

struct database_look {
    char data_directory[PATH_SIZE];
    unsigned looks;
    bool unreadable; /* an error has kept a database from being checked */
    int count;
    struct looked_database {
        unsigned long oid, xmin;
        char place[NAME_SIZE];
        bool suspect; /* no look has found its files */
    } list[];
};

struct filenode_map {
    uint32_t magic;
    uint32_t count;
    struct {
        uint32_t oid, filenode;
    } rows[MAP_ROWS];
};

/* Any other error proves nothing. */
static bool file_is_missing(const char *path)
{
    struct stat file;

    return stat(path, &file) < 0 && (errno == ENOENT || errno == ENOTDIR);
}

/* Returns the number in the name of the file of pg_class, or 0 if that is not known. */
static uint32_t database_find_class_file(const char *map_path)
{
    struct filenode_map map;

    if (file_read_at(map_path, 0, &map, sizeof map, NULL) < 0)
        return 0;
    for (uint32_t i = 0; i < map.count && i < MAP_ROWS; i++)
        if (map.rows[i].oid == PG_CLASS_OID)
            return map.rows[i].filenode;
    return 0;
}

/* A tablespace that is missing as a whole has a problem of its own. VACUUM FULL replaces pg_class and changes the map.
 */
static bool database_lacks_files(struct database_look *look, const struct looked_database *database)
{
    const struct path place = path_of("%s/%s", look->data_directory, database->place);
    const struct path map = path_of("%s/%lu/pg_filenode.map", place.text, database->oid);

    if (file_is_missing(map.text) || file_is_missing(path_beside(map.text, "PG_VERSION").text)) {
        const bool has_place = file_is_directory(place.text);
        look->unreadable = look->unreadable || !has_place;
        return has_place;
    }
    const uint32_t number = database_find_class_file(map.text);
    look->unreadable = look->unreadable || number == 0;
    return number != 0 && file_is_missing(path_of("%s/%lu/%" PRIu32, place.text, database->oid, number).text) &&
           database_find_class_file(map.text) == number;
}

/* Runs in a thread, because a tablespace may hang. */
static void databases_look(void *job)
{
    struct database_look *look = job;

    for (struct looked_database *database = look->list; database < look->list + look->count; database++)
        database->suspect = database->suspect && database_lacks_files(look, database);
    look->looks++;
}

static struct survey *databases_survey(const struct action *action)
{
    return &((struct pg *)action->ctx)->survey;
}

static unsigned long databases_number(const PGresult *rows, int row, int column)
{
    return strtoul(PQgetvalue(rows, row, column), NULL, 10);
}

/* A database that could not be read may still lack its files. */
static void databases_conclude(struct survey *survey, const char *lost)
{
    const struct database_look *look = survey->database_look;

    if (lost[0] || !look->unreadable)
        (void)text_copy(survey->damage.known.lost_databases, TRAITS_NAMES_SIZE, lost);
    survey->found.databases_unchecked = look->unreadable;
}

static int databases_confirm(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct survey *survey = databases_survey(action);
    const struct database_look *look = survey->database_look;
    const struct looked_database *database = look->list;
    char name[NAME_SIZE];
    char lost[TRAITS_NAMES_SIZE] = "";
    bool undecided = false;

    (void)err;
    if (!answer->rows || answer->problem[0])
        return 0;
    for (int row = 0; row < PQntuples(answer->rows); row++) {
        const unsigned long oid = databases_number(answer->rows, row, COLUMN_OID);
        while (database < look->list + look->count - 1 && database->oid < oid)
            database++;
        if (database->oid != oid || !database->suspect)
            continue;
        if (database->xmin != databases_number(answer->rows, row, COLUMN_XMIN)) {
            undecided = true;
            continue;
        }
        (void)text_copy(name, sizeof name, PQgetvalue(answer->rows, row, COLUMN_NAME));
        database_name_make_plain(name);
        text_list_add(lost, TRAITS_NAMES_SIZE, "%s", name);
    }
    if (lost[0] || !undecided)
        databases_conclude(survey, lost);
    return 0;
}

static int databases_begin_look(struct action *action, struct err *err);

static int databases_await_look(struct action *action, struct err *err)
{
    struct survey *survey = databases_survey(action);
    const struct database_look *look = survey->database_look;
    bool suspects = false;

    if (!background_await(survey->database_look, 0))
        return action_step_us(action) < LOOK_US ? action_later(action, POLL_MS, databases_await_look) : 0;
    if (!conn_is_idle(action->conn))
        return err_set(err, ERR_DB_CONN, "the connection has ended");
    for (int i = 0; i < look->count; i++)
        suspects = suspects || look->list[i].suspect;
    if (!suspects) {
        databases_conclude(survey, "");
        return 0;
    }
    if (look->looks == 1) {
        survey->paused_us = AGAIN_MS * INT64_C(1000);
        return action_later(action, AGAIN_MS, databases_begin_look);
    }
    return action_query_within(action, DATABASES_SQL, QUERY_US, databases_confirm);
}

static int databases_begin_look(struct action *action, struct err *err)
{
    (void)err;
    background_start(databases_survey(action)->database_look, databases_look);
    return action_later(action, POLL_MS, databases_await_look);
}

static int databases_listed(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct survey *survey = databases_survey(action);

    if (!answer->rows || answer->problem[0])
        return conn_is_idle(action->conn) ? 0 : err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    const int count = PQntuples(answer->rows);
    struct database_look *look = background_new(sizeof *look + (size_t)count * sizeof look->list[0], NULL);
    background_drop(survey->database_look);
    survey->database_look = look;
    (void)text_copy(look->data_directory, sizeof look->data_directory, action->config->data_directory);
    look->count = count;
    for (int row = 0; row < count; row++) {
        struct looked_database *database = &look->list[row];
        database->oid = databases_number(answer->rows, row, COLUMN_OID);
        database->xmin = databases_number(answer->rows, row, COLUMN_XMIN);
        (void)text_copy(database->place, sizeof database->place, PQgetvalue(answer->rows, row, COLUMN_PLACE));
        database->suspect = true;
    }
    return databases_begin_look(action, err);
}

int survey_check_databases(struct action *action, struct err *err)
{
    void *earlier = databases_survey(action)->database_look;

    (void)err;
    if (earlier && !background_await(earlier, 0))
        return 0;
    return action_query_within(action, DATABASES_SQL, QUERY_US, databases_listed);
}
