/* host_settings.c - a host's own settings in a copied postgresql.conf. See host_settings.h. */
#include "pg/files/host_settings.h"

#include <strings.h>

#include "pg/files/settings_text.h"

#define BEGIN                                                                                                          \
    "# Settings of this host, written by rmctl standby clone. The values above are of the host that was cloned.\n"
#define END "# End of the settings of this host.\n"

void host_settings_add(struct host_settings *settings, const char *name, const char *value)
{
    assert(settings->count < HOST_SETTINGS_MAX);
    settings->items[settings->count].name = name;
    (void)text_copy(settings->items[settings->count].value, sizeof settings->items[0].value, value);
    settings->count++;
}

bool host_settings_in_block(const char *text, const char *name)
{
    char line[NAME_SIZE];
    const char *block = strstr(text, BEGIN);
    const char *end = block ? strstr(block, END) : NULL;

    (void)snprintf(line, sizeof line, "\n%s = ", name);
    return end && memmem(block, (size_t)(end - block), line, strlen(line));
}

void host_settings_write(const struct host_settings *settings, const char *text, struct buf *ret)
{
    const char *old = strstr(text, BEGIN);
    const char *end = old ? strstr(old, END) : NULL;

    if (end) {
        buf_put(ret, text, (size_t)(old - text));
        text = end + strlen(END);
    }
    buf_add(ret, text);
    if (settings->count == 0)
        return;
    if (ret->length > 0 && ret->bytes[ret->length - 1] != '\n')
        buf_add(ret, "\n");
    buf_add(ret, BEGIN);
    for (unsigned i = 0; i < settings->count; i++) {
        settings_text_put_setting(ret, settings->items[i].name, settings->items[i].value);
    }
    buf_add(ret, END);
}

static bool host_settings_has(const void *ctx, const char *name)
{
    const struct host_settings *settings = ctx;

    for (unsigned i = 0; i < settings->count; i++) {
        if (strcasecmp(settings->items[i].name, name) == 0)
            return true;
    }
    return false;
}

unsigned host_settings_strip(const struct host_settings *settings, const char *text, struct buf *ret)
{
    return settings_text_remove(text, host_settings_has, settings, ret);
}
