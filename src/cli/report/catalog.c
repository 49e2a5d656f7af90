/* catalog.c - see catalog.h. */
#include "cli/report/catalog.h"

#include <glob.h>
#include <stdlib.h>

#include "base/file.h"

#define MO_MAGIC 0x950412deu /* little endian */
#define MO_BYTES_MAX (8u << 20)
#define ARGUMENTS_MAX 32

/* The text that stands for a conversion. Index 0 is for %m, which takes no argument. */
struct catalog_argument {
    const char *text;
    size_t length;
};

/* The string that row `index` of a table describes; NULL: it is not within the file. */
static const char *catalog_read_string(const uint8_t *bytes, size_t length, uint32_t table, uint32_t index)
{
    size_t row = table + (size_t)index * 8;

    if (row > length)
        return NULL;
    struct cursor cursor = cursor_of(bytes + row, length - row);
    size_t size = cursor_u32(&cursor);
    size_t at = cursor_u32(&cursor);
    return !cursor.failed && at < length && size < length - at && bytes[at + size] == 0 ? (const char *)bytes + at
                                                                                        : NULL;
}

void catalog_add(struct catalog *catalog, const uint8_t *bytes, size_t length, bool (*wanted)(const char *english))
{
    struct cursor head = cursor_of(bytes, length);
    uint32_t magic = cursor_u32(&head);

    (void)cursor_u32(&head); /* the revision */
    uint32_t count = cursor_u32(&head);
    uint32_t originals = cursor_u32(&head);
    uint32_t translations = cursor_u32(&head);
    catalog->pairs.max = MO_BYTES_MAX;
    for (uint32_t i = 0; i < count && magic == MO_MAGIC && !head.failed; i++) {
        const char *english = catalog_read_string(bytes, length, originals, i);
        const char *foreign = catalog_read_string(bytes, length, translations, i);
        if (!english || !foreign)
            return;
        if (!foreign[0] || !wanted(english))
            continue;
        buf_put(&catalog->pairs, foreign, strlen(foreign) + 1);
        buf_put(&catalog->pairs, english, strlen(english) + 1);
    }
}

void catalog_load(struct catalog *catalog, const char *pattern, bool (*wanted)(const char *english))
{
    glob_t found = { 0 };

    (void)glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        AUTO(buf) file = { .max = MO_BYTES_MAX };
        if (file_read(found.gl_pathv[i], &file, NULL) == 0 && file.length > 0)
            catalog_add(catalog, file.bytes, file.length, wanted);
    }
    globfree(&found);
}

void catalog_release(struct catalog *catalog)
{
    buf_release(&catalog->pairs);
}

/* Reads the pair at *at, and moves on. False: there is none. */
static bool catalog_next(const struct catalog *catalog, size_t *at, const char **ret_foreign, const char **ret_english)
{
    if (*at >= catalog->pairs.length || catalog->pairs.failed)
        return false;
    *ret_foreign = (const char *)catalog->pairs.bytes + *at;
    *ret_english = strchr(*ret_foreign, '\0') + 1;
    *at += (size_t)(strchr(*ret_english, '\0') + 1 - *ret_foreign);
    return true;
}

/* Reads a conversion such as "%s" or "%2$08X". *next counts those without a position. Returns the argument's index. */
static size_t catalog_read_conversion(const char **format, size_t *next)
{
    char *end = NULL;
    size_t position = strtoul(*format + 1, &end, 10);
    bool positional = *end == '$';
    const char *letter = *format + 1 + strspn(*format + 1, "0123456789$.*-+lzh");

    *format = letter + (*letter != '\0');
    if (*letter == 'm' || *letter == '%')
        return *letter == 'm' ? 0 : ARGUMENTS_MAX - 1;
    position = positional ? position : ++*next;
    return position < ARGUMENTS_MAX ? position : ARGUMENTS_MAX - 1;
}

static bool catalog_match(const char *format, const char *message, struct catalog_argument ret[ARGUMENTS_MAX])
{
    size_t literal = strcspn(format, "%");
    size_t next = 0;

    if (strncmp(format, message, literal) != 0)
        return false;
    memset(ret, 0, ARGUMENTS_MAX * sizeof *ret);
    for (format += literal, message += literal; *format; format += literal) {
        size_t index = catalog_read_conversion(&format, &next);
        literal = strcspn(format, "%");
        const char *end = *format ? memmem(message, strlen(message), format, literal) : strchr(message, '\0');
        if (!end)
            return false;
        ret[index] = (struct catalog_argument){ message, (size_t)(end - message) };
        message = end + literal;
    }
    return !*message;
}

/* An argument may be a message of its own, such as the name of a process. */
static void catalog_put_argument(const struct catalog *catalog, const struct catalog_argument *argument,
                                 struct buf *ret)
{
    const char *foreign = NULL;
    const char *english = NULL;

    for (size_t at = 0; catalog_next(catalog, &at, &foreign, &english);) {
        if (strncmp(foreign, argument->text, argument->length) == 0 && foreign[argument->length] == '\0') {
            buf_add(ret, english);
            return;
        }
    }
    buf_put(ret, argument->text, argument->length);
}

static void catalog_fill(const struct catalog *catalog, const char *format,
                         const struct catalog_argument arguments[ARGUMENTS_MAX], struct buf *ret)
{
    for (size_t next = 0; *format;) {
        if (*format != '%') {
            buf_put(ret, format++, 1);
            continue;
        }
        const struct catalog_argument *argument = &arguments[catalog_read_conversion(&format, &next)];
        if (argument->length > 0)
            catalog_put_argument(catalog, argument, ret);
    }
    buf_put_u8(ret, 0);
}

bool catalog_find_english(const struct catalog *catalog, const char *message, struct buf *ret)
{
    struct catalog_argument arguments[ARGUMENTS_MAX];
    const char *foreign = NULL;
    const char *english = NULL;

    for (size_t at = 0; catalog_next(catalog, &at, &foreign, &english);) {
        if ((*foreign == *message || *foreign == '%') && catalog_match(foreign, message, arguments)) {
            catalog_fill(catalog, english, arguments, ret);
            return !ret->failed;
        }
    }
    return false;
}
