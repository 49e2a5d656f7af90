/* survey_ends.c - see survey_ends.h. */
#include "pg/survey_ends.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/text.h"
#include "net/pem_end.h"
#include "pg/connections/conninfo.h"
#include "pg/host_certificates.h"

enum { FILE_CERTIFICATE, FILE_AUTHORITY, FILE_LIST, FILES };

static int64_t survey_ends_number(const PGresult *rows, int row, int column)
{
    return strtoll(PQgetvalue(rows, row, column), NULL, 10);
}

static void survey_ends_note(struct end *end, const char *path, struct pem_life life)
{
    end_note(end, path, life.begins_s, life.ends_s);
}

/* As libpq finds it. */
static void survey_ends_client_file(const struct pg_config *config, int which, char path[CONNINFO_SIZE])
{
    static const char *const names[FILES][3] = { { "sslcert", "PGSSLCERT", "postgresql.crt" },
                                                 { "sslrootcert", "PGSSLROOTCERT", "root.crt" },
                                                 { "sslcrl", "PGSSLCRL", "root.crl" } };
    const char *variable = getenv(names[which][1]);
    const char *home = getenv("HOME");

    conninfo_value(config->conninfo, names[which][0], path, CONNINFO_SIZE);
    if (!path[0] && variable)
        (void)text_copy(path, CONNINFO_SIZE, variable);
    if (!path[0] && home)
        (void)text_print(path, CONNINFO_SIZE, "%s/.postgresql/%s", home, names[which][2]);
}

/* The server reads its files at a reload, and libpq for each connection. */
static void survey_ends_take_tls(const struct pg_config *config, const struct ends *before, const PGresult *rows,
                                 struct ends *ends)
{
    char server[FILES][CONNINFO_SIZE];
    char client[FILES][CONNINFO_SIZE];
    struct end *list = ends->list;
    struct host_certificates hosts;
    const bool by_hosts = host_certificates_find_first(config, &hosts);
    struct stat file;

    for (int i = 0; i < FILES; i++) {
        const char *name = by_hosts && i == FILE_CERTIFICATE ? hosts.certificate.text
                           : by_hosts && i == FILE_AUTHORITY ? hosts.authority.text
                                                             : PQgetvalue(rows, 0, 1 + i);
        bool relative = name[0] && name[0] != '/';
        (void)text_print(server[i], sizeof server[i], "%s%s%s", relative ? config->data_directory : "",
                         relative ? "/" : "", name);
        survey_ends_client_file(config, i, client[i]);
    }
    for (int side = 0; side < 2; side++) {
        char (*own)[CONNINFO_SIZE] = side == 0 ? server : client;
        struct end *three = list + (side == 0 ? END_SERVER_CERTIFICATE : END_CLIENT_CERTIFICATE);
        const char *other = side == 0 ? client[FILE_CERTIFICATE] : server[FILE_CERTIFICATE];
        survey_ends_note(three + FILE_CERTIFICATE, own[FILE_CERTIFICATE], pem_end_of_chain(own[FILE_CERTIFICATE]));
        survey_ends_note(three + FILE_AUTHORITY, own[FILE_AUTHORITY],
                         pem_end_of_authorities(own[FILE_AUTHORITY], other));
        survey_ends_note(three + FILE_LIST, own[FILE_LIST], pem_end_of_lists(own[FILE_LIST]));
    }
    for (int i = 0; i < FILES; i++) {
        const struct end *loaded = &before->list[END_SERVER_CERTIFICATE + i];
        struct end *end = &list[END_SERVER_CERTIFICATE + i];
        if (loaded->ends_s != 0 && loaded->ends_s < end->ends_s && stat(server[i], &file) == 0 &&
            file.st_ctime * INT64_C(1000000) + file.st_ctim.tv_nsec / 1000 >= survey_ends_number(rows, 0, 1 + FILES)) {
            *end = *loaded;
            end->renewed = true;
        }
    }
}

static void survey_ends_take_role(const struct pg_config *config, const PGresult *rows, int row, struct ends *ends)
{
    bool own = PQgetvalue(rows, row, 4)[0] == 't';
    struct end *end = &ends->list[own ? END_PASSWORD : END_REPLICATION_PASSWORD];

    if (!own && strcmp(PQgetvalue(rows, row, 1), config->replication_user) != 0)
        return;
    end->ends_s = survey_ends_number(rows, row, 3);
    (void)text_copy(end->name, sizeof end->name, PQgetvalue(rows, row, 2));
}

static void survey_ends_take_holder(const PGresult *rows, struct id_holder *holder)
{
    const char *kind = PQgetvalue(rows, 0, 1);

    holder->kind = strcmp(kind, "session") == 0 ? HELD_BY_SESSION
                   : strcmp(kind, "slot") == 0  ? HELD_BY_SLOT
                                                : HELD_BY_PREPARED;
    (void)text_print(holder->name, sizeof holder->name, "%s", PQgetvalue(rows, 0, 2));
    holder->age = survey_ends_number(rows, 0, 3);
    holder->age_s = survey_ends_number(rows, 0, 4);
}

void survey_ends_take(const struct pg_config *config, const struct ends *before, const PGresult *rows, int row,
                      struct ends *ends)
{
    const char *what = PQgetvalue(rows, row, 0);

    ends->now_s = clock_wall_us() / 1000000;
    if (strcmp(what, "tls") == 0)
        survey_ends_take_tls(config, before, rows, ends);
    else if (strcmp(what, "role") == 0)
        survey_ends_take_role(config, rows, row, ends);
    else if (strcmp(what, "holder") == 0)
        survey_ends_take_holder(rows, &ends->holder);
    for (enum id_kind kind = ID_TRANSACTION; kind < ID_KINDS; kind++) {
        struct id_use *use = &ends->ids[kind];
        if (strcmp(what, id_label(kind)) != 0)
            continue;
        *use = (struct id_use){ .known = true,
                                .used = survey_ends_number(rows, row, 2),
                                .vacuum_at = survey_ends_number(rows, row, 3),
                                .closed = kind == ID_MEMBER ? ends->ids[ID_MULTIXACT].closed
                                                            : PQgetvalue(rows, row, 4)[0] == 'f' };
        (void)text_copy(use->database, sizeof use->database,
                        kind == ID_MEMBER ? ends->ids[ID_MULTIXACT].database : PQgetvalue(rows, row, 1));
    }
}
