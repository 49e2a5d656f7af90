/*
 * generation.c - a switch: the candidate takes the place of the present data.
 *
 * Three writes divide it. Until the layout names the generation, only the candidate has changed. Then the old data is
 * set aside, until the file "generation" has the new paths. Then the candidate moves in, until that file says so. Each
 * step in between may be repeated, and needs nothing but the layout. So any later task completes the switch.
 */
#include <stdlib.h>
#include <unistd.h>

#include "base/our_file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "base/tree.h"
#include "pg/clone/old_data.h"
#include "pg/files/data_place.h"
#include "pg/files/generation_file.h"
#include "pg/files/preserve_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/node_config.h"
#include "worker/kept.h"

/* --- moves --- */

struct switch_place {
    const struct layout *layout;
    const struct place *place;
};

/* Other clusters may have folders in a tablespace, too. */
static bool switch_takes(const void *ctx, const char *name)
{
    const struct layout *layout = ((const struct switch_place *)ctx)->layout;
    const struct place *place = ((const struct switch_place *)ctx)->place;

    if (place < layout->places + PLACE_TABLESPACES)
        return strcmp(name, "pg_wal") != 0 || !place_is_nested(layout, &layout->places[PLACE_WAL]);
    if (place_travels(layout, place))
        return layout_is_folder_of(name, layout->major);
    return layout_is_folder_of(name, layout->major_was) ||
           (layout_is_folder_of(name, layout->major) && !place_is_shared(place));
}

static int switch_move(const struct layout *layout, const struct place *place, const char *from, const char *to,
                       struct err *err)
{
    const struct data_move how = { .by_entries = place >= layout->places + PLACE_TABLESPACES || place_is_fixed(place),
                                   .takes = switch_takes,
                                   .ctx = &(struct switch_place){ layout, place } };

    assert(layout->generation != 0);
    return data_place_move(from, to, how, err);
}

/* The links of the old data follow what is set aside: pg_dropcluster would remove what they lead to. */
static const char *switch_find_aside(const void *ctx, const char *link)
{
    const struct layout *layout = ctx;

    for (const struct place *place = layout->places + PLACE_WAL; place < layout->places + layout->count; place++)
        if (place_travels(layout, place) ? strtoul(path_name(link), NULL, 10) == place->oid && !place_moves(place)
                                         : strcmp(layout_follow(link).text, place->final.text) == 0)
            return place->aside.text;
    return NULL;
}

/* Those of the new data follow what has moved in. */
static const char *switch_find_final(const void *ctx, const char *link)
{
    const struct layout *layout = ctx;

    for (const struct place *place = layout->places + PLACE_WAL; place < layout->places + layout->count; place++)
        if (place_travels(layout, place)
                ? strtoul(path_name(link), NULL, 10) == place->oid
                : !place_is_shared(place) && strcmp(file_read_link(link).text, place->candidate.text) == 0)
            return place->named.text;
    return NULL;
}

/* --- the old data --- */

/* Debian goes on showing the former cluster. Its tools must not take the new data for that cluster's. */
static int switch_redirect_config(const struct layout *layout, struct err *err)
{
    const struct place *data = &layout->places[PLACE_DATA];
    const struct place *config = &layout->places[PLACE_CONFIG];
    const struct path path = path_of("%s/postgresql.conf", config->present.text);
    AUTO(buf) text = { 0 };

    if (!place_moves(config) || place_moves(data) || file_read_text(path.text, SETTINGS_BYTES_MAX, &text, NULL) < 0 ||
        strstr((const char *)text.bytes, data->aside.text))
        return 0;
    text.length = strlen((const char *)text.bytes);
    buf_add(&text, "\ndata_directory = ");
    settings_text_put_quoted(&text, data->aside.text);
    buf_put_u8(&text, '\n');
    return file_replace(path.text, text.bytes, text.length, 0644, err);
}

/* What clones have set aside is not this change's to remove. "rmctl node cleanup" looks for it beside the data. */
static void switch_move_old_clones(const struct work *work, const struct place *data)
{
    static struct old_data old;
    const struct pg_config config = layout_view(work, data->present.text, "");
    const struct path stem = path_of("%s.old-", data->present.text);

    old_data_find(&config, false, &old);
    for (unsigned i = 0; i < old.large; i++)
        if (strncmp(old.paths[i], stem.text, strlen(stem.text)) == 0)
            (void)file_rename(old.paths[i],
                              path_of("%s.old-%s", data->final.text, old.paths[i] + strlen(stem.text)).text, FILE_SYNC,
                              NULL);
}

static int switch_set_aside(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct place *data = &layout->places[PLACE_DATA];
    const struct place *config = &layout->places[PLACE_CONFIG];
    const struct path control = path_of("%s/global/pg_control", data->present.text);
    int failed = 0;

    /* G9.6: the new server will change the files that the two share. */
    if (layout->has_data && layout->kind == CHANGE_UPGRADE)
        failed = file_rename(control.text, path_of("%s.old", control.text).text, FILE_IF_THERE | FILE_SYNC, err);
    if (!failed)
        failed = kept_add(work, layout, err);
    if (!failed && layout->has_data)
        failed = places_move_belongings(work, layout, err);
    for (const struct place *place = layout->places; place < layout->places + layout->count && !failed; place++)
        if (place_travels(layout, place) && layout->has_data)
            failed = switch_move(
                layout, place, place->candidate.text,
                path_of("%s%s", data->candidate.text, place->present.text + strlen(data->present.text)).text, err);
    /* A repetition may find its own copy of the configuration. That is written again, over whatever is left there. */
    for (const struct place *place = layout->places; place < layout->places + layout->count && !failed; place++)
        if (place->aside.text[0] && !place_travels(layout, place) &&
            (place != config || !file_exists(place->aside.text)))
            failed = switch_move(layout, place, place->final.text, place->aside.text, err);
    if (!failed && place_is_nested(layout, &layout->places[PLACE_WAL]))
        (void)file_symlink(layout->places[PLACE_WAL].aside.text, path_of("%s/pg_wal", data->aside.text).text, FILE_NEW,
                           NULL);
    if (!failed)
        failed = data_place_relink(data->aside.text, switch_find_aside, layout, err);
    if (!failed && place_moves(data))
        failed = data_place_relink(data->present.text, switch_find_aside, layout, err);
    if (!failed && place_moves(data))
        switch_move_old_clones(work, data);
    return failed ? failed : places_move_config(work, layout, err);
}

/* --- what the node remembers --- */

static int switch_write_links(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct path path = our_file_path(OUR_FILE_LINKS, work->config.state_directory);
    char text[SETTING_TEXT_SIZE] = "";
    size_t used = 0;

    /* raftmgrd notes them anew when the server runs. A clone needs them before that. */
    for (const struct place *place = layout->places + PLACE_WAL; place < layout->places + layout->count; place++)
        if (place->named.text[0] && !place_is_nested(layout, place) &&
            used + strlen(place->named.text) + NAME_SIZE < sizeof text)
            used += text_print(text + used, sizeof text - used, "%" PRIu32 " %s\n", place->oid, place->named.text);
    return used > 0 || file_exists(path.text) ? state_file_write(path.text, text, NULL, err) : 0;
}

/* Removes what describes the old data. */
static int switch_forget(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct pg_config *config = &work->config;
    const struct path member = our_file_path(OUR_FILE_MEMBER, config->state_directory);

    int failed = file_rename(our_file_path(OUR_FILE_DOUBTED, config->state_directory).text,
                             kept_doubted(work, layout).text, FILE_IF_THERE | FILE_SYNC, err);
    for (enum our_file file = 0; file < OUR_FILE_COUNT && !failed; file++) {
        const struct our_file_row *row = our_file_row(file);
        if (row->new_data == NEW_DATA_REMOVED && row->place == OUR_IN_STATE)
            failed = tree_remove(our_file_path(file, config->state_directory).text, 0, err);
        if (row->new_data == NEW_DATA_REMOVED && row->place == OUR_IN_RUNTIME)
            (void)file_drop(our_file_numbered(file, config->runtime_directory, config->node_id).text, NULL);
    }
    if (!failed && file_exists(member.text))
        failed = state_file_write(member.text, text_of("system %" PRIx64 "\n", layout->system).text, NULL, err);
    return failed ? failed : switch_write_links(work, layout, err);
}

static void switch_translate(const struct layout *layout, const char *value, char *ret)
{
    AUTO(buf) text = { .max = PATH_SIZE };

    layout_translate(layout, value, strlen(value) + 1, &text);
    (void)text_copy(ret, PATH_SIZE, text.failed ? value : (const char *)text.bytes);
}

static int switch_note_paths(struct work *work, const struct layout *layout, struct generation_file *file,
                             struct err *err)
{
    static struct settings written;
    static struct settings next;

    if (!node_config_read_as_written(work->config_path, &written))
        return err_set(err, ERR_CONFIG, "could not read '%s'", work->config_path);
    *file = (struct generation_file){
        .no = (uint32_t)layout->generation, .made = layout->made, .switching = true, .has_data = layout->has_data
    };
    file->major_before = layout->major_was;
    (void)text_copy(file->data_before, PATH_SIZE, work->settings.data_directory);
    for (enum generation_path i = 0; i < GENERATION_PATHS; i++) {
        (void)text_copy(file->was[i], PATH_SIZE, generation_file_value(&written, i));
        switch_translate(layout, generation_file_value(&work->settings, i), file->now[i]);
    }
    const enum generation_path of_place[PLACE_TABLESPACES] = { GENERATION_DATA, GENERATION_CONFIG, GENERATION_WAL };
    for (size_t i = 0; i < PLACE_TABLESPACES; i++)
        if (place_moves(&layout->places[i]) && strcmp(file->now[of_place[i]], layout->places[i].final.text) == 0)
            (void)text_copy(file->now[of_place[i]], PATH_SIZE, layout->places[i].named.text);
    if (layout->major != layout->major_was || file->now[GENERATION_BINDIR][0] || work->order.wish.bindir[0])
        (void)text_copy(file->now[GENERATION_BINDIR], PATH_SIZE, layout->bindir.text);
    /* Debian's log has the name of its cluster. */
    next = work->settings;
    next.server_log_file[0] = '\0';
    settings_derive(&next);
    if (next.server_log_file[0] && strcmp(next.server_log_file, work->settings.server_log_file) == 0) {
        next.server_log_file[0] = '\0';
        (void)text_copy(next.config_directory, PATH_SIZE, file->now[GENERATION_CONFIG]);
        settings_derive(&next);
        (void)text_copy(file->now[GENERATION_LOG], PATH_SIZE, next.server_log_file);
    }
    return generation_file_write(work->config.state_directory, file, err);
}

/* --- the new data --- */

static int switch_move_in(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct place *data = &layout->places[PLACE_DATA];
    const struct pg_config config = layout_view(work, data->final.text, layout->places[PLACE_CONFIG].named.text);
    struct stat found;
    uint64_t written;
    int failed = 0;

    if (place_is_fixed(data) && stat(data->candidate.text, &found) == 0)
        (void)file_set_mode(data->final.text, found.st_mode & 0750, NULL);
    for (const struct place *place = layout->places; place < layout->places + layout->count && !failed; place++) {
        if (!place->candidate.text[0] || place_is_shared(place))
            continue;
        if (!place_travels(layout, place))
            failed = switch_move(layout, place, place->candidate.text, place->final.text, err);
        if (!failed)
            failed = data_place_remove_own(place->candidate.text, err);
    }
    if (!failed)
        failed = data_place_relink(data->final.text, switch_find_final, layout, err);
    return failed ? failed : settings_file_write(&config, &(struct pg_conf){ 0 }, &written, err);
}

/* The candidate has only this node's own files. They wait in the state directory, as during any clone. */
static int switch_await_clone(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct place *data = &layout->places[PLACE_DATA];
    const struct pg_config config = layout_view(work, data->candidate.text, layout->places[PLACE_CONFIG].named.text);
    struct token token = { layout->change };
    int failed = 0;

    if (file_exists(path_of("%s/postgresql.auto.conf", data->candidate.text).text) ||
        file_exists(path_of("%s/postgresql.conf", data->candidate.text).text)) {
        failed = file_replace(path_of("%s/" SETTINGS_FILE, data->candidate.text).text, "", 0, 0600, err);
        if (!failed)
            failed = preserve_files_begin(&config, "clone", token, true, &token, err);
    }
    if (!failed)
        failed = tree_remove(layout->places[PLACE_WAL].candidate.text, FILE_SYNC, err);
    return failed ? failed : tree_remove(data->candidate.text, FILE_SYNC, err);
}

int generation_complete(struct work *work, const struct layout *layout, struct err *err)
{
    static struct generation_file file;
    static struct settings_reader reader;

    int failed = generation_file_read(work->config.state_directory, &file, err);
    if (!failed && (file.no != layout->generation || file.made != layout->made)) {
        failed = switch_set_aside(work, layout, err);
        if (!failed)
            failed = switch_forget(work, layout, err);
        if (!failed)
            failed = switch_note_paths(work, layout, &file, err);
    }
    if (!failed && node_config_read(work->config_path, &work->settings, &reader, NULL) < 0 &&
        !node_config_read_literally(work->config_path, &work->settings))
        failed = err_set(err, ERR_CONFIG, "could not read '%s'", work->config_path);
    pg_config_take(&work->config, &work->settings);
    if (!failed)
        failed = switch_redirect_config(layout, err);
    if (!failed)
        failed = layout->has_data ? switch_move_in(work, layout, err) : switch_await_clone(work, layout, err);
    if (!failed)
        failed = places_remove(work, layout, err);
    if (!failed)
        node_config_update_paths(work->config_path);
    file.switching = false;
    if (!failed)
        failed = generation_file_write(work->config.state_directory, &file, err);
    return failed ? failed : layout_remove(work, err);
}

/* A step that finds its work done skips its sync too, and the last try may have died just before that. */
static int switch_sync_all(const struct work *work, const struct layout *layout, struct err *err)
{
    int failed = 0;

    for (const struct place *place = layout->places; place < layout->places + layout->count; place++) {
        const char *const paths[] = { place->present.text, place->aside.text, place->candidate.text,
                                      place->final.text,   work->home.text,   work->config_path };
        for (size_t i = 0; i < ARRAY_LEN(paths) && !failed; i++)
            failed = access(paths[i], R_OK) == 0 ? file_sync(paths[i], FILE_SYSTEM, err) : 0;
    }
    return failed;
}

int generation_go_on(struct work *work, struct err *err)
{
    struct layout *layout;

    /* A worker that was killed may have left its last note without a sync. */
    int failed = file_sync(work->home.text, FILE_IF_THERE, err);
    if (!failed)
        failed = layout_read(work, &layout, err);
    if (failed || layout->generation == 0)
        return failed == -ERR_NOT_FOUND ? 0 : failed;
    failed = switch_sync_all(work, layout, err);
    return failed ? failed : generation_complete(work, layout, err);
}
