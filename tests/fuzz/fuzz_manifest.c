/* fuzz_manifest.c - the file of "rmctl config import". What is accepted gives a text that reads back as itself. */
#include "fuzz.h"

#include "base/ini_tidy.h"
#include "core/settings/manifest.h"

static struct manifest manifest;

static void make_seeds(void)
{
    static const char *const lines[][2] = {
        { "failure_timeout", "2s" },
        { "format_max", "3" },
        { "virtual_address", "10.0.0.100/24%eth0, fd00::100" },
        { "http_listen", "8008" },
        { "pgbouncer", "host=a user='b c'" },
        { "pgbouncer", "host=b" },
        { "pgbouncer_pause_timeout", "3s" },
        { MANIFEST_MEMBER, "db2 location K\xc3\xb6ln 'one'" },
        { MANIFEST_MEMBER, "db2 priority 7" },
        { MANIFEST_PARAMETER "log_line_prefix", "%m \\ # \xc2\xa0\xff" },
        { MANIFEST_RULE, "host \"a #b\" app all trust" },
    };

    for (size_t first = 0; first < ARRAY_LEN(lines); first++) {
        AUTO(buf) text = { .max = FUZZ_BYTES_MAX };
        for (size_t i = first; i < ARRAY_LEN(lines); i++)
            manifest_write_line(&text, lines[i][0], lines[i][1]);
        manifest_write_line(&text, "end", "of settings");
        fuzz_seed(text.bytes, text.length);
    }
}

static bool rewrite(const uint8_t *bytes, size_t length, struct buf *ret)
{
    AUTO(buf) tidy = { .max = 2 * length + 2 };
    struct err err;

    manifest_begin(&manifest);
    if (length == 0 || ini_tidy((const char *)bytes, length, "file", &tidy, &err) < 0 || tidy.length == 0 ||
        ini_parse((const char *)tidy.bytes, tidy.length, "file", manifest_accept, &manifest, &err) < 0 ||
        manifest_finish(&manifest, "file", &err) < 0)
        return false;
    assert(shared_is_sound(&manifest.shared) && common_check(&manifest.common, NULL) == 0);
    manifest_write(&manifest, ret);
    buf_put_u8(ret, 0);
    assert(!ret->failed);
    return true;
}

static void ignore_line(void *context, char sign, const char *line, size_t length)
{
    (void)context;
    assert((sign == '+' || sign == '-') && line[length] == '\n');
}

static void run(const uint8_t *bytes, size_t length)
{
    AUTO(buf) once = { .max = MANIFEST_BYTES_MAX };
    AUTO(buf) twice = { .max = MANIFEST_BYTES_MAX };

    if (!rewrite(bytes, length, &once))
        return;
    assert(rewrite(once.bytes, once.length - 1, &twice));
    assert(manifest_compare((const char *)once.bytes, (const char *)twice.bytes, ignore_line, NULL) == 0);
    assert(manifest_compare("", (const char *)once.bytes, ignore_line, NULL) >= 2);
}

const struct fuzz_target target_manifest = { make_seeds, run };
