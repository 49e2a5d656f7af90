/* common_settings.c - see common_settings.h. */
#include "core/settings/common_settings.h"

#include "base/ip.h"
#include "base/text.h"
#include "core/settings/settings.h"

#define ROW(field) { #field, offsetof(struct common_settings, field), sizeof((struct common_settings *)0)->field }

static const struct {
    const char *name;
    size_t offset, size;
} common_rows[COMMON_COUNT] = {
    ROW(virtual_address), ROW(http_listen), ROW(pgbouncer), ROW(pgbouncer_config), ROW(pgbouncer_pause_timeout),
};

const char *common_name(enum common_setting which)
{
    return common_rows[which].name;
}

enum common_setting common_find(const char *name)
{
    enum common_setting which = COMMON_ADDRESS;

    while (which < COMMON_COUNT && strcmp(common_rows[which].name, name) != 0)
        which++;
    return which;
}

const char *common_get(const struct common_settings *common, enum common_setting which)
{
    return (const char *)common + common_rows[which].offset;
}

char *common_field(struct common_settings *common, enum common_setting which, size_t *ret_size)
{
    *ret_size = common_rows[which].size;
    return (char *)common + common_rows[which].offset;
}

/* "8008" and ":8008" mean all addresses of each host. */
static int common_read_port(const char *value, char *ret_text, size_t size, struct err *err)
{
    static const char *const everywhere[] = { "*:", "0.0.0.0:", "[::]:" };
    const char *host = value[0] == ':' ? "*" : value[strspn(value, "0123456789")] ? "" : "*:";
    char address[ADDRESS_SIZE];

    (void)text_print(address, sizeof address, "%s%s", host, value);
    for (size_t i = 0; i < ARRAY_LEN(everywhere); i++)
        if (settings_address(address, HTTP_PORT_DEFAULT, ret_text, size) &&
            strncmp(ret_text, everywhere[i], strlen(everywhere[i])) == 0)
            return 0;
    return err_set(err, ERR_CONFIG,
                   "http_listen of all nodes must be a port from 1 to 65535, such as 8008, not '%s'. The address of "
                   "one host belongs into its raftmgr.conf",
                   value);
}

static int common_put_lines(struct settings *settings, const struct setting *row, const char *value, struct err *err)
{
    char line[SETTING_TEXT_SIZE];
    int failed = 0;

    for (const char *at = value; *at && !failed; at += *at == '\n') {
        size_t length = strcspn(at, settings_lines(settings, row) ? "\n" : "");
        (void)snprintf(line, sizeof line, "%.*s", (int)length, at);
        at += length;
        if (!text_is_line(line))
            return err_set(err, ERR_CONFIG, "%s must have no line breaks or escape characters", row->name);
        failed = length > 0 ? settings_put(settings, row, line, err) : 0;
        failed = failed ? failed : settings_doubt(row, line, err);
    }
    return failed;
}

int common_set(struct common_settings *common, enum common_setting which, const char *value, struct err *err)
{
    const struct setting *row = settings_find(common_name(which));
    struct settings settings = { 0 };
    struct ip_list addresses = { .count = 1 };
    char text[SETTING_TEXT_SIZE] = "";
    size_t size;
    char *field = common_field(common, which, &size);

    if (value[0] && which == COMMON_HTTP && common_read_port(value, text, size, err) < 0)
        return -(int)ERR_CONFIG;
    if (value[0] && which != COMMON_HTTP) {
        if (common_put_lines(&settings, row, value, err) < 0)
            return -(int)ERR_CONFIG;
        settings_get(&settings, row, text, sizeof text);
    }
    if (which == COMMON_ADDRESS && ip_list_read(text, &addresses, err) < 0)
        return err_wrap(err, "virtual_address");
    if (settings_has_password(settings.pgbouncer))
        return err_set(err, ERR_CONFIG, "pgbouncer contains a password, which every node would show: use passfile");
    memset(field, 0, size); /* equal states have equal bytes */
    if (addresses.count > 0 && strcmp(text, row->fallback) != 0)
        (void)text_copy(field, size, which == COMMON_POOLERS ? settings.pgbouncer : text);
    return 0;
}

int common_add(struct common_settings *common, enum common_setting which, const char *value, struct err *err)
{
    char lines[2 * SETTING_TEXT_SIZE];

    (void)text_print(lines, sizeof lines, "%s\n%s", common->pgbouncer, value);
    return common_set(common, which, which == COMMON_POOLERS ? lines : value, err);
}

int common_check(const struct common_settings *common, struct err *err)
{
    struct common_settings again;
    int failed = 0;

    for (enum common_setting which = 0; which < COMMON_COUNT && !failed; which++)
        failed = common_set(&again, which, common_get(common, which), err);
    return failed;
}

void common_apply(const struct common_settings *common, struct settings *settings)
{
    for (enum common_setting which = 0; which < COMMON_COUNT; which++) {
        const struct setting *row = settings_find(common_name(which));
        const char *value = common_get(common, which);
        if (settings_in_file(settings, row) || (settings->node_kind == NODE_WITNESS && which != COMMON_HTTP))
            continue;
        if (row->type >= TYPE_NAME)
            (void)text_copy((char *)settings + row->offset, row->size, value);
        else
            (void)settings_put(settings, row, value[0] ? value : row->fallback, NULL);
    }
}

struct common_report common_of_file(const struct settings *settings)
{
    struct common_report report = { 0 };

    for (enum common_setting which = 0; which < COMMON_COUNT; which++) {
        const struct setting *row = settings_find(common_name(which));
        bool named = settings_in_file(settings, row);
        report.named |= (uint32_t)named << which;
        report.with_value |= (uint32_t)(named && (row->type < TYPE_NAME || ((const char *)settings)[row->offset]))
                             << which;
    }
    return report;
}
