/* former_note.c - see former_note.h. */
#include "pg/files/former_note.h"

#include "base/file.h"
#include "base/our_file.h"
#include "base/state_file.h"

static struct path former_note_path(const struct pg_config *config)
{
    return our_file_path(OUR_FILE_FORMER_DATA, config->state_directory);
}

struct former_note former_note_read(const struct pg_config *config)
{
    struct former_note note = { 0 };
    uint64_t ordered = 0;
    AUTO(buf) text = { 0 };

    if (state_file_read(former_note_path(config).text, &text, NULL) == 0 &&
        state_file_number(&text, "ordered", &ordered) && state_file_number(&text, "directory", &note.directory.no) &&
        state_file_number(&text, "birth", &note.birth) && state_file_number(&text, "control", &note.control))
        note.kind = ordered ? SET_ASIDE_BY_ORDER : SET_ASIDE_AUTOMATICALLY;
    return note;
}

int former_note_write(const struct pg_config *config, const struct former_note *note, struct err *err)
{
    const struct path text = text_of("ordered %d\ndirectory %" PRIx64 "\nbirth %" PRIx64 "\ncontrol %" PRIx64 "\n",
                                     note->kind == SET_ASIDE_BY_ORDER, note->directory.no, note->birth, note->control);

    return state_file_write_checked(former_note_path(config).text, text.text, err);
}

int former_note_remove(const struct pg_config *config, struct err *err)
{
    const struct path path = former_note_path(config);

    return file_exists(path.text) ? file_remove(path.text, err) : 0;
}
