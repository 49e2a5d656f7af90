/* parts.h - the parts of a bug report that come from this host's files and programs, and so need no daemon. */
#ifndef RAFTMGR_CLI_REPORT_PARTS_H
#define RAFTMGR_CLI_REPORT_PARTS_H

#include "base/err.h"
#include "cli/report/redact.h"
#include "core/settings/settings.h"

#define PART_BYTES_MAX (64u << 20)

/* What the parts read. It does not change while they run. */
struct report_source {
    struct settings settings;
    char config_path[PATH_SIZE];
    struct redactor redactor;
    bool daemon_answers;
};

struct report_part {
    const char *file; /* its name in the archive; NULL ends the list */
    bool needs_postgresql;
    /* Appends redacted text. It may block. After an error, the text so far counts. No text and no error: this host
     * has no such thing. */
    int (*collect)(const struct report_source *source, struct buf *ret, struct err *err);
};

extern const struct report_part report_parts[];

#endif
