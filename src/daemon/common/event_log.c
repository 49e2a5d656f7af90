/* event_log.c - writes events into the log. See event_log.h. */
#include "daemon/common/event_log.h"

#include <stdarg.h>

void event_log(enum event event, const char *format, ...)
{
    char text[2048];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    log_line(event_level(event), event_name(event), "%s", text);
}
