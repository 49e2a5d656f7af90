/* shared_file.c - see shared_file.h. */
#include "pg/files/shared_file.h"

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "core/data/losses.h"
#include "core/settings/shared_rules.h"
#include "core/trust/witness_trust.h"
#include "core/wal/skipped.h"
#include "fence/protocol.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

#define HOSTS "it belongs to each host: set it in postgresql.conf there"
#define LIBRARIES "an error in it would refuse every new session: set it in postgresql.conf, or with ALTER DATABASE"
#define LOSES "without it a crash can damage data on every node"
#define UNCONFIRMED                                                                                                    \
    "commits would not wait for a standby: set it with ALTER ROLE, or run \"rmctl config set durability async\""

static const struct {
    const char *name;
    const char *value; /* NULL: any */
    const char *reason;
} refused[] = {
    { "config_file", NULL, HOSTS },
    { "data_directory", NULL, HOSTS },
    { "external_pid_file", NULL, HOSTS },
    { "hba_file", NULL, HOSTS },
    { "hosts_file", NULL, HOSTS },
    { "ident_file", NULL, HOSTS },
    { "listen_addresses", NULL, HOSTS },
    { "port", NULL, HOSTS },
    { "unix_socket_directories", NULL, HOSTS },
    { "raftmgr.format_max", NULL, "it is not a parameter: use 'rmctl config set format_max'" },
    { ACCEPTED_LOSSES_PARAMETER, NULL, "it is not a parameter: use 'rmctl config set " ACCEPTED_LOSSES_SETTING "'" },
    { SKIPPED_REPAIRED_PARAMETER, NULL, "it is not a parameter: use 'rmctl archive repair'" },
    { WITNESS_TRUST_PARAMETER, NULL, "it is not a parameter: use 'rmctl member set'" },
    { "include", NULL, "it is not a parameter" },
    { "include_dir", NULL, "it is not a parameter" },
    { "include_if_exists", NULL, "it is not a parameter" },
    { "archive_cleanup_command", NULL, "set it in raftmgr.conf" },
    { "default_transaction_read_only", NULL, "no node would accept writes: set it for a database or a role" },
    { "local_preload_libraries", NULL, LIBRARIES },
    { "session_preload_libraries", NULL, LIBRARIES },
    { "promote_trigger_file", NULL, "only the cluster promotes a server" },
    { "fsync", NULL, LOSES },
    { "full_page_writes", NULL, LOSES },
    { "synchronous_commit", "off", UNCONFIRMED },
    { "synchronous_commit", "false", UNCONFIRMED },
    { "synchronous_commit", "no", UNCONFIRMED },
    { "synchronous_commit", "0", UNCONFIRMED },
    { "synchronous_commit", "local", UNCONFIRMED },
    { "wal_level", "minimal", "standbys need \"replica\" or \"logical\"" },
};

const char *shared_file_refusal(const char *name, const char *value)
{
    if (shared_is_rule(name))
        return "it is not a parameter: use 'rmctl hba'";
    if (settings_text_owns(name))
        return "raftmgr sets it: see raftmgr.conf(5)";
    if (text_is_same(FENCE_LOCAL_SLOTS_SETTING, name) && !fence_local_slots_are_valid(value))
        return FENCE_LOCAL_SLOTS_RULE;
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        if (text_is_same(refused[i].name, name) && (!refused[i].value || text_is_same(refused[i].value, value)))
            return refused[i].reason;
    return NULL;
}

static bool shared_file_is_needed(const struct shared_parameters *shared)
{
    struct shared_parameter row;

    for (const char *at = shared->text; (at = shared_next(at, &row)) != NULL;)
        if (strcmp(row.name, WITNESS_TRUST_PARAMETER) != 0)
            return true;
    return false;
}

/* The rows come from the log. A row that this version refuses is left out, whichever version has proposed it. */
void shared_file_render(const struct shared_parameters *shared, struct buf *text)
{
    static const char head[] = "# Parameters of all nodes, set by \"rmctl config set --postgresql\". Do not edit.\n";
    struct shared_parameter row;

    buf_add(text, head);
    for (const char *at = shared->text; (at = shared_next(at, &row)) != NULL;) {
        if (shared_file_refusal(row.name, row.value))
            continue;
        buf_add(text, row.name);
        buf_put(text, " = ", 3);
        settings_text_put_quoted(text, row.value);
        buf_put(text, "\n", 1);
    }
}

int shared_file_write(const struct pg_config *config, const struct shared_parameters *shared, bool again,
                      bool *ret_changed, struct err *err)
{
    AUTO(buf) old = { 0 };
    AUTO(buf) new = { .max = SETTINGS_BYTES_MAX };

    *ret_changed = false;
    const struct path path = path_of("%s/" SHARED_FILE, config->data_directory);
    bool present = file_exists(path.text);
    if (!present && !shared_file_is_needed(shared))
        return 0; /* a cluster that has never used them does without the file */
    int failed = present ? file_read_text(path.text, SETTINGS_BYTES_MAX, &old, err) : 0;
    if (failed)
        return failed;
    shared_file_render(shared, &new);
    buf_put_u8(&new, 0);
    bool same = present && strcmp((const char *)old.bytes, (const char *)new.bytes) == 0;
    if (same && !again)
        return 0;
    if (!same)
        failed = data_directory_write(config->data_directory, path.text, new.bytes, new.length - 1, err);
    if (failed)
        return failed;
    (void)settings_file_write_include(config, true, NULL); /* the start file or the pin includes it anyway */
    if (file_exists(start_file_path(config).text) && !start_file_uses_accepted(config))
        failed = start_file_write(config, false, err);
    *ret_changed = !same || !failed;
    return failed;
}

int shared_file_put(const struct pg_config *config, const struct shared_parameters *shared, struct err *err)
{
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const struct path path = path_of("%s/" SHARED_FILE, config->data_directory);
    if (!file_exists(path.text) && !shared_file_is_needed(shared))
        return 0;
    shared_file_render(shared, &text);
    return data_directory_write(config->data_directory, path.text, text.bytes, text.length, err);
}
