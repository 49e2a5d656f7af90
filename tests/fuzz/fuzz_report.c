/* fuzz_report.c - the logs and message catalogs that rmctl report reads. */
#include "fuzz.h"

#include <stdlib.h>

#include "cli/report/daemon_log.h"
#include "cli/report/server_log.h"

#define SECRET "zq7xv" /* no word of raftmgr, and no number */
#define TIME "2026-01-31 12:34:56.789"

static void make_seeds(void)
{
    static const char *const lines[] = {
        TIME "+00 warn pg.failed node=1 error=\"could not open \\\"" SECRET "\\\": password=" SECRET "\"",
        TIME " UTC [7] LOG:  redo done at 0/1 '" SECRET "'",
        TIME " UTC,,,7,,6.1,1,,,,0,FATAL,53300,\"standby \"\"" SECRET "\"\"\",\"End of WAL reached\"",
        "{\"pid\":7,\"error_severity\":\"LOG\",\"message\":\"redo done at " SECRET "\"}",
    };
    static const char catalog[] =
        "\xde\x12\x04\x95\0\0\0\0\1\0\0\0\x14\0\0\0\x1c\0\0\0\4\0\0\0\x24\0\0\0\6\0\0\0\x29\0\0\0a %s\0b %1$s";

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        fuzz_seed(lines[i], strlen(lines[i]));
    fuzz_seed(catalog, sizeof catalog);
}

static bool wants_all(const char *english)
{
    return english[0] != '\0';
}

/* Only the name of a node, and the place of a failed assertion, may be an unknown word. */
static void run(const uint8_t *bytes, size_t length)
{
    static struct redactor redactor;
    char *line = fuzz_text(bytes, length);
    AUTO(buf) kept = { .max = 1U << 20 };
    AUTO(buf) english = { .max = 1U << 20 };
    AUTO(catalog) catalog = { 0 };

    if (!redactor.words)
        redactor_init(&redactor);
    (void)daemon_log_put(&redactor, line, &kept);
    (void)server_log_put(&(struct server_log){ .redactor = &redactor }, line, &kept);
    buf_put_u8(&kept, 0);
    const char *text = kept.failed ? "" : (const char *)kept.bytes;
    assert(!strstr(text, SECRET) || strstr(text, "node ") || strstr(text, "Assertion"));
    catalog_add(&catalog, bytes, length, wants_all);
    (void)catalog_find_english(&catalog, "b c", &english);
    free(line);
}

const struct fuzz_target target_report = { make_seeds, run };
