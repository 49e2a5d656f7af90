/* hook_text.c - event_notification_command with its placeholders filled in. Pure. See hook.h. */
#include "daemon/hooks/hook.h"

#include "base/clock.h"
#include "base/text.h"
#include "core/settings/shell_quotes.h"

struct text {
    char *at;
    size_t left; /* including the terminator */
    bool full;
};

static void put_byte(struct text *text, char byte)
{
    if (text->left <= 1) {
        text->full = true;
        return;
    }
    *text->at++ = byte;
    *text->at = '\0';
    text->left--;
}

static void put_text(struct text *text, const char *from)
{
    for (; *from; from++)
        put_byte(text, *from);
}

/* The shell does not interpret the value of a quoted variable, so any text stays one word. */
static void put_reference(struct text *text, enum shell_quotes quotes, const char *variable)
{
    static const char *const before[] = { [SHELL_BARE] = "\"${", [SHELL_SINGLE] = "'\"${", [SHELL_DOUBLE] = "${" };
    static const char *const behind[] = { [SHELL_BARE] = "}\"", [SHELL_SINGLE] = "}\"'", [SHELL_DOUBLE] = "}" };

    put_text(text, before[quotes]);
    put_text(text, variable);
    put_text(text, behind[quotes]);
}

static void put_number(struct text *text, int64_t number)
{
    put_text(text, label_of("%" PRId64, number).text);
}

/* The second node of this event: the upstream node or the former primary; 0: none. */
static int32_t other_node(const struct cluster *cluster, const struct record *record)
{
    return record->kind == RECORD_STANDBY_REGISTER && !cluster_follows(cluster) ? cluster->primary.node_id
                                                                                : record->former_primary;
}

/* Writes the value of a placeholder. False: there is no placeholder with this character. */
static bool put_placeholder(struct text *text, char what, enum shell_quotes quotes, const struct cluster *cluster,
                            const struct record *record)
{
    int32_t other = other_node(cluster, record);

    switch (what) {
    case '%':
        put_byte(text, '%');
        break;
    case 'n':
        put_number(text, record->node_id);
        break;
    case 'e':
        put_text(text, record_name(record->kind));
        break;
    case 's':
        put_byte(text, record->successful ? '1' : '0');
        break;
    case 't':
        put_text(text, clock_wall_text(record->wall_us).text);
        break;
    case 'p':
        if (other != 0)
            put_number(text, other);
        break;
    case 'd':
        put_reference(text, quotes, HOOK_DETAILS);
        break;
    case 'c':
        put_reference(text, quotes, HOOK_CONNINFO);
        break;
    case 'a':
        put_reference(text, quotes, HOOK_NAME);
        break;
    default:
        return false;
    }
    return true;
}

bool hook_expand(const char *command, const struct cluster *cluster, const struct record *record, char *ret_text,
                 size_t size)
{
    struct text text = { .at = ret_text, .left = size };
    struct shell_reader reader = { 0 };

    ret_text[0] = '\0';
    for (const char *at = command; *at; at++) {
        enum shell_quotes quotes = shell_reader_quotes(&reader);
        bool filled = *at == '%' && at[1] && put_placeholder(&text, at[1], quotes, cluster, record);
        shell_reader_take(&reader, at);
        if (filled)
            shell_reader_take(&reader, ++at);
        else
            put_byte(&text, *at);
    }
    return !text.full;
}

void hook_variables(const struct cluster *cluster, const struct record *record, struct shell_variables *variables)
{
    const struct member *member = cluster_member(cluster, other_node(cluster, record));
    bool registered = record->kind == RECORD_STANDBY_REGISTER;

    shell_variables_add(variables, HOOK_DETAILS "=%s", record_words(record).text);
    shell_variables_add_member(variables, "", registered ? member : NULL);
}

bool hook_wanted(const char *event_notifications, const char *event)
{
    size_t length = strlen(event);
    const char *at = event_notifications + strspn(event_notifications, ", ");

    if (*at == '\0')
        return true;
    while (*at) {
        size_t word = strcspn(at, ", ");
        if (word == length && memcmp(at, event, length) == 0)
            return true;
        at += word;
        at += strspn(at, ", ");
    }
    return false;
}
