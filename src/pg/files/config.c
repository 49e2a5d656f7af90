/* config.c - takes PostgreSQL's part of the settings. See config.h. */
#include "pg/files/config.h"

static void pg_config_take_clone(struct clone_config *clone, const struct settings *settings)
{
    (void)text_copy(clone->waldir, sizeof clone->waldir, settings->waldir);
    (void)text_copy(clone->tablespace_mapping, sizeof clone->tablespace_mapping, settings->tablespace_mapping);
    (void)text_copy(clone->basebackup_options, sizeof clone->basebackup_options, settings->pg_basebackup_options);
    (void)text_copy(clone->command, sizeof clone->command, settings->clone_command);
    (void)text_copy(clone->barman_host, sizeof clone->barman_host, settings->barman_host);
    (void)text_copy(clone->barman_server, sizeof clone->barman_server, settings->barman_server);
    (void)text_copy(clone->barman_config, sizeof clone->barman_config, settings->barman_config);
    (void)text_copy(clone->ssh_options, sizeof clone->ssh_options, settings->ssh_options);
}

void pg_config_take(struct pg_config *config, const struct settings *settings)
{
    config->node_id = settings->node_id;
    config->start_latch = settings->start_latch;
    config->fence_module = settings->fence_module;
    (void)text_copy(config->node_name, sizeof config->node_name, settings->node_name);
    (void)text_copy(config->data_directory, sizeof config->data_directory, settings->data_directory);
    (void)text_copy(config->config_directory, sizeof config->config_directory, settings->config_directory);
    (void)text_copy(config->bindir, sizeof config->bindir, settings->pg_bindir);
    (void)text_copy(config->conninfo, sizeof config->conninfo, settings->conninfo);
    (void)text_copy(config->passfile, sizeof config->passfile, settings->passfile);
    (void)text_copy(config->log_file, sizeof config->log_file, settings->server_log_file);
    (void)text_copy(config->replication_user, sizeof config->replication_user, settings->replication_user);
    (void)text_copy(config->runtime_directory, sizeof config->runtime_directory, settings->runtime_directory);
    (void)text_copy(config->state_directory, sizeof config->state_directory, settings->state_directory);
    (void)text_copy(config->restore_command, sizeof config->restore_command, settings->restore_command);
    (void)text_copy(config->archive_cleanup_command, sizeof config->archive_cleanup_command,
                    settings->archive_cleanup_command);
    pg_config_take_clone(&config->clone, settings);
}
