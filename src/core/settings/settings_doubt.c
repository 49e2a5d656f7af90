/*
 * settings_doubt.c - finds values that settings_put() takes, and that hardly mean what their writer thinks: a host
 * "off", a timeout without its unit, a location that differs from another one by what nobody sees.
 */
#include "core/settings/settings.h"

#include "base/text.h"
#include "base/utf8.h"

#define DIGITS "0123456789"
#define OF_ADDRESSES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "._-:*[]% \t,"

static bool doubt_is_number(const char *text, size_t length)
{
    return length > 0 && strspn(text, DIGITS) == length;
}

static int doubt_of_address(const struct setting *row, const char *address, struct err *err)
{
    static const char *const switches[] = { "on", "off", "yes", "no", "true", "false", "none" };

    if (doubt_is_number(address, strlen(address)))
        return err_set(err, ERR_CONFIG, "%s must be host:port, and '%s' is a port alone: write HOST:%s", row->name,
                       address, address);
    for (size_t i = 0; i < ARRAY_LEN(switches); i++)
        if (text_is_same(address, switches[i]))
            return err_set(err, ERR_CONFIG, "%s must be host:port, not '%s'%s", row->name, address,
                           row->min == 0 ? ": leave the line out if you want none" : "");
    return 0;
}

static int doubt_of_addresses(const struct setting *row, const char *value, struct err *err)
{
    char text[ADDRESS_SIZE];
    const char *odd = value + strspn(value, OF_ADDRESSES);
    int failed = 0;

    if (*odd)
        return err_set(err, ERR_CONFIG, "%s has a %s, which no host:port has%s", row->name,
                       utf8_name(utf8_next(&odd, odd + strlen(odd)), text),
                       row->type == TYPE_ADDRESSES ? ": separate the addresses by commas" : "");
    while (!failed && settings_next_address(&value, text, sizeof text))
        failed = doubt_of_address(row, text, err);
    return failed;
}

/* Names and conninfo go to the other nodes, and into the table repmgr.nodes. */
static int doubt_of_shared_text(const struct setting *row, const char *value, struct err *err)
{
    char name[UTF8_NAME_SIZE];
    const char *end = value + strlen(value);

    while (value < end) {
        uint32_t code = utf8_next(&value, end);
        if (code == UTF8_INVALID)
            return err_set(err, ERR_CONFIG, "%s is not UTF-8: save the file in that encoding", row->name);
        bool separates = code == '\t' && row->type != TYPE_NAME;
        if ((utf8_is_control(code) && !separates) || utf8_is_hidden_blank(code))
            return err_set(err, ERR_CONFIG, "%s has a %s: remove it", row->name, utf8_name(code, name));
    }
    return 0;
}

int settings_doubt(const struct setting *row, const char *value, struct err *err)
{
    size_t length = strlen(value);
    bool padded = length > 0 && (value[0] == ' ' || value[length - 1] == ' ');

    if (padded && (row->type == TYPE_NAME || row->type == TYPE_PATH))
        return err_set(err, ERR_CONFIG, "%s '%s' begins or ends with a blank: remove it", row->name, value);
    if (row->type == TYPE_NAME || !strcmp(row->name, "conninfo"))
        return doubt_of_shared_text(row, value, err);
    if (row->type >= TYPE_ADDRESS && row->type <= TYPE_ADDRESSES)
        return doubt_of_addresses(row, value, err);
    /* recovery_min_apply_delay is PostgreSQL's parameter, where a number without a unit counts milliseconds. */
    bool needs_unit = row->type == TYPE_DURATION && strcmp(row->name, "recovery_min_apply_delay") != 0;
    if (needs_unit && doubt_is_number(value, length) && strspn(value, "0") < length)
        return err_set(err, ERR_CONFIG, "%s needs a unit (ms, s, min, h, d): write %ss for seconds", row->name, value);
    return 0;
}
