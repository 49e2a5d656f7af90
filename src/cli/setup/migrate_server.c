/*
 * migrate_server.c - whether raftmgrd can configure the server that moves: checked before the move, and seen after it.
 *
 * repmgr does not need to know where postgresql.conf is, and raftmgrd does. The running server names the file.
 */
#include "cli/setup/migrate.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/await.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

#define MAIN_FILE "/postgresql.conf"
#define CONFIGURE_S 30

/* The directory is as long as the path that the server names, without the name of the file. */
static int migrate_take_config_file(struct migration *migration, struct err *err)
{
    struct settings *settings = &migration->settings;
    char file[FILE_PATH_SIZE];

    (void)text_copy(file, sizeof file, migration->self.config_file);
    char *slash = strrchr(file, '/');
    if (!slash)
        return 0;                         /* this user may not see it: repmgr.conf has to be right */
    if (!strcmp(slash, "/" START_FILE)) { /* raftmgrd has started the server, before a way back to repmgr */
        int failed = start_file_find_main(migration->self.config_file, file, err);
        if (failed)
            return failed;
        slash = strrchr(file, '/');
    }
    if (!slash || strcmp(slash, MAIN_FILE) != 0)
        return err_set(err, ERR_REFUSED, "PostgreSQL was started with '%s': raftmgr needs a file named postgresql.conf",
                       file);
    *slash = '\0';
    bool apart = strcmp(file, settings->data_directory) != 0;
    (void)text_copy(settings->config_directory, sizeof settings->config_directory, apart ? file : "");
    return 0;
}

static struct path migrate_main_path(const struct settings *settings)
{
    return path_of("%s/postgresql.conf",
                   settings->config_directory[0] ? settings->config_directory : settings->data_directory);
}

/* The file is replaced by a new one in the same directory, so this must be possible. */
int migrate_find_config_directory(struct migration *migration, struct err *err)
{
    int failed = migrate_take_config_file(migration, err);
    if (failed)
        return failed;
    const struct path path = migrate_main_path(&migration->settings);
    char *real = realpath(path.text, NULL);
    bool usable = real && access(real, R_OK) == 0;
    if (usable) {
        *strrchr(real, '/') = '\0';
        usable = access(*real ? real : "/", W_OK) == 0;
    }
    int code = errno;
    free(real);
    return usable ? 0 : err_set_errno(err, code, "raftmgrd could not change '%s'", path.text);
}

struct migrate_configured {
    const struct settings *settings;
    char problem[TEXT_SIZE]; /* why the last try failed, or "" */
};

static bool migrate_includes_settings(const struct settings *settings)
{
    AUTO(buf) text = { 0 };

    return file_read_text(migrate_main_path(settings).text, SETTINGS_BYTES_MAX, &text, NULL) == 0 &&
           strstr((const char *)text.bytes, SETTINGS_FILE) != NULL;
}

/* *ctx: struct migrate_configured. */
static bool migrate_is_configured(const struct status *status, void *ctx)
{
    struct migrate_configured *wait = ctx;

    if (migrate_includes_settings(wait->settings))
        return true;
    if (status->node.failed_to_configure)
        (void)text_copy(wait->problem, sizeof wait->problem, status->node.action_error);
    return wait->problem[0] != '\0';
}

int migrate_await_configured(const struct migration *migration, struct err *err)
{
    struct cli *cli = migration->cli;
    struct migrate_configured wait = { .settings = &cli->settings };

    if (cli->settings.node_kind == NODE_WITNESS ||
        (await_status(cli, CONFIGURE_S, migrate_is_configured, &wait) && !wait.problem[0]))
        return 0;
    (void)snprintf(cli->hint, sizeof cli->hint, "remove the cause, and run this command again before you move others");
    return err_set(err, ERR_DAEMON, "raftmgrd could not configure PostgreSQL: %s",
                   wait.problem[0] ? wait.problem : "postgresql.conf does not include its settings yet");
}

/* *ctx: const struct migration. */
static bool migrate_finds_registered(const struct status *status, void *ctx)
{
    const struct migration *migration = ctx;

    return status_member_by_id(status, migration->settings.node_id)->registered;
}

bool migrate_is_registered(struct migration *migration)
{
    struct cli *cli = migration->cli;
    struct err err;

    if (!file_exists(migration->target))
        return false;
    cli->options.config_file = migration->target;
    if (cli_load_settings(cli, &err) < 0) {
        cli->config_path[0] = '\0'; /* the next try says why */
        return false;
    }
    return cli->settings.node_id == migration->settings.node_id &&
           await_status(cli, 0, migrate_finds_registered, migration);
}
