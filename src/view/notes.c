/* notes.c - see notes.h. */
#include "view/notes.h"

#include "base/shell.h"
#include "base/text.h"

static void notes_append(struct notes *notes, enum problem_name name, const char *text, const char *host,
                         const char *command)
{
    const char *const parts[] = { text, host, command };
    const struct note_head head = { name, notes->about };

    if (sizeof head + strlen(text) + strlen(host) + strlen(command) + ARRAY_LEN(parts) >
        sizeof notes->bytes - notes->used)
        return;
    memcpy(notes->bytes + notes->used, &head, sizeof head);
    notes->used += (uint32_t)sizeof head;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        size_t size = strlen(parts[i]) + 1;
        memcpy(notes->bytes + notes->used, parts[i], size);
        notes->used += (uint32_t)size;
    }
    notes->count++;
}

void notes_add(struct notes *notes, enum problem_name name, const char *format, ...)
{
    char text[NOTE_SIZE];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    notes_append(notes, name, text, "", "");
}

void notes_advise(struct notes *notes, enum problem_name name, struct advice advice, const char *format, ...)
{
    char text[NOTE_SIZE];

    ADVICE_PRINT_ARGUMENTS(text, sizeof text, &advice, format);
    notes_append(notes, name, text, advice.host, advice_sentence_length(&advice, text) ? advice.command : "");
}

void notes_add_problem(struct notes *notes, const char *first, const struct problem *problem, const char *node_name)
{
    const struct advice advice = problem_advice(problem, node_name);
    int length = advice_sentence_length(&advice, problem->text);
    char named[NOTE_SIZE];

    if (length)
        notes_advise(notes, problem->name, advice, "%s%.*s", first, length, problem->text);
    else
        notes_add(notes, problem->name, "%s%s", first, notes_name_node(problem->text, node_name, named));
}

static const char *notes_skip(const char *part)
{
    return part + strlen(part) + 1;
}

struct note_head notes_head(const char *text)
{
    struct note_head head;

    memcpy(&head, text - sizeof head, sizeof head);
    return head;
}

struct advice notes_advice(const char *text)
{
    return advice_on(notes_skip(text), "%s", notes_skip(notes_skip(text)));
}

const char *notes_next(const struct notes *notes, const char *last)
{
    const char *next = last ? notes_skip(notes_skip(notes_skip(last))) : notes->bytes;

    return next < notes->bytes + notes->used ? next + sizeof(struct note_head) : NULL;
}

const char *notes_name_node(const char *text, const char *name, char *ret)
{
    const char *command = strstr(text, "rmctl ");
    const char *at = command ? strstr(command, " NODE") : NULL;

    if (!at)
        return text;
    (void)text_print(ret, NOTE_SIZE, "%.*s %s%s", (int)(at - text), text, shell_word(name).text, at + strlen(" NODE"));
    return ret;
}
