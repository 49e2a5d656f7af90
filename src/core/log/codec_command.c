/* codec_command.c - commands of the log as bytes: the same head for all, then the fields of the kind. */
#include "core/log/codec.h"
#include "core/log/rules.h"

_Static_assert(COMMAND_COUNT - 1 <= UINT8_MAX, "the kind of a command is one byte");
/* An encoding is longer than its struct by a few bytes for each text. */
_Static_assert(sizeof(struct command) + 512 <= COMMAND_BYTES_MAX &&
                   sizeof(struct command_found) + 1024 + (size_t)SHARED_TEXT_SIZE <= COMMAND_BYTES_MAX &&
                   sizeof(struct command_settings) + 1024 + (size_t)SHARED_TEXT_SIZE <= COMMAND_BYTES_MAX,
               "every command must fit, or a decision could be lost");

static void walk_command(struct walk *walk, struct command *command)
{
    static const fields_fn fields_of[COMMAND_COUNT] = {
#define COMMAND(number, kind, name, fields, rule) [number] = (fields),
#include "core/log/commands.def"
#undef COMMAND
    };

    WALK_ENUM(walk, &command->kind, COMMAND_COUNT - 1);
    walk_u64(walk, &command->raft_id);
    walk_u64(walk, &command->start_no);
    walk_i64(walk, &command->wall_us);
    if (fields_of[command->kind] && command_since(command->kind) <= walk->format)
        fields_of[command->kind](walk, command);
    else
        walk_fail(walk, "there is no such command");
}

void command_encode(const struct command *command, struct buf *to)
{
    struct walk walk = walk_writer(to, command->format);

    assert(command->kind < COMMAND_COUNT);
    walk_command(&walk, (struct command *)command); /* a writer changes nothing */
    assert(!walk.why);
}

int command_decode(const uint8_t *bytes, size_t length, struct command *ret_command, struct err *err)
{
    struct walk walk = walk_reader(bytes, length);
    struct command command;

    memset(&command, 0, sizeof command);
    command.format = walk.format;
    walk_command(&walk, &command);
    if (walk_end(&walk, "command", err) < 0)
        return -(int)ERR_CORRUPT;
    *ret_command = command;
    return 0;
}
