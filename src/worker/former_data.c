/* former_data.c - see former_data.h. The mark of the unfinished clone goes last, so no server starts on a part. */
#include "worker/former_data.h"

#include "base/crc.h"
#include "base/file.h"
#include "pg/clone/clone.h"
#include "pg/clone/clone_places.h"
#include "pg/clone/old_data.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_place.h"
#include "pg/files/id_file.h"
#include "pg/files/restored.h"
#include "pg/files/unfinished.h"
#include "pg/files/volume_stamps.h"

#define CONTROL_HEAD_BYTES 128 /* with the time and the last checkpoint, but without the file's own checksum */
#define ASIDE_INFIX ".old-"

/* Returns 0 if the directory has no control file. */
static uint64_t former_data_hash_control(const char *directory)
{
    uint8_t head[CONTROL_HEAD_BYTES];

    if (file_read_at(control_path(directory).text, 0, head, sizeof head, NULL) < 0)
        return 0;
    return UINT64_C(1) << 32 | crc_of(head, sizeof head);
}

int former_data_note(const struct pg_config *config, const struct pg_action *clone, struct err *err)
{
    const struct former_note note = { .kind = clone->order != 0 ? SET_ASIDE_BY_ORDER : SET_ASIDE_AUTOMATICALLY,
                                      .directory = clone->directory,
                                      .birth = volume_stamps_name_data(config->data_directory),
                                      .control = former_data_hash_control(config->data_directory) };
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    const bool marked = unfinished_read(config, what, &token);
    if (marked && strcmp(what, "clone") == 0)
        return 0; /* the first attempt has decided */
    if (marked || clone->discard || clone->strange || note.control == 0 || restored_is_unstarted(config))
        return former_note_remove(config, err);
    return former_note_write(config, &note, err);
}

/* The unfinished copy has a backup_label, which the noted data had not. */
static bool former_data_is_in(const char *directory, const struct former_note *note)
{
    const uint64_t control = former_data_hash_control(directory);

    return control != 0 && !file_exists(path_of("%s/backup_label", directory).text) &&
           (control == note->control || (note->birth != 0 && volume_stamps_name_data(directory) == note->birth));
}

/* Returns where the data is now, or "". */
static struct path former_data_find(const struct pg_config *config, const struct former_note *note)
{
    const struct path moving = path_of("%s/" CLONE_MOVING, config->data_directory);
    struct old_data old;

    if (file_exists(moving.text))
        return moving;
    if (former_data_is_in(config->data_directory, note))
        return path_of("%s", config->data_directory);
    old_data_find(config, false, &old);
    for (unsigned i = 0; i < old.large; i++)
        if (former_data_is_in(old.paths[i], note))
            return path_of("%s", old.paths[i]);
    return (struct path){ "" };
}

/* Removes the unfinished copy from the data directory, and moves the old data there. */
static int former_data_move_in(const struct pg_config *config, const char *from, struct token token, struct err *err)
{
    const char *data = config->data_directory;
    const struct path moving = path_of("%s/" CLONE_MOVING, data);
    const bool resumes = strcmp(from, moving.text) == 0;
    struct clone_places places;

    clone_places_init(&places, data, "");
    int failed = clone_places_remove_remains(&places, NULL, err);
    if (!failed &&
        (unfinished_is_our_clone(config) || (clone_is_restore(&config->clone) && unfinished_has_place(config))))
        failed = clone_places_discard(&places, config, err);
    if (!failed)
        failed = clone_places_remove_remains(&places, NULL, err);
    if (!failed && !resumes && data_place_has_entries(data, true, NULL) != 0)
        return err_set(err, ERR_REFUSED, "'%s' has files that are not the clone's: move them away",
                       path_brief(data, 100).text);
    if (!failed) /* the mark must not name the directory as a copy any more */
        failed = unfinished_mark(config, "clone", token, err);
    if (failed || !clone_paths_is_fixed(data))
        return failed ? failed : data_place_move(from, data, (struct data_move){ 0 }, err);
    /* Under this name, both this task and another clone continue an interrupted move. */
    failed = resumes ? 0 : data_place_move(from, moving.text, (struct data_move){ 0 }, err);
    if (!failed)
        failed = data_place_move(moving.text, data, (struct data_move){ .by_entries = true }, err);
    return failed ? failed : file_drop_directory(moving.text, err);
}

/* Returns the path from which the target of this link was set aside, or "" if it was not. */
static struct path former_data_find_home(const char *link)
{
    struct path home = file_read_link(link);
    char *number = strrchr(home.text, '-');
    const size_t length = strlen(ASIDE_INFIX);

    if (home.text[0] != '/' || !number++ || number < home.text + length ||
        strncmp(number - length, ASIDE_INFIX, length) != 0 || number[strspn(number, "0123456789.")])
        return (struct path){ "" };
    *(number - length) = '\0';
    return home;
}

/* Moves the WAL and the tablespaces back as far as their places are free, and lets the links follow. */
static int former_data_move_linked(const char *data, struct err *err)
{
    int failed = 0;

    for (AUTO(data_links) links = data_links_of(data); !failed && data_links_next(&links);) {
        const struct path home = former_data_find_home(links.path.text);
        const struct path target = file_read_link(links.path.text);
        if (!home.text[0] || (file_exists(target.text) && data_place_has_entries(home.text, false, NULL) != 0))
            continue;
        failed = data_place_move(target.text, home.text, (struct data_move){ 0 }, err);
        if (!failed)
            failed = file_symlink(home.text, links.path.text, FILE_SYNC, err);
    }
    return failed;
}

/* A link that leads to a place protects it. So the links are corrected first, in case an operator has moved the places
 * back. */
static int former_data_restore_outside(const struct pg_config *config, struct token token, struct err *err)
{
    int failed = former_data_move_linked(config->data_directory, err);

    if (!failed)
        failed = clone_places_undo_outside(config, text_of("%" PRIu64, token.no).text, err);
    return failed ? failed : former_data_move_linked(config->data_directory, err);
}

int former_data_take_back(const struct pg_config *config, uint64_t cluster_id, struct err *err)
{
    const struct former_note note = former_note_read(config);
    const char *data = config->data_directory;
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    if (note.kind == SET_ASIDE_NOTHING || !unfinished_read(config, what, &token))
        return former_note_remove(config, err);
    const struct path found = former_data_find(config, &note);
    if (!found.text[0])
        return err_set(err, ERR_NOT_FOUND, "the data from before the clone is gone: put it back, or " RUN_REINIT);
    int failed = data_place_check_stopped(found.text, err);
    if (!failed && strcmp(found.text, data) != 0)
        failed = former_data_move_in(config, found.text, token, err);
    if (!failed)
        failed = former_data_restore_outside(config, token, err);
    (void)file_drop_directory(path_of("%s/" CLONE_OLD, data).text, NULL); /* it stays if it has older data */
    if (!failed && note.directory.no != 0)
        failed = id_file_write(data, cluster_id, config->node_id, note.directory, err);
    if (!failed) /* an earlier attempt may have died between its last rename and the flush */
        failed = file_sync(data, FILE_SYSTEM, err);
    if (!failed)
        failed = unfinished_clear(config, err);
    return failed ? failed : former_note_remove(config, err);
}
