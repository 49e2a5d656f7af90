/* state_file.c - versions and fields of small files. See state_file.h. */
#include "base/state_file.h"

#include <stdlib.h>

#include "base/crc.h"
#include "base/file.h"

#define FILE_BYTES_MAX (1U << 20)
#define VERSION_NAME "# version"
#define CHECKSUM_NAME "# crc32c"
#define HEX_DIGITS "0123456789abcdef"
#define HEX_DIGITS_MAX 16

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line ? line + 1 : line;
}

/* The first word of the text that is `name`, where words begin after a `separator`. NULL: there is none. */
static const char *find_word(const char *text, char separator, const char *name, size_t length)
{
    while (text && *text) {
        if (strncmp(text, name, length) == 0 && strchr(" \n", text[length]))
            return text;
        text = strchr(text, separator);
        text = text ? text + 1 : NULL;
    }
    return NULL;
}

/* The length of the line's name; 0: it is no field. */
static size_t name_length(const char *line)
{
    size_t length = strspn(line, "abcdefghijklmnopqrstuvwxyz0123456789_");

    if (line[0] < 'a' || line[0] > 'z' || strspn(line, HEX_DIGITS) == length)
        return 0;
    return line[length] == ' ' || line[length] == '\n' ? length : 0;
}

static const char *state_file_find_checksum(const struct buf *text)
{
    return memmem(text->bytes, text->length, CHECKSUM_NAME, strlen(CHECKSUM_NAME));
}

static int state_file_verify(const char *path, const struct buf *text, struct err *err)
{
    const char *line = state_file_find_checksum(text);
    uint64_t checksum = 0;

    if (!line || (state_file_number(text, CHECKSUM_NAME, &checksum) &&
                  checksum == crc_of(text->bytes, (size_t)(line - (const char *)text->bytes))))
        return 0;
    return err_set(err, ERR_CORRUPT, "file '%s' is damaged: its checksum is wrong", path);
}

int state_file_read(const char *path, struct buf *ret_text, struct err *err)
{
    int failed = file_read_text(path, FILE_BYTES_MAX, ret_text, err);

    if (failed)
        return failed;
    const char *line = find_word((const char *)ret_text->bytes, '\n', VERSION_NAME, strlen(VERSION_NAME));
    unsigned long version = line ? strtoul(line + strlen(VERSION_NAME), NULL, 10) : STATE_FILE_VERSION;
    if (version <= STATE_FILE_VERSION)
        return state_file_verify(path, ret_text, err);
    return err_set(err, ERR_STALE,
                   "this program is older than file '%s' (version %lu; this program knows up to %d): install the newer "
                   "raftmgr again",
                   path, version, STATE_FILE_VERSION);
}

int state_file_check(const char *path, struct err *err)
{
    AUTO(buf) text = { 0 };
    struct err reason = { 0 };

    return state_file_read(path, &text, &reason) == -ERR_STALE ? err_set(err, ERR_STALE, "%s", reason.text) : 0;
}

/* Appends the complete fields of the old text that the caller does not know. */
static void keep_unknown(struct buf *text, const char *old, const char *lines, const char *dropped)
{
    for (const char *line = old; strchr(line, '\n'); line = next_line(line)) {
        size_t length = name_length(line);
        if (length > 0 && !find_word(lines, '\n', line, length) && !find_word(dropped, ' ', line, length))
            buf_put(text, line, (size_t)(next_line(line) - line));
    }
}

static int state_file_save(const char *path, const char *lines, const char *dropped, bool checked, struct err *err)
{
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = FILE_BYTES_MAX - 1 };
    struct err reason = { 0 };

    /* A file that cannot be read is replaced: that repairs it. */
    int unread = state_file_read(path, &old, &reason);
    if (unread == -ERR_STALE)
        return err_set(err, ERR_STALE, "%s", reason.text);
    buf_add(&text, lines);
    if (!unread)
        keep_unknown(&text, (const char *)old.bytes, lines, dropped);
    if (checked || (!unread && state_file_find_checksum(&old)))
        buf_print(&text, CHECKSUM_NAME " %08" PRIx32 "\n", crc_of(text.bytes, text.length));
    buf_add(&text, STATE_FILE_VERSION_LINE);
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' would be too large", path);
    return file_replace(path, text.bytes, text.length, 0600, err);
}

int state_file_write(const char *path, const char *lines, const char *dropped, struct err *err)
{
    return state_file_save(path, lines, dropped, false, err);
}

int state_file_write_checked(const char *path, const char *lines, struct err *err)
{
    return state_file_save(path, lines, NULL, true, err);
}

bool state_file_number(const struct buf *text, const char *name, uint64_t *ret_number)
{
    const char *line = find_word((const char *)text->bytes, '\n', name, strlen(name));

    if (!line || line[strlen(name)] != ' ')
        return false;
    const char *number = line + strlen(name) + 1;
    size_t digits = strspn(number, HEX_DIGITS);
    if (digits == 0 || digits > HEX_DIGITS_MAX || number[digits] != '\n')
        return false;
    *ret_number = strtoull(number, NULL, 16);
    return true;
}

bool state_file_text(const struct buf *text, const char *name, char *ret, size_t size)
{
    const char *line = find_word((const char *)text->bytes, '\n', name, strlen(name));

    if (!line || line[strlen(name)] != ' ')
        return false;
    const char *value = line + strlen(name) + 1;
    size_t length = strcspn(value, "\n");
    if (length >= size || value[length] != '\n')
        return false;
    memcpy(ret, value, length);
    ret[length] = '\0';
    return true;
}
