/* prepare_source.c - see prepare_source.h. */
#include "pg/actions/prepare_source.h"

#include "pg/connections/client.h"

#define CHECKPOINT_ROLE_MAJOR 15
#define RESERVED_ROLE_MAJOR 16

void prepare_source_rights(const struct rights *rights, struct buf *ret_script)
{
    if (memchr(rights->lacks, true, sizeof rights->lacks))
        buf_print(ret_script, "\\connect %s\nSET search_path = '';\n", rights->database);
    for (enum right right = 0; right < RIGHT_COUNT; right++) {
        AUTO(buf) sql = { .max = RIGHTS_SQL_MAX };
        if (!rights->lacks[right])
            continue;
        rights_statement(rights, right, &sql);
        buf_print(ret_script, "%s;\n", (const char *)sql.bytes);
    }
}

int prepare_source_role(const char *name, const char *password, unsigned major, struct buf *ret_script, struct err *err)
{
    struct rights rights = { .lacks = {
                                 [RIGHT_REPLICATION] = true,
                                 [RIGHT_MONITOR] = true,
                                 [RIGHT_CHECKPOINT] = major >= CHECKPOINT_ROLE_MAJOR,
                                 [RIGHT_CHECKPOINT_FUNCTION] = major < CHECKPOINT_ROLE_MAJOR,
                                 [RIGHT_REWIND] = true,
                                 [RIGHT_FILE_VIEWS] = true,
                                 [RIGHT_SUBSCRIPTIONS] = true,
                                 [RIGHT_CONFIGURATION_FUNCTION] = true,
                                 [RIGHT_RESERVED] = major >= RESERVED_ROLE_MAJOR,
                                 [RIGHT_QUIET] = true,
                             } };
    /* libpq wants a connection object for the hash. With an invalid string, that never reaches a server. */
    AUTO_CONNECTION none = PQconnectStart("invalid");
    char *hash = PQencryptPasswordConn(none, password, name, "scram-sha-256");

    if (!hash)
        return err_set(err, ERR_SYSTEM, "could not hash a password");
    buf_print(ret_script, "CREATE ROLE %s LOGIN PASSWORD '%s';\nCREATE DATABASE %s OWNER %s;\n", name, hash, name,
              name);
    PQfreemem(hash);
    (void)text_copy(rights.role, sizeof rights.role, name);
    (void)text_copy(rights.database, sizeof rights.database, name);
    prepare_source_rights(&rights, ret_script);
    return 0;
}
