/* library_output.c - see library_output.h. */
#include "daemon/library_output.h"

#include <unistd.h>

#include "base/text.h"
#include "core/words/event.h"

#define LINE_BYTES_MAX 1024

static pid_t daemon_pid;

/* The message of a failed assert() belongs to the backtrace, so no log_level may hide it. */
static void library_output_log(const char *bytes, size_t length)
{
    char line[LINE_BYTES_MAX];

    (void)text_print(line, sizeof line, "%.*s", (int)length, bytes);
    log_line(strstr(line, ": Assertion `") ? LOG_ERROR : event_level(EVENT_LIBRARY_MESSAGE),
             event_name(EVENT_LIBRARY_MESSAGE), "text=%s", log_quoted(line).text);
}

static ssize_t library_output_write(void *unused, const char *bytes, size_t size)
{
    (void)unused;
    if (getpid() != daemon_pid) /* a child may have closed the log's descriptors */
        return write(STDERR_FILENO, bytes, size);
    for (size_t at = 0; at < size;) {
        const char *end = memchr(bytes + at, '\n', size - at);
        size_t length = end ? (size_t)(end - bytes) - at : size - at;
        if (length > 0)
            library_output_log(bytes + at, length);
        at += length + 1;
    }
    return (ssize_t)size;
}

void library_output_begin(void)
{
    static char buffer[LINE_BYTES_MAX];
    FILE *stream = fopencookie(NULL, "w", (cookie_io_functions_t){ .write = library_output_write });

    daemon_pid = getpid();
    if (stream && setvbuf(stream, buffer, _IOLBF, sizeof buffer) == 0)
        stderr = stream;
}
