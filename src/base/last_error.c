/* last_error.c - see last_error.h. */
#include "base/last_error.h"

#include <fcntl.h>

#include "base/file.h"
#include "base/utf8.h"

static struct path last_error_path(const char *control_socket)
{
    return path_of("%s.error", control_socket);
}

/* The rename lets a reader see a whole text, although a failing daemon writes it again every second. */
void last_error_write(const char *control_socket, const char *text)
{
    const struct path path = last_error_path(control_socket);
    const struct path draft = path_of("%s" FILE_DRAFT, path.text);

    if (file_write(draft.text, text, strlen(text), 0600, NULL) < 0 || file_rename(draft.text, path.text, 0, NULL) < 0)
        (void)file_drop(draft.text, NULL);
}

void last_error_remove(const char *control_socket)
{
    (void)file_drop(last_error_path(control_socket).text, NULL);
}

struct last_error last_error_read(const char *control_socket)
{
    const struct path path = last_error_path(control_socket);
    struct last_error error = { .wall_us = file_changed_us(path.text) };

    if (file_read_start(AT_FDCWD, path.text, error.text, sizeof error.text) <= 0)
        error.text[0] = '\0';
    utf8_make_printable(error.text, "");
    return error;
}
