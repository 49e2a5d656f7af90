/* log_words.c - see log_words.h. The format of a catalog is in the manual of GNU gettext, "The Format of GNU MO Files".
 */
#include "pg/status/log_words.h"

#include <fcntl.h>
#include <glob.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/file.h"

#define LIST_BYTES_MAX (256U << 10)
#define PHRASE_BYTES_MIN 6 /* a shorter part of a translation would be found everywhere */
#define CATALOG_MAGIC 0x950412deU
#define AT_COUNT 8
#define AT_ORIGINALS 12
#define AT_TRANSLATIONS 16

static const struct {
    enum log_meaning meaning;
    bool whole;          /* otherwise all messages count that begin like this */
    const char *english; /* as in the catalogs */
} phrases[] = {
    { LOG_MEANS_END, true, "FATAL" },
    { LOG_MEANS_END, true, "PANIC" },
    { LOG_MEANS_NO_REASON, false, "the database system is" },
    { LOG_MEANS_NO_REASON, false, "terminating walreceiver process" },
    { LOG_MEANS_PARAMETER, false, "recovery aborted because of insufficient parameter" },
    { LOG_MEANS_PARAMETER, false, "hot standby is not possible" },
    { LOG_MEANS_OUTER_CAUSE, true, "No space left on device" },
    { LOG_MEANS_OUTER_CAUSE, true, "Disk quota exceeded" },
    { LOG_MEANS_OUTER_CAUSE, true, "Input/output error" },
    { LOG_MEANS_OUTER_CAUSE, true, "Read-only file system" },
    { LOG_MEANS_OUTER_CAUSE, true, "Permission denied" },
    { LOG_MEANS_OUTER_CAUSE, false, "Too many open files" },
    { LOG_MEANS_OUTER_CAUSE, false, "Cannot allocate" },
    { LOG_MEANS_OUTER_CAUSE, true, "out of memory" },
    { LOG_MEANS_OUTER_CAUSE, false, "recovery aborted because of insufficient parameter" },
    { LOG_MEANS_OUTER_CAUSE, true, "signal 9" },
    { LOG_MEANS_OUTER_CAUSE, true, "Killed" },
    { LOG_MEANS_OUTER_CAUSE, false, "could not map" },
    { LOG_MEANS_CONFIG, true, "configuration file \"%s\" contains errors" },
    { LOG_MEANS_CONNINFO, false, "invalid connection string syntax" },
    { LOG_MEANS_LOGIN, false, "password authentication failed for user" },
    { LOG_MEANS_LOGIN, false, "Peer authentication failed for user" },
    { LOG_MEANS_LOGIN, false, "LDAP authentication failed for user" },
    { LOG_MEANS_LOGIN, false, "no pg_hba.conf entry for host" },
    { LOG_MEANS_READY, false, "database system is ready to accept" },
    { LOG_MEANS_SIGNAL, true, "%s (PID %d) was terminated by signal %d: %s" },
    { LOG_MEANS_STATEMENT, true, "Failed process was running: %s" },
    { LOG_MEANS_PREPARED, true, "maximum number of prepared transactions reached" },
    { LOG_MEANS_LOCKS, true, "out of shared memory" },
    { LOG_MEANS_SLOTS, true, "too many replication slots active before shutdown" },
    { LOG_MEANS_ORIGINS, false, "could not find free replication state, increase" },
    { LOG_MEANS_WAL_LEVEL, false, "logical replication slot \"%s\" exists, but" },
};

struct catalog {
    const char *bytes;
    size_t length;
};

/* Adds the longest part of a message that has no placeholder. */
static void log_words_add(struct log_words *words, enum log_meaning meaning, const char *message)
{
    const char *longest = message;
    size_t length = 0;

    for (const char *at = message; *at;) {
        size_t part = strcspn(at, "%\n");
        if (part > length) {
            longest = at;
            length = part;
        }
        at += part;
        at += *at == '%' ? 1 + strspn(at + 1, "0123456789$lz") : 0;
        at += *at != '\0';
    }
    if (length < (meaning == LOG_MEANS_END ? 1 : PHRASE_BYTES_MIN))
        return;
    buf_put_u8(&words->list, (uint8_t)meaning);
    buf_put(&words->list, longest, length);
    if (meaning == LOG_MEANS_END)
        buf_add(&words->list, ":  "); /* the output of a command may have the word too */
    buf_put_u8(&words->list, 0);
}

static uint32_t catalog_number(const struct catalog *catalog, uint64_t at)
{
    uint32_t number = 0;

    if (at + sizeof number <= catalog->length)
        memcpy(&number, catalog->bytes + at, sizeof number);
    return number;
}

/* An entry of the table whose place is written at `table`. Empty, if the file is damaged. */
static const char *catalog_text(const struct catalog *catalog, unsigned table, uint32_t index)
{
    uint64_t entry = catalog_number(catalog, table) + UINT64_C(8) * index;
    uint64_t begin = catalog_number(catalog, entry + 4);
    uint64_t end = begin + catalog_number(catalog, entry);

    return end < catalog->length && catalog->bytes[end] == '\0' ? catalog->bytes + begin : "";
}

/* The originals are sorted. */
static void log_words_translate(struct log_words *words, const struct catalog *catalog, size_t phrase)
{
    const char *english = phrases[phrase].english;
    size_t compared = strlen(english) + phrases[phrase].whole;
    uint32_t count = catalog_number(catalog, AT_COUNT);
    uint32_t low = 0;

    for (uint32_t high = count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (strcmp(catalog_text(catalog, AT_ORIGINALS, middle), english) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < count && strncmp(catalog_text(catalog, AT_ORIGINALS, low), english, compared) == 0; low++)
        log_words_add(words, phrases[phrase].meaning, catalog_text(catalog, AT_TRANSLATIONS, low));
}

static void log_words_read_catalog(struct log_words *words, const char *path)
{
    struct stat found;
    AUTO_FD fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return;
    size_t length = fstat(fd, &found) == 0 ? (size_t)found.st_size : 0;
    void *bytes = mmap(NULL, length, PROT_READ, MAP_PRIVATE, fd, 0);
    if (bytes == MAP_FAILED)
        return;
    const struct catalog catalog = { bytes, length };
    for (size_t i = 0; i < ARRAY_LEN(phrases) && catalog_number(&catalog, 0) == CATALOG_MAGIC; i++)
        log_words_translate(words, &catalog, i);
    (void)munmap(bytes, length);
}

static void log_words_read_catalogs(struct log_words *words, const char *prefix, const char *domain)
{
    glob_t found = { 0 };

    if (glob(path_of("%s/share/locale/*/LC_MESSAGES/%s.mo", prefix, domain).text, GLOB_NOESCAPE, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++)
            log_words_read_catalog(words, found.gl_pathv[i]);
    globfree(&found);
}

void log_words_load(struct log_words *ret, const char *bindir, unsigned major)
{
    char domain[32] = "postgres-*";

    buf_init(&ret->list, LIST_BYTES_MAX);
    for (size_t i = 0; i < ARRAY_LEN(phrases); i++)
        log_words_add(ret, phrases[i].meaning, phrases[i].english);
    if (major > 0)
        (void)snprintf(domain, sizeof domain, "postgres-%u", major);
    log_words_read_catalogs(ret, "/usr", "libc");
    log_words_read_catalogs(ret, "/usr", domain);
    if (!bindir || !bindir[0])
        return;
    log_words_read_catalogs(ret, path_of("%s/..", bindir).text, domain);
}

void log_words_release(struct log_words *words)
{
    buf_release(&words->list);
}

const char *log_words_find(const struct log_words *words, enum log_meaning meaning, const char *text, size_t length)
{
    const char *first = NULL;

    for (size_t at = 0; at < words->list.length;) {
        const char *entry = (const char *)words->list.bytes + at;
        size_t size = strnlen(entry, words->list.length - at);
        const char *found = entry[0] == (char)meaning && size > 1 ? memmem(text, length, entry + 1, size - 1) : NULL;
        if (found && (!first || found < first))
            first = found;
        at += size + 1;
    }
    return first;
}
