/*
 * high_water_file.c - see high_water_file.h.
 *
 * The file has a fixed length within one sector, and is overwritten in place, as pg_control is. That needs no free
 * space, and no rename. A checksum keeps a damaged mark from making sound WAL look short.
 */
#include "daemon/high_water_file.h"

#include <pthread.h>
#include <unistd.h>

#include "base/crc.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/state_file.h"
#include "daemon/priority.h"

#define CHECKSUM_FIELD "checksum"
#define REST_US 100000 /* after each write: during a failover, the status is queried every 10 ms */

static struct {
    pthread_mutex_t lock; /* for all other fields */
    pthread_cond_t wake;
    bool started;
    bool pending;
    struct path state_directory;
    struct high_water mark;
    struct err result;
} saver = { .lock = PTHREAD_MUTEX_INITIALIZER, .wake = PTHREAD_COND_INITIALIZER };

static struct path high_water_file_path(const char *state_directory)
{
    return our_file_path(OUR_FILE_HIGH_WATER, state_directory);
}

/* The marks of releases before 0.7.0 lack these fields. */
static struct continuity high_water_file_read_continuity(const struct buf *text)
{
    uint64_t server = 0;
    uint64_t unproved = 0;
    uint64_t blind = 0;
    uint64_t slotless = 0;

    (void)state_file_number(text, "server", &server);
    (void)state_file_number(text, "unproved", &unproved);
    (void)state_file_number(text, "blind", &blind);
    (void)state_file_number(text, "slotless", &slotless);
    return (struct continuity){ (int64_t)server, { unproved }, { (uint32_t)blind }, slotless != 0 };
}

struct high_water high_water_file_read(const char *state_directory)
{
    struct high_water mark = { 0 };
    uint64_t checksum = 0;
    uint64_t timeline = 0;
    uint64_t wrote = 0;
    uint64_t confirmed_timeline = 0;
    uint64_t record_timeline = 0;
    uint64_t record_crc = 0;
    uint64_t forked = 0;
    uint64_t strayed = 0;
    AUTO(buf) text = { 0 };

    if (state_file_read(high_water_file_path(state_directory).text, &text, NULL) < 0 ||
        !state_file_number(&text, CHECKSUM_FIELD, &checksum))
        return mark;
    const char *fields = (const char *)text.bytes;
    if (checksum != crc_of(text.bytes, (size_t)(strstr(fields, CHECKSUM_FIELD) - fields)))
        return mark;
    (void)state_file_number(&text, "directory", &mark.directory.no);
    (void)state_file_number(&text, "timeline", &timeline);
    (void)state_file_number(&text, "wal", &mark.end.lsn.at);
    (void)state_file_number(&text, "wrote", &wrote);
    (void)state_file_number(&text, "unserved", &mark.unserved.no);
    (void)state_file_number(&text, "confirmed_timeline", &confirmed_timeline);
    (void)state_file_number(&text, "confirmed_wal", &mark.confirmed.lsn.at);
    (void)state_file_number(&text, "record_timeline", &record_timeline);
    (void)state_file_number(&text, "record_end", &mark.record.end.at);
    (void)state_file_number(&text, "record_crc", &record_crc);
    (void)state_file_number(&text, "forked", &forked);
    (void)state_file_number(&text, "strayed", &strayed);
    mark.record.timeline.no = (uint32_t)record_timeline;
    mark.record.checksum = (uint32_t)record_crc;
    mark.forked = forked != 0;
    mark.strayed = strayed != 0;
    mark.confirmed.timeline.no = (uint32_t)confirmed_timeline;
    mark.end.timeline.no = (uint32_t)timeline;
    mark.wrote = wrote != 0;
    mark.continuity = high_water_file_read_continuity(&text);
    return mark;
}

int high_water_file_write(const char *state_directory, const struct high_water *mark, struct err *err)
{
    const struct path path = high_water_file_path(state_directory);
    const struct path fields =
        text_of("directory %016" PRIx64 "\ntimeline %08" PRIx32 "\nwal %016" PRIx64 "\nwrote %d\nunserved %016" PRIx64
                "\nconfirmed_timeline %08" PRIx32 "\nconfirmed_wal %016" PRIx64 "\nrecord_timeline %08" PRIx32
                "\nrecord_end %016" PRIx64 "\nrecord_crc %08" PRIx32 "\nforked %d\nstrayed %d\nserver %016" PRIx64
                "\nunproved %016" PRIx64 "\nblind %08" PRIx32 "\nslotless %d\n",
                mark->directory.no, mark->end.timeline.no, mark->end.lsn.at, mark->wrote, mark->unserved.no,
                mark->confirmed.timeline.no, mark->confirmed.lsn.at, mark->record.timeline.no, mark->record.end.at,
                mark->record.checksum, mark->forked, mark->strayed, (uint64_t)mark->continuity.server_us,
                mark->continuity.unproved.at, mark->continuity.blind.no, mark->continuity.needs_proof);
    const struct path text = text_of("%s" CHECKSUM_FIELD " %08" PRIx32 "\n" STATE_FILE_VERSION_LINE, fields.text,
                                     crc_of((const uint8_t *)fields.text, strlen(fields.text)));
    const size_t length = strlen(text.text);

    if (file_size(path.text) == (int64_t)length && file_write_at(path.text, 0, text.text, length, NULL) == 0)
        return 0;
    return file_replace(path.text, text.text, length, 0600, err);
}

static void high_water_file_run(void *unused)
{
    (void)unused;
    (void)pthread_mutex_lock(&saver.lock);
    for (;;) {
        while (!saver.pending)
            (void)pthread_cond_wait(&saver.wake, &saver.lock);
        const struct path state_directory = saver.state_directory;
        const struct high_water mark = saver.mark;
        struct err result = { 0 };
        saver.pending = false;
        (void)pthread_mutex_unlock(&saver.lock);
        int failed = high_water_file_write(state_directory.text, &mark, &result);
        (void)usleep(REST_US);
        (void)pthread_mutex_lock(&saver.lock);
        saver.result = result;
        saver.pending = saver.pending || failed;
    }
}

void high_water_file_save(const char *state_directory, const struct high_water *mark, struct err *err)
{
    (void)pthread_mutex_lock(&saver.lock);
    saver.state_directory = path_of("%s", state_directory);
    saver.mark = *mark;
    saver.pending = true;
    saver.started = saver.started || priority_start_thread(high_water_file_run, NULL);
    if (!saver.started)
        (void)err_set(&saver.result, ERR_SYSTEM, "could not start a thread");
    *err = saver.result;
    (void)pthread_cond_signal(&saver.wake);
    (void)pthread_mutex_unlock(&saver.lock);
}
