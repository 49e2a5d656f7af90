/* event_log.c - writes events into the log. See event_log.h. */
#include "daemon/common/event_log.h"

#include <stdarg.h>

#include "daemon/common/sentence.h"
#include "member/manager.h"

static struct {
    const char *self;
    const struct manager *manager;
} names;

void event_log_names(const char *self, const struct manager *manager)
{
    names.self = self;
    names.manager = manager;
}

void event_log(enum event event, const char *format, ...)
{
    char text[2048];
    char sentence[SENTENCE_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    enum log_level level = event_level(event);
    if (sentence_make(event, text, names.manager ? manager_known_cluster(names.manager) : NULL,
                      names.self ? names.self : "this node", sentence))
        log_line(level, event_name(event), "%s msg=%s", text, log_quoted(sentence).text);
    else
        log_line(level, event_name(event), "%s", text);
}
