/* blank.c - see blank.h. */
#include "core/log/blank.h"

#include "core/log/codec.h"
#include "core/settings/shared_rules.h"

static bool blank_shared(char *text)
{
    struct shared_parameter row;
    bool any = false;

    for (const char *next = shared_next(text, &row); next; next = shared_next(next, &row))
        if (shared_value_is_valid(row.value) && blank_value(&row, text + (next - text) - 1 - strlen(row.value)))
            any = true;
    return any;
}

/* With the answer to a secret or an invitation, a witness could pose as the cluster to a host that joins. */
static void blank_seed(struct key_seed *seed)
{
    memset(seed, 0, sizeof *seed);
}

/* Keeps the lengths, because the rules ask which of the two is set. */
static bool blank_link(struct source_link *link)
{
    memset(link->conninfo, '*', strlen(link->conninfo));
    memset(link->archive, '*', strlen(link->archive));
    return link->conninfo[0] || link->archive[0];
}

void blank_cluster(struct cluster *cluster)
{
    (void)blank_link(&cluster->following.link);
    (void)blank_shared(cluster->shared.text);
    blank_seed(&cluster->log_key.key);
    blank_seed(&cluster->admissions.secret.answer);
    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++)
        blank_seed(&cluster->admissions.permits[i].pass.answer);
}

static bool blank_borrowed(struct borrowed *text, struct shared_parameters *room)
{
    room->text[0] = '\0';
    shared_take(room, *text);
    *text = shared_lend(room);
    return blank_shared(room->text);
}

/* False: it has no secret. The command may borrow from `room` afterwards. */
static bool blank_command(struct command *command, struct shared_parameters *room)
{
    struct shared_parameter *row = &command->parameter.row;

    switch (command->kind) {
    case COMMAND_FOUND:
        (void)blank_link(&command->found.link);
        return blank_borrowed(&command->found.shared, room) || command->found.link.tag[0];
    case COMMAND_FOLLOW:
        return blank_link(&command->follow.link);
    case COMMAND_SETTINGS:
        return blank_borrowed(&command->settings.shared, room);
    case COMMAND_PARAMETER:
        return shared_value_is_valid(row->value) && blank_value(row, row->value);
    case COMMAND_KEY:
        blank_seed(&command->key.secret.answer);
        return true;
    case COMMAND_PERMIT:
        blank_seed(&command->permit.permit.pass.answer);
        return true;
    case COMMAND_LOG_KEY:
        blank_seed(&command->log_key.key);
        return true;
    default:
        return false;
    }
}

static bool blank_encoded_state(const uint8_t *bytes, size_t length, struct buf *to)
{
    struct cluster cluster;

    if (cluster_decode(bytes, length, &cluster, NULL) < 0)
        return false;
    blank_cluster(&cluster);
    cluster_encode(&cluster, to);
    return true;
}

bool blank_encoded(const uint8_t *bytes, size_t length, bool state, struct buf *to)
{
    struct shared_parameters room;
    struct command command;

    if (state)
        return blank_encoded_state(bytes, length, to);
    bool read = command_decode(bytes, length, &command, NULL) == 0;
    /* Format 0 has a codec of its own, and no secrets. */
    if (!read && format_of(bytes, length) > 1)
        return false;
    if (read && blank_command(&command, &room))
        command_encode(&command, to);
    else
        buf_put(to, bytes, length);
    return true;
}
