/* config_watch.c - see config_watch.h. */
#include "pg/upkeep/config_watch.h"

#include <sys/stat.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/crc.h"
#include "base/our_file.h"
#include "pg/files/named_paths.h"
#include "pg/files/read_ahead.h"
#include "pg/upkeep/upkeep.h"

#define COMPARE_EVERY_US INT64_C(900000)
#define READ_EVERY_US INT64_C(60000000)
#define SETTLE_US INT64_C(5000000) /* longer than the steps of file times, and than any job's wait for a whole file */
#define LATE_US INT64_C(200000)
#define PATHS_BYTES_MAX (1U << 20)

struct config_files {
    struct pg_config config;
    struct path rules, identities; /* pg_hba.conf and pg_ident.conf, as the server has named them */
    bool reads;                    /* this run reads the files and lists them anew */
    struct buf paths;              /* each ends with a zero */
    uint32_t digest;
    bool changed;
};

/* --- the thread --- */

static void config_files_release(void *job)
{
    buf_release(&((struct config_files *)job)->paths);
}

/* The log's directory and the data directory, for which an empty value stands, change for other reasons. */
static void config_files_add(void *job, const char *setting, const char *path)
{
    struct config_files *files = job;
    struct buf *paths = &files->paths;
    struct stat found;

    if (!path[0] || strcmp(setting, "log_directory") == 0)
        return;
    for (size_t at = 0; at < paths->length; at += strlen((const char *)paths->bytes + at) + 1)
        if (strcmp((const char *)paths->bytes + at, path) == 0)
            return;
    if (strcasecmp(setting, "include_dir") != 0 && stat(path, &found) == 0 && S_ISDIR(found.st_mode))
        return;
    read_ahead_file(path);
    buf_put(paths, path, strlen(path) + 1);
}

static void config_files_list(struct config_files *files)
{
    static const enum our_file own[] = { OUR_FILE_POSTGRESQL_CONF, OUR_FILE_SHARED_PARAMETERS_CONF, OUR_FILE_START_CONF,
                                         OUR_FILE_PG_HBA_CONF, OUR_FILE_CLUSTER_SETTINGS };
    const char *data = files->config.data_directory;

    buf_release(&files->paths);
    buf_init(&files->paths, PATHS_BYTES_MAX);
    named_paths_visit(&files->config, config_files_add, files);
    config_files_add(files, "", files->rules.text);
    config_files_add(files, "", files->identities.text);
    config_files_add(files, "", path_in(data, "postgresql.auto.conf").text);
    config_files_add(files, "", our_file_numbered(OUR_FILE_ACCEPTED_CONF, data, files->config.node_id).text);
    config_files_add(files, "", our_file_numbered(OUR_FILE_ACCEPTED_HBA, data, files->config.node_id).text);
    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        config_files_add(files, "", our_file_path(own[i], data).text);
}

static uint32_t config_files_digest(const struct buf *paths)
{
    uint32_t digest = 0;

    for (size_t at = 0; at < paths->length; at += strlen((const char *)paths->bytes + at) + 1) {
        struct stat file = { 0 };
        (void)stat((const char *)paths->bytes + at, &file);
        const int64_t facts[] = { (int64_t)file.st_ino, file.st_size,        file.st_mtim.tv_sec,
                                  file.st_mtim.tv_nsec, file.st_ctim.tv_sec, file.st_ctim.tv_nsec };
        digest = crc_add(digest, (const uint8_t *)facts, sizeof facts);
    }
    return digest;
}

static void config_files_compare(void *job)
{
    struct config_files *files = job;
    const uint32_t before = files->digest;

    files->reads = files->reads || config_files_digest(&files->paths) != before;
    if (files->reads) {
        config_files_list(files);
        files->digest = config_files_digest(&files->paths);
    }
    files->changed = files->digest != before || files->paths.failed;
}

/* --- the loop --- */

void config_watch_stir(struct probe *probe)
{
    struct config_watch *watch = &probe->upkeep->config_watch;

    watch->changed_at_us = clock_boot_us();
    watch->news_until_us = watch->changed_at_us + SETTLE_US;
}

/* Without a session, reloads cannot be seen. And the cause of an error may lie outside the files. */
static bool config_watch_sees_trouble(const struct probe *probe)
{
    const struct upkeep *upkeep = probe->upkeep;

    return !probe->conn || !probe->status.answering || probe->status.login != LOGIN_WORKS ||
           probe->status.config_error[0] || upkeep->hba_share.rules.problem[0] ||
           upkeep->hba_share.trial_until_us != 0 || upkeep->force_keeper.differs_since_us != 0 ||
           upkeep->force_keeper.found.lacks_include;
}

static void config_watch_follow_server(struct probe *probe, struct config_watch *watch)
{
    const int64_t facts[] = { probe->postmaster.pid, probe->status.state, probe->answer.loaded_us,
                              (int64_t)probe->settings_written, probe->upkeep->config_check.refused };
    const uint32_t server = crc_of((const uint8_t *)facts, sizeof facts);

    if (server != watch->server || config_watch_sees_trouble(probe))
        config_watch_stir(probe);
    watch->server = server;
}

static void config_watch_begin(const struct probe *probe, struct config_watch *watch, int64_t now_us)
{
    if (!watch->files)
        watch->files = background_new(sizeof *watch->files, config_files_release);
    watch->files->config = *probe->config;
    watch->files->rules = path_of("%s", probe->hba.operators_file);
    watch->files->identities = path_of("%s", probe->upkeep->hba_share.ident_file);
    watch->files->reads = now_us < watch->news_until_us || now_us - watch->read_at_us >= READ_EVERY_US;
    watch->begun_us = now_us;
    watch->awaited = true;
    background_start(watch->files, config_files_compare);
}

void config_watch_turn(struct probe *probe)
{
    struct config_watch *watch = &probe->upkeep->config_watch;
    const int64_t now_us = clock_boot_us();
    const bool begins = !watch->awaited && !probe->closed && now_us - watch->begun_us >= COMPARE_EVERY_US;

    config_watch_follow_server(probe, watch);
    if (begins)
        config_watch_begin(probe, watch, now_us);
    /* While the jobs run anyway, as in a failover, nothing is gained by waiting. */
    const int64_t wait_us = begins && now_us >= watch->news_until_us ? BACKGROUND_GLANCE_US : 0;
    if (!watch->awaited || !background_await(watch->files, wait_us))
        return;
    watch->awaited = false;
    if (watch->files->changed)
        config_watch_stir(probe);
    if (!watch->files->reads)
        return;
    watch->read_at_us = now_us;
    watch->news_until_us = watch->news_until_us > now_us ? watch->news_until_us : now_us;
}

bool config_watch_has_news(const struct probe *probe, int64_t ran_at_us)
{
    const struct config_watch *watch = &probe->upkeep->config_watch;

    if (ran_at_us >= watch->news_until_us)
        return false;
    return !watch->awaited || background_await(watch->files, 0) || clock_boot_us() - watch->begun_us < LATE_US;
}

void config_watch_end(struct config_watch *watch)
{
    background_drop(watch->files);
    *watch = (struct config_watch){ 0 };
}
