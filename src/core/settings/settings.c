/*
 * settings.c - converts settings from text to values and back. Uses the rows of settings.def.
 *
 * settings_file.c takes the lines of a file. The checks of settings against each other, and the cluster's settings by
 * name, are in settings_check.c.
 */
#include "core/settings/settings.h"

#include "base/ip.h"
#include "base/text.h"
#include "base/words.h"
#include "core/settings/shell_quotes.h"

enum { IS_RESTART = false, IS_RELOAD = true };

static const struct setting rows[] = {
#define SETTING(field, kind, initial, low, high, when, what)                                                           \
    { .name = #field,                                                                                                  \
      .fallback = (initial),                                                                                           \
      .text = (what),                                                                                                  \
      .min = (low),                                                                                                    \
      .max = (high),                                                                                                   \
      .offset = offsetof(struct settings, field),                                                                      \
      .size = sizeof((struct settings *)0)->field,                                                                     \
      .type = TYPE_##kind,                                                                                             \
      .scope = SCOPE_NODE,                                                                                             \
      .reload = IS_##when },
#define CHOICE(field, initial, list, when, what)                                                                       \
    { .name = #field,                                                                                                  \
      .fallback = (initial),                                                                                           \
      .words = (list),                                                                                                 \
      .text = (what),                                                                                                  \
      .offset = offsetof(struct settings, field),                                                                      \
      .size = sizeof((struct settings *)0)->field,                                                                     \
      .type = TYPE_CHOICE,                                                                                             \
      .scope = SCOPE_NODE,                                                                                             \
      .reload = IS_##when },
#define POLICY(label, member, kind, initial, low, high, what)                                                          \
    { .name = #label,                                                                                                  \
      .fallback = (initial),                                                                                           \
      .text = (what),                                                                                                  \
      .min = (low),                                                                                                    \
      .max = (high),                                                                                                   \
      .offset = offsetof(struct settings, policy.member),                                                              \
      .type = TYPE_##kind,                                                                                             \
      .scope = SCOPE_CLUSTER },
#define POLICY_CHOICE(member, initial, list, what)                                                                     \
    { .name = #member,                                                                                                 \
      .fallback = (initial),                                                                                           \
      .words = (list),                                                                                                 \
      .text = (what),                                                                                                  \
      .offset = offsetof(struct settings, policy.member),                                                              \
      .type = TYPE_CHOICE,                                                                                             \
      .scope = SCOPE_CLUSTER },
#include "core/settings/settings.def"
};

_Static_assert(ARRAY_LEN(rows) <= SETTINGS_ROWS_MAX, "each row has a place in in_file");

/* FIRST_<tag>: index of the first row below that heading. */
enum {
#define SECTION(tag, heading) FIRST_##tag, BEFORE_##tag = FIRST_##tag - 1,
#define SETTING(field, kind, initial, low, high, when, what) ROW_##field,
#define CHOICE(field, initial, list, when, what) ROW_##field,
#define POLICY(label, member, kind, initial, low, high, what) ROW_##label,
#define POLICY_CHOICE(member, initial, list, what) ROW_##member,
#include "core/settings/settings.def"
};

static const struct {
    size_t first;
    const char *heading;
} sections[] = {
#define SECTION(tag, heading) { FIRST_##tag, heading },
#include "core/settings/settings.def"
};

/* Units by their factor, largest first. */
struct unit {
    const char *name;
    uint64_t factor;
};

static const struct unit time_units[] = {
    { "d", 86400000 }, { "h", 3600000 }, { "min", 60000 }, { "s", 1000 }, { "ms", 1 }
};

static const struct unit size_units[] = {
    { "TB", 1ull << 40 }, { "GB", 1ull << 30 }, { "MB", 1ull << 20 }, { "kB", 1ull << 10 }, { "B", 1 }
};

#define UNITS_OF(table) (table), ARRAY_LEN(table)

static bool settings_same_word(const char *left, const char *right, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        char l = left[i] >= 'A' && left[i] <= 'Z' ? (char)(left[i] + 32) : left[i];
        char r = right[i] >= 'A' && right[i] <= 'Z' ? (char)(right[i] + 32) : right[i];
        if (l != r || !l)
            return l == r;
    }
    return true;
}

/* Reads digits and moves *at behind them; false: there are none, or too many. */
static bool settings_read_digits(const char **at, uint64_t *ret_value)
{
    uint64_t value = 0;
    const char *c = *at;

    for (; *c >= '0' && *c <= '9'; c++) {
        if (value > (UINT64_MAX - 9) / 10)
            return false;
        value = value * 10 + (uint64_t)(*c - '0');
    }
    if (c == *at)
        return false;
    *at = c;
    *ret_value = value;
    return true;
}

/* Reads a whole number with one of the units. `bare`: the factor of a number without a unit; 0: only "0" needs none. */
static bool number_with_unit(const char *text, const struct unit *units, size_t count, uint64_t bare, uint64_t *ret)
{
    uint64_t value;

    if (!settings_read_digits(&text, &value))
        return false;
    text += strspn(text, " ");
    if (!*text) {
        *ret = value * bare;
        return (bare || !value) && (!bare || value <= UINT64_MAX / bare);
    }
    for (size_t i = 0; i < count; i++) {
        if (strlen(text) == strlen(units[i].name) && settings_same_word(text, units[i].name, strlen(text))) {
            *ret = value * units[i].factor;
            return value <= (uint64_t)INT64_MAX / units[i].factor;
        }
    }
    return false;
}

bool settings_read_size(const char *text, uint64_t *ret_bytes)
{
    return number_with_unit(text, UNITS_OF(size_units), 1, ret_bytes);
}

bool settings_read_duration(const char *text, uint64_t *ret_ms)
{
    return number_with_unit(text, UNITS_OF(time_units), 0, ret_ms);
}

static void number_text(uint64_t value, const struct unit *units, size_t count, char *text, size_t size)
{
    size_t i = 0;

    while (i + 1 < count && (value == 0 || value % units[i].factor))
        i++;
    (void)snprintf(text, size, "%" PRIu64 "%s", value / units[i].factor, value ? units[i].name : "");
}

void settings_bound_text(const struct setting *row, int64_t bound, char *ret_text, size_t size)
{
    if (row->type == TYPE_DURATION)
        number_text((uint64_t)bound, UNITS_OF(time_units), ret_text, size);
    else if (row->type == TYPE_SIZE)
        number_text((uint64_t)bound, UNITS_OF(size_units), ret_text, size);
    else if (row->type == TYPE_INT || row->type == TYPE_COUNT)
        (void)snprintf(ret_text, size, "%" PRId64, bound);
    else
        ret_text[0] = '\0';
}

/* Finds the text among the words of a choice, "a|b=synonym". Returns the index of the word, or -1. */
static int choice_of(const char *words, const char *text)
{
    int place = 0;

    for (const char *at = words; *at;) {
        size_t length = strcspn(at, "|=");
        if (length == strlen(text) && settings_same_word(at, text, length))
            return place;
        at += length;
        if (*at == '|')
            place++;
        at += *at != '\0';
    }
    return -1;
}

/* The word with this index, without its synonyms. */
static void choice_text(const char *words, uint32_t place, char *text, size_t size)
{
    while (place > 0 && (words = strchr(words, '|'))) {
        words++;
        place--;
    }
    assert(words);
    (void)snprintf(text, size, "%.*s", (int)strcspn(words, "|="), words);
}

static uint32_t choice_count(const char *words)
{
    uint32_t count = 1;

    for (; (words = strchr(words, '|')); words++)
        count++;
    return count;
}

/* All words of a choice, for an error: "automatic, manual". */
static void choice_list(const char *words, char *text, size_t size)
{
    char word[32];
    uint32_t count = choice_count(words);

    text[0] = '\0';
    for (uint32_t place = 0; place < count; place++) {
        choice_text(words, place, word, sizeof word);
        text_add(text, size, "", "%s%s", place ? ", " : "", word);
    }
}

bool settings_address(const char *text, uint16_t port_default, char *ret_address, size_t size)
{
    const char *host = text;
    size_t length = *text == '[' ? strcspn(text, "]") + 1 : strcspn(text, ":");
    uint64_t port = port_default;

    if (!length || length > strlen(text) || strcspn(text, " \t,'\"\\/") != strlen(text))
        return false;
    text += length;
    if (*text == ':') {
        text++;
        if (!settings_read_digits(&text, &port))
            return false;
    }
    if (*text || port < 1 || port > 65535 || (*host == '[' && length < 4))
        return false;
    int wrote = snprintf(ret_address, size, "%.*s:%" PRIu64, (int)length, host, port);
    return wrote > 0 && (size_t)wrote < size;
}

bool settings_next_address(const char **at, char *ret_address, size_t size)
{
    *at += strspn(*at, " \t,");
    size_t length = strcspn(*at, " \t,");

    if (!length || length >= size)
        return false;
    memcpy(ret_address, *at, length);
    ret_address[length] = '\0';
    *at += length;
    return true;
}

/* Copies a list of addresses, and adds the default port where there is none. */
static bool settings_complete_addresses(const char *text, char *ret_list, size_t size)
{
    char one[ADDRESS_SIZE];
    char full[ADDRESS_SIZE];
    size_t used = 0;

    ret_list[0] = '\0';
    while (settings_next_address(&text, one, sizeof one)) {
        if (!settings_address(one, PEER_PORT_DEFAULT, full, sizeof full))
            return false;
        int wrote = snprintf(ret_list + used, size - used, "%s%s", used ? " " : "", full);
        if ((size_t)wrote >= size - used)
            return false;
        used += (size_t)wrote;
    }
    return !*text;
}

bool text_is_line(const char *text)
{
    return text[strcspn(text, "\n\r\v\f\x1b")] == '\0';
}

/* "OLD=NEW", both of them absolute paths. A '=' in the old path is written as \=, as for pg_basebackup. */
static bool settings_mapping_is_valid(const char *mapping)
{
    const char *at = strchr(mapping, '=');

    while (at && at > mapping && at[-1] == '\\')
        at = strchr(at + 1, '=');
    return mapping[0] == '/' && at && at[1] == '/' && text_is_line(mapping);
}

static int settings_add_line(const struct setting *row, char *field, const char *value, struct err *err)
{
    size_t used = strlen(field);

    if (row->type == TYPE_MAPPINGS && !settings_mapping_is_valid(value))
        return err_set(err, ERR_CONFIG, "%s must be OLD=NEW with absolute paths, not '%s'", row->name, value);
    if (!text_is_line(value))
        return err_set(err, ERR_CONFIG, "%s must have no line breaks or escape characters", row->name);
    if (used + 1 + strlen(value) > (uint64_t)row->max)
        return err_set(err, ERR_CONFIG, "all %s together are longer than %" PRId64 " bytes", row->name, row->max);
    (void)snprintf(field + used, row->size - used, "%s%s", used ? "\n" : "", value);
    return 0;
}

static int put_text(const struct setting *row, char *field, const char *value, struct err *err)
{
    size_t length = strlen(value);
    int64_t most = row->max < CONNINFO_SIZE ? row->max : CONNINFO_SIZE - 1; /* of one line, where there are several */

    if (length > (uint64_t)most)
        return err_set(err, ERR_CONFIG, "%s is longer than %" PRId64 " bytes: it has %zu", row->name, most, length);
    if (length < (uint64_t)row->min)
        return err_set(err, ERR_CONFIG, "%s must not be empty", row->name);
    if (row->type == TYPE_PATH && length && value[0] != '/')
        return err_set(err, ERR_CONFIG, "%s must be an absolute path, not '%s'", row->name, value);
    uint16_t port = row->type == TYPE_HTTP_ADDRESS ? HTTP_PORT_DEFAULT : PEER_PORT_DEFAULT;
    bool address = row->type == TYPE_ADDRESS || row->type == TYPE_HTTP_ADDRESS;
    if (address && length && !settings_address(value, port, field, ADDRESS_SIZE))
        return err_set(err, ERR_CONFIG, "%s must be host:port, not '%s'", row->name, value);
    if (row->type == TYPE_ADDRESSES && !settings_complete_addresses(value, field, CONNINFO_SIZE))
        return err_set(err, ERR_CONFIG, "%s must be a list of host:port, not '%s'", row->name, value);
    if (row->type >= TYPE_LINES && length)
        return settings_add_line(row, field, value, err);
    if (!length || row->type < TYPE_ADDRESS)
        memcpy(field, value, length + 1);
    return 0;
}

static int put_choice(const struct setting *row, void *field, const char *value, struct err *err)
{
    char list[TEXT_SIZE];
    int place = choice_of(row->words, value);

    if (place < 0) {
        choice_list(row->words, list, sizeof list);
        return err_set(err, ERR_CONFIG, "%s must be one of %s, not '%s'", row->name, list, value);
    }
    /* The row lists the old values only so that a stored one can be shown. */
    if (row == &rows[ROW_compatibility] && place != COMPATIBILITY_0_6)
        return err_set(err, ERR_CONFIG,
                       "compatibility %s is no longer supported: adapt your scripts as \"Scripts for earlier "
                       "releases\" in the manual describes, and use 0.6",
                       value);
    *(uint32_t *)field = (uint32_t)place;
    return 0;
}

static uint64_t number_of(const struct settings *settings, const struct setting *row)
{
    const void *field = (const char *)settings + row->offset;

    if (row->type == TYPE_SIZE)
        return *(const uint64_t *)field;
    return row->type == TYPE_INT ? (uint64_t) * (const int32_t *)field : *(const uint32_t *)field;
}

static int settings_check_bounds(const struct setting *row, uint64_t number, struct err *err)
{
    char text[3][32];

    if (number >= (uint64_t)row->min && number <= (uint64_t)row->max)
        return 0;
    settings_bound_text(row, (int64_t)number, text[0], sizeof text[0]);
    settings_bound_text(row, row->min, text[1], sizeof text[1]);
    settings_bound_text(row, row->max, text[2], sizeof text[2]);
    return err_set(err, ERR_CONFIG, "%s must be between %s and %s, not %s", row->name, text[1], text[2], text[0]);
}

static int put_number(const struct setting *row, void *field, const char *value, struct err *err)
{
    uint64_t number = 0;
    const char *unit = row->type == TYPE_DURATION ? " and a unit (ms, s, min, h, d)"
                       : row->type == TYPE_SIZE   ? " and a unit (B, kB, MB, GB, TB)"
                                                  : "";
    /* A node's duration has the name and the type of a parameter of PostgreSQL, where milliseconds need no unit. */
    uint64_t bare_ms = row->scope == SCOPE_NODE;
    bool read = row->type == TYPE_DURATION ? number_with_unit(value, UNITS_OF(time_units), bare_ms, &number)
                : row->type == TYPE_SIZE   ? number_with_unit(value, UNITS_OF(size_units), 1, &number)
                                           : number_with_unit(value, NULL, 0, 1, &number);

    if (!read)
        return err_set(err, ERR_CONFIG, "%s must be a whole number%s, not '%s'", row->name, unit, value);
    int failed = settings_check_bounds(row, number, err);
    if (failed)
        return failed;
    if (row->type == TYPE_SIZE)
        *(uint64_t *)field = number;
    else if (row->type == TYPE_INT)
        *(int32_t *)field = (int32_t)number;
    else
        *(uint32_t *)field = (uint32_t)number;
    return 0;
}

int settings_put(struct settings *settings, const struct setting *row, const char *value, struct err *err)
{
    void *field = (char *)settings + row->offset;

    if (row->type >= TYPE_NAME)
        return put_text(row, field, value, err);
    if (row->type == TYPE_CHOICE)
        return put_choice(row, field, value, err);
    return put_number(row, field, value, err);
}

void settings_get(const struct settings *settings, const struct setting *row, char *ret_text, size_t size)
{
    if (row->type >= TYPE_NAME)
        (void)text_copy(ret_text, size, (const char *)settings + row->offset);
    if (row->type >= TYPE_LINES)
        for (char *end = ret_text; (end = strchr(end, '\n')); end++)
            *end = ' ';
    if (row->type >= TYPE_NAME)
        return;
    if (row->type == TYPE_CHOICE)
        choice_text(row->words, (uint32_t)number_of(settings, row), ret_text, size);
    else
        settings_bound_text(row, (int64_t)number_of(settings, row), ret_text, size);
}

const char *settings_lines(const struct settings *settings, const struct setting *row)
{
    return row->type >= TYPE_LINES ? (const char *)settings + row->offset : NULL;
}

int settings_within(const struct settings *settings, const struct setting *row, struct err *err)
{
    uint64_t number;

    assert(row->type < TYPE_NAME);
    number = number_of(settings, row);
    if (row->type != TYPE_CHOICE)
        return settings_check_bounds(row, number, err);
    if (number < choice_count(row->words))
        return 0;
    return err_set(err, ERR_CONFIG, "%s has a value that this version does not know", row->name);
}

void settings_init(struct settings *settings)
{
    memset(settings, 0, sizeof *settings);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        int failed = rows[i].fallback[0] ? settings_put(settings, &rows[i], rows[i].fallback, NULL) : 0;
        assert(!failed && "a default of settings.def is not within its bounds");
    }
}

const struct setting *settings_row(size_t index)
{
    return index < ARRAY_LEN(rows) ? &rows[index] : NULL;
}

const struct setting *settings_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (!strcmp(rows[i].name, name))
            return &rows[i];
    return NULL;
}

const char *settings_heading(size_t index)
{
    for (size_t i = 0; i < ARRAY_LEN(sections); i++)
        if (sections[i].first == index)
            return sections[i].heading;
    return NULL;
}
