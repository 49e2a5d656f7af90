/*
 * answer.c - asks the archive for one file, and tells "it has no such file" from "it could not say".
 *
 * PostgreSQL takes each failure of a restore_command for the end of the archive. Only the first of the two is.
 */
#include <errno.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/discreet.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "pg/connections/child.h"
#include "pg/connections/environment.h"
#include "pg/files/formats.h"
#include "pg/files/settings_file.h"
#include "worker/restore/parts.h"

#define SEGMENT_BYTES_MIN 1048576
#define OUTPUT_BYTES_MAX 8192
#define STATUS_OF_SHELL 126 /* and above: the program did not run, or a signal has ended it */
#define STATUS_NOT_IN_WAL_G 74

static struct answer answer_of(enum answer_kind kind, const char *said)
{
    struct answer answer = { .kind = kind };

    (void)text_copy(answer.said, sizeof answer.said, said);
    return answer;
}

struct answer answer_check_file(const struct restore *restore, const char *name, const char *path)
{
    uint64_t system = restore->copy.backup.system_identifier;
    uint8_t page[PAGE_HEADER_FIRST_BYTES];
    struct stat file;
    struct lsn named;

    if (stat(path, &file) < 0)
        return answer_of(ANSWER_ABSENT, "no such file");
    if (wal_file_is_history(name))
        return file.st_size > 0 ? answer_of(ANSWER_WHOLE, "") : answer_of(ANSWER_FAILED, "the file is empty");
    if (file_read_at(path, 0, page, sizeof page, NULL) < 0 || file.st_size != u32_at(page, PAGE_SEGMENT_BYTES) ||
        file.st_size % SEGMENT_BYTES_MIN != 0 || !wal_file_position(name, (uint64_t)file.st_size, &named) ||
        named.at != u64_at(page, PAGE_ADDRESS))
        return answer_of(ANSWER_FAILED, text_of("the file has %jd bytes, and is damaged", (intmax_t)file.st_size).text);
    if (system != 0 && u64_at(page, PAGE_SYSTEM) != system)
        return answer_of(ANSWER_FOREIGN,
                         text_of("the file is of another PostgreSQL system, %" PRIu64, u64_at(page, PAGE_SYSTEM)).text);
    return answer_of(ANSWER_WHOLE, "");
}

/* pgBackRest says it by its status alone, and uses the same words for a repository that is missing. */
static bool answer_means_absent(const char *command, int status, const char *output)
{
    static const char *const words[] = { "no such file", "not found",     "does not exist",
                                         "nosuchkey",    "not available", "error: 404" };
    bool silent = !output[strspn(output, " \t\r\n")];

    if (status >= STATUS_OF_SHELL)
        return false;
    if (strstr(command, "pgbackrest") && strstr(command, "archive-get"))
        return status == 1 && !strstr(output, "ERROR");
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (strcasestr(output, words[i]))
            return true;
    return status == STATUS_NOT_IN_WAL_G || (silent && status <= 1);
}

/* The first line that names an error, or else the last one, as far as it can have no secret. */
static struct answer answer_of_output(const char *command, int status, char *output)
{
    struct answer answer = { .kind = answer_means_absent(command, status, output) ? ANSWER_ABSENT : ANSWER_FAILED };

    (void)text_print(answer.said, sizeof answer.said, "%s (exit status %d)",
                     answer.kind == ANSWER_ABSENT        ? "no such file"
                     : output[strspn(output, " \t\r\n")] ? "an error, which is in command.log of runtime_directory"
                                                         : "nothing",
                     status);
    for (char *rest = output, *line; (line = strsep(&rest, "\r\n"));) {
        char said[sizeof answer.said];
        discreet_output(line, said, sizeof said);
        if (said[0])
            (void)text_copy(answer.said, sizeof answer.said, said);
        if (program_names_error(line, strlen(line)))
            break;
    }
    return answer;
}

/* Relative paths in the commands mean the data directory, and pgBackRest wants its control file. */
static struct answer answer_run(const struct restore *restore, const char *command, const char *name, const char *to)
{
    const char *directory = restore->copy.stage == COPY_NONE ? restore->copy.own_data.text : restore->places.data.text;
    const char *const argv[] = { "sh", "-c", command, NULL };
    AUTO(environment) environment;
    char output[OUTPUT_BYTES_MAX] = "";
    int status = 0;

    environment_of_program(&environment, settings_file_environment_path(&restore->work->config).text);
    environment_put(&environment, "LC_ALL=C");
    environment_put(&environment, text_of("RAFTMGR_DATA=%s", directory[0] ? directory : "/").text);
    AUTO_FD said = memfd_create("said", MFD_CLOEXEC); /* no pipe: what the command has started may write on */
    const struct path log = path_of("/proc/self/fd/%d", said);
    const struct program shell = { .argv = argv,
                                   .env = (const char *const *)environment.pairs,
                                   .directory = access(directory, X_OK) == 0 ? directory : "/",
                                   .log = log.text,
                                   .ret_status = &status };
    (void)program_run(&shell, NULL);
    (void)!pread(said, output, sizeof output - 1, 0);
    /* The end of a pipe succeeds, also if it got nothing. */
    if (status == 0 && file_size(to) > 0)
        return answer_check_file(restore, name, to);
    if (output[0] && !answer_means_absent(command, status, output))
        (void)file_write(our_file_path(OUR_FILE_COMMAND_LOG, restore->work->config.runtime_directory).text, output,
                         strlen(output), 0600, NULL);
    return answer_of_output(command, status, output);
}

/* An archive_command may name its file with the ending of a compressor. No answer names the path: that word of the
 * command may have a secret. */
static struct answer answer_from_path(const struct restore *restore, const char *name, const char *from, const char *to)
{
    static const char *const tools[][2] = {
        { ".gz", "gzip" }, { ".zst", "zstd" }, { ".lz4", "lz4" }, { ".bz2", "bzip2" }, { ".xz", "xz" }
    };
    const char *ending = strrchr(from, '.');
    const struct path path = path_in(restore->work->config.data_directory, from);

    if (access(path.text, R_OK) < 0)
        return answer_of(errno == ENOENT || errno == ENOTDIR ? ANSWER_ABSENT : ANSWER_FAILED, strerror(errno));
    for (size_t i = 0; i < ARRAY_LEN(tools) && ending; i++)
        if (strcmp(ending, tools[i][0]) == 0) {
            struct answer answer =
                answer_run(restore, text_of("%s -dc <'%s' >'%s'", tools[i][1], path.text, to).text, name, to);
            answer.kind = answer.kind == ANSWER_ABSENT ? ANSWER_FAILED : answer.kind;
            return answer;
        }
    return file_copy(path.text, to, 0600, NULL) == 0 ? answer_check_file(restore, name, to)
                                                     : answer_of(ANSWER_FAILED, strerror(errno));
}

struct answer answer_fetch(const struct restore *restore, const char *name, const char *as, const char *to)
{
    struct answer answer = answer_of(ANSWER_ABSENT, "no way to an archive is known here");
    struct archive_file file;

    archive_reader_find(&restore->copy.archive, as, to, &file);
    (void)file_drop(to, NULL);
    if (file.restore[0])
        answer = answer_run(restore, file.restore, name, to);
    for (size_t i = 0; i < file.path_count && answer.kind != ANSWER_WHOLE; i++) {
        (void)file_drop(to, NULL); /* a command may have made it a link into the archive */
        const struct answer other = answer_from_path(restore, name, file.paths[i], to);
        /* What lies at a path may be packed in a way that only the command knows. */
        if (other.kind == ANSWER_WHOLE ||
            (answer.kind == ANSWER_ABSENT && (other.kind != ANSWER_ABSENT || !file.restore[0])))
            answer = other;
    }
    if (answer.kind != ANSWER_WHOLE)
        (void)file_drop(to, NULL);
    return answer;
}
