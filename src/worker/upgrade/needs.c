/* needs.c - has the new version on this host what the data needs? Extensions, libraries, and files for text search. */
#include "worker/upgrade/parts.h"

static const char libraries_sql[] =
    "SELECT DISTINCT probin FROM pg_proc WHERE prolang = 13 AND oid >= 16384"
    " UNION SELECT plugin FROM pg_replication_slots WHERE database = current_database() AND active"
    "  AND current_setting('server_version_num')::int >= 170000"
    " UNION SELECT setting FROM pg_settings WHERE name = 'archive_library' AND setting <> ''";
static const char preloaded_sql[] =
    "SELECT DISTINCT CASE WHEN s ~ '^local' AND l !~ '/' THEN '$libdir/plugins/' ELSE '' END || l, l || ' ('"
    " || concat_ws(' in ', 'role ' || nullif(setrole, 0)::regrole, 'database ' || datname) || ')'"
    " FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) s,"
    " unnest(string_to_array(split_part(s, '=', 2), ',')) item, btrim(item, ' \"') l"
    " WHERE s ~ '^(session|local)_preload_libraries=' AND l <> '' ORDER BY 2";
#define SEARCH_FILES "FROM pg_config, pg_ls_dir(setting || '/tsearch_data', true, false) file WHERE name = 'SHAREDIR'"
static const char used_files_sql[] =
    "SELECT file " SEARCH_FILES " AND EXISTS (SELECT FROM pg_ts_dict WHERE oid >= 16384"
    " AND strpos(lower(dictinitoption), '''' || split_part(file, '.', 1) || '''') > 0) ORDER BY 1";

struct needs {
    struct upgrade *upgrade;
    PGconn *fresh;
    struct names files;
    struct names updates; /* extensions that have a newer version */
    bool lacking;
};

/* ret_cause: why the new server cannot load it. */
static bool needs_loads(PGconn *fresh, const char *name, struct path *ret_cause)
{
    char *library = PQescapeLiteral(fresh, name, strlen(name));
    AUTO_ROWS loaded = PQexec(fresh, text_of("LOAD %s", library ? library : "").text);
    const char *cause = PQresultErrorField(loaded, PG_DIAG_MESSAGE_PRIMARY);

    PQfreemem(library);
    *ret_cause = path_of("%s", cause ? cause : "the server has crashed");
    return PQresultStatus(loaded) == PGRES_COMMAND_OK;
}

static int needs_check_extensions(struct needs *needs, PGconn *database, bool *ret_lacking, struct err *err)
{
    AUTO_ROWS used = client_query(database, "SELECT extname, extversion FROM pg_extension ORDER BY 1", 0, NULL,
                                  "could not list the extensions", err);

    for (int i = 0; i < PQntuples(used); i++) {
        const char *name = PQgetvalue(used, i, 0);
        AUTO_ROWS known =
            client_query(needs->fresh, "SELECT default_version FROM pg_available_extensions WHERE name = $1", 1, &name,
                         "could not list the new extensions", err);
        if (!known)
            return -ERR_DB_QUERY;
        if (PQntuples(known) == 0) {
            work_refuse(needs->upgrade->work,
                        "PostgreSQL %u lacks the extension %s, which database %s has: install it, or drop it",
                        needs->upgrade->places.major, name, PQdb(database));
            *ret_lacking = true;
            continue;
        }
        const struct path update = text_of("%s %s to %s", name, PQgetvalue(used, i, 1), first_value(known, 0));
        if (strcmp(first_value(known, 0), PQgetvalue(used, i, 1)) != 0 && !strstr(needs->updates.text, update.text))
            names_add(&needs->updates, update.text);
    }
    return used ? 0 : -ERR_DB_QUERY;
}

static int needs_check_files(struct needs *needs, PGconn *database, struct err *err)
{
    AUTO_ROWS used = client_query(database, used_files_sql, 0, NULL, "could not list the files for text search", err);

    for (int i = 0; i < PQntuples(used); i++) {
        const char *name = PQgetvalue(used, i, 0);
        AUTO_ROWS there = client_query(needs->fresh, "SELECT " SEARCH_FILES " AND file = $1", 1, &name,
                                       "could not list the new files for text search", err);
        if (!there)
            return -ERR_DB_QUERY;
        if (PQntuples(there) == 0 && !strstr(needs->files.text, name))
            names_add(&needs->files, name);
    }
    return used ? 0 : -ERR_DB_QUERY;
}

/* A missing extension lacks its library too, which would say nothing new. */
static int needs_visit(void *ctx, PGconn *database, struct err *err)
{
    struct needs *needs = ctx;
    bool lacking = false;
    struct path cause;

    int failed = needs_check_extensions(needs, database, &lacking, err);
    AUTO_ROWS rows =
        failed || lacking ? NULL : client_query(database, libraries_sql, 0, NULL, "could not list the libraries", err);
    failed = failed || rows || lacking ? failed : -ERR_DB_QUERY;
    for (int i = 0; i < PQntuples(rows); i++) {
        if (needs_loads(needs->fresh, PQgetvalue(rows, i, 0), &cause))
            continue;
        work_refuse(needs->upgrade->work, "install the library %s for PostgreSQL %u, which database %s needs: %s",
                    PQgetvalue(rows, i, 0), needs->upgrade->places.major, PQdb(database), cause.text);
        lacking = true;
    }
    needs->lacking = needs->lacking || lacking;
    return failed ? failed : needs_check_files(needs, database, err);
}

int needs_check(struct upgrade *upgrade, const struct local_login *old, PGconn *fresh, bool *ret_lacking,
                struct err *err)
{
    struct needs needs = { .upgrade = upgrade, .fresh = fresh };
    struct work *work = upgrade->work;
    struct names preloaded = { 0 };
    struct path cause;

    int failed = login_visit_databases(old, needs_visit, &needs, err);
    AUTO_CONNECTION server = failed ? NULL : login_connect(old, "template1", err);
    AUTO_ROWS rows =
        server ? client_query(server, preloaded_sql, 0, NULL, "could not list the settings of roles", err) : NULL;
    for (int i = 0; i < PQntuples(rows); i++)
        if (!needs_loads(fresh, PQgetvalue(rows, i, 0), &cause))
            names_add(&preloaded, PQgetvalue(rows, i, 1));
    differences_tell(upgrade, LOSS_LIBRARIES, "libraries are missing in the new version, so these logins fail",
                     &preloaded, "install them");
    differences_tell(upgrade, LOSS_FILES, "files for text search are missing in the new version's tsearch_data",
                     &needs.files, "copy them there");
    if (needs.updates.text[0] && work->order.maker)
        work_note(work, "These extensions %s: %s",
                  work->order.wish.update_extensions ? "are updated afterwards"
                                                     : "keep their version without --update-extensions",
                  needs.updates.text);
    *ret_lacking = needs.lacking;
    return failed ? failed : rows ? 0 : -ERR_DB_QUERY;
}
