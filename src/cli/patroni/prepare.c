/* prepare.c - gives a host all that raftmgrd will need, and tries the logins, while Patroni still runs. */
#include "cli/patroni/move.h"

#include <sys/stat.h>

#include "base/file.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/init_host.h"
#include "pg/actions/prepare.h"

struct path prepare_draft_path(const struct move *move)
{
    return host_cluster_file(move->cli->cluster, "raftmgr.conf.prepared");
}

static int prepare_units(struct move *move, struct err *err)
{
    const char *const *directories = ROOT_WORDS_OF(move->record.data_directory, move->server.unix_socket_directories,
                                                   move->server.stats_temp_directory);

    int failed = root_ask(ROOT_MOVE_HOST, directories, NULL, NULL, err);
    /* The unit starts only when raftmgr.conf exists, so a boot cannot start both managers. */
    return failed ? failed : system_control_daemon("enable", err);
}

static void prepare_tell(const char *change)
{
    if (say_shows_checks())
        say(SAY_INFO, "changed in PostgreSQL: %s", change);
}

static int prepare_leader(struct move *move, struct err *err)
{
    const struct path secret = host_cluster_file(move->cli->cluster, "secret");
    int port = (int)move->record.port;
    char password[PASSFILE_SIZE];

    int failed = invitation_leaves_secret(secret.text, false) ? 0 : secret_create(secret.text, err);
    if (!failed)
        failed = init_host_make_password(host_cluster_file(move->cli->cluster, "pgpass").text, password, err);
    if (!failed)
        failed = prepare_account(port, server_superuser(move), password, prepare_tell, err);
    explicit_bzero(password, sizeof password);
    return failed ? failed : prepare_rights(port, server_superuser(move), prepare_tell, err);
}

static int prepare_replica(struct move *move, struct err *err)
{
    const struct invitation *invitation = &move->invitation;
    const char *cluster = move->cli->cluster;

    int failed = file_replace(host_cluster_file(cluster, "secret").text, invitation->secret, strlen(invitation->secret),
                              0600, err);
    return failed ? failed
                  : file_replace(host_cluster_file(cluster, "pgpass").text, invitation->passfile,
                                 strlen(invitation->passfile), 0600, err);
}

bool prepare_is_public(const char *file)
{
    struct path path = system_real_path(file);
    struct stat found;

    bool is_public = stat(path.text, &found) == 0 && S_ISREG(found.st_mode) && (found.st_mode & S_IROTH);
    while (is_public && strcmp(path.text, "/") != 0) {
        path = path_parent(path.text);
        is_public = stat(path.text, &found) == 0 && (found.st_mode & S_IXOTH);
    }
    return is_public;
}

/* A command can contain a password, so a file with one is no more readable than Patroni's was. */
static int prepare_config(struct move *move, struct err *err)
{
    struct settings *settings = memory_new(sizeof *settings);
    json_auto_t *config = config_make(move);
    AUTO(buf) text = { 0 };

    bool has_command = pick(config, "restore_command") || pick(config, "archive_cleanup_command");
    bool is_private = has_command && !prepare_is_public(move->record.file);
    int failed = config_print(config, &text, settings, err);
    free(settings);
    if (!failed && is_private)
        say(SAY_NOTICE, "raftmgr.conf gets mode 0600 because of its commands, so other users cannot read the status");
    return failed ? failed
                  : file_replace(prepare_draft_path(move).text, text.bytes, text.length, is_private ? 0600 : 0644, err);
}

/* A replica has the new role only after it has replayed that WAL. */
static int prepare_try_logins(struct move *move, struct err *err)
{
    const char *const names[] = { move->record.plan.leader, move->record.name };
    bool standby;

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (server_ask_role(move, move_member(move, names[i]), &standby, err) < 0)
            return move_wait_for(move, "%s to %s the role " PREPARE_ROLE ": %s", names[i],
                                 i == 0 ? "admit" : "replay and admit", err->text);
    return 0;
}

static int prepare_logins(struct move *move, struct err *err)
{
    int failed = server_admit_role(move, err);

    if (!failed)
        failed = prepare_config(move, err);
    return failed ? failed : move_await(move, prepare_try_logins, err);
}

/* The leader pauses Patroni first, and removes the plan of any earlier move. */
int prepare_host(struct move *move, struct err *err)
{
    int failed = move_leads(move) ? process_ask(move, json_pack("[{s:b, s:n}]", "pause", true, PLAN_KEY), err) : 0;

    if (!failed && move_leads(move))
        say(SAY_NOTICE, "Patroni is paused, so there is no automatic failover until the move is complete");
    say_be_brief(true);
    if (!failed)
        failed = prepare_units(move, err);
    if (!failed)
        failed = move_leads(move) ? server_as_superuser(move, prepare_leader, err) : prepare_replica(move, err);
    say_be_brief(false);
    return failed ? failed : prepare_logins(move, err);
}
