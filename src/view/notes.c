/* notes.c - see notes.h. */
#include "view/notes.h"

#include "base/shell.h"
#include "base/text.h"

void notes_add(struct notes *notes, const char *format, ...)
{
    char text[NOTE_SIZE];
    va_list args;

    va_start(args, format);
    size_t size = text_vprint(text, sizeof text, format, args) + 1;
    va_end(args);
    if (size > sizeof notes->bytes - notes->used)
        return;
    memcpy(notes->bytes + notes->used, text, size);
    notes->used += (uint32_t)size;
    notes->count++;
}

const char *notes_next(const struct notes *notes, const char *last)
{
    const char *next = last ? last + strlen(last) + 1 : notes->bytes;

    return next < notes->bytes + notes->used ? next : NULL;
}

/* A restart without a name gets one too, because it would restart the node on which the text is read. */
const char *notes_name_node(const char *text, const char *name, char *ret)
{
    const char *command = strstr(text, "rmctl ");
    const char *restart = strstr(text, "\"rmctl restart\"");
    const char *at = restart ? restart + strlen("\"rmctl restart") : command ? strstr(command, " NODE") : NULL;

    if (!at)
        return text;
    const char *rest = restart ? at : at + strlen(" NODE");
    if (restart && (strcmp(rest, "\" on that node") == 0 || strcmp(rest, "\" there") == 0))
        rest = "\"";
    (void)text_print(ret, NOTE_SIZE, "%.*s %s%s", (int)(at - text), text, shell_word(name).text, rest);
    return ret;
}
