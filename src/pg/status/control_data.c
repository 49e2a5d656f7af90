/* control_data.c - see control_data.h. */
#include "pg/status/control_data.h"

#include <sys/stat.h>

#include "base/path.h"
#include "pg/connections/programs.h"
#include "pg/files/data_directory.h"
#include "pg/status/status.h"

static void control_data_answered(void *ctx, const struct child_end *end)
{
    struct probe *probe = ctx;
    const char *hints = strstr(end->output, "wal_log_hints setting:");
    const char *sums = strstr(end->output, "Data page checksum version:");
    int version = 0;
    char word[8] = "";

    probe->controldata = NULL;
    if (end->problem[0] || !hints || !sums) {
        probe->control_mtime = (struct timespec){ 0 }; /* the next status query tries again */
        return;
    }
    parameters_from_control(end->output, &probe->required);
    if (probe->postmaster.pid) {
        probe_refresh(probe);
        return;
    }
    (void)sscanf(hints, "wal_log_hints setting: %7s", word);
    (void)sscanf(sums, "Data page checksum version: %d", &version);
    probe->status.can_rewind = strcmp(word, "on") == 0 || version > 0;
    pg_status_report(probe);
}

void control_data_read(struct probe *probe)
{
    char program[PROGRAM_PATH_SIZE];
    struct stat file;
    struct timespec *last = &probe->control_mtime;
    const char *argv[] = { programs_path(probe->bindir, "pg_controldata", program), probe->config->data_directory,
                           NULL };
    struct child_spec spec = { .argv = argv, .env = { "LC_ALL=C" }, .timeout_ms = 5000 };

    if (probe->controldata || stat(path_of("%s/global/pg_control", probe->config->data_directory).text, &file) < 0 ||
        (file.st_mtim.tv_sec == last->tv_sec && file.st_mtim.tv_nsec == last->tv_nsec))
        return;
    *last = file.st_mtim;
    probe->controldata = child_run(probe->pool, &spec, control_data_answered, probe);
}
