/*
 * generation.c - the task SWITCH: the candidate takes the place of the present data.
 *
 * Three writes divide it. Until the layout names the generation, only the candidate has changed. Then the old data is
 * set aside, until the file "generation" has the new paths. Then the candidate moves in, until that file says so. Each
 * step in between may be repeated, and needs nothing but the layout. So any later task completes the switch.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/clone/old_data.h"
#include "pg/connections/programs.h"
#include "pg/connections/server_signal.h"
#include "pg/files/clone_paths.h"
#include "pg/files/file_tree.h"
#include "pg/files/generation_file.h"
#include "pg/files/preserve_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/unfinished.h"
#include "pg/node_config.h"
#include "worker/candidate.h"
#include "worker/kept.h"

/* --- moves --- */

static int switch_rename(const char *from, const char *to, struct err *err)
{
    if (rename(from, to) < 0)
        return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not rename '%s' to '%s'", from, to);
    return file_sync_parent(to, err);
}

/* Other clusters may have folders in a tablespace, too. */
static bool switch_takes(const struct layout *layout, const struct place *place, const char *name)
{
    if (place < layout->places + PLACE_TABLESPACES)
        return !clone_paths_is_foreign(name) &&
               (strcmp(name, "pg_wal") != 0 || !place_is_nested(layout, &layout->places[PLACE_WAL]));
    if (place_travels(layout, place))
        return layout_is_folder_of(name, layout->major);
    return layout_is_folder_of(name, layout->major_was) ||
           (layout_is_folder_of(name, layout->major) && !place_is_shared(place));
}

static int switch_move_entries(const struct layout *layout, const struct place *place, const char *from, const char *to,
                               struct err *err)
{
    struct stat found = { .st_mode = 0700 };
    AUTO(folder) folder = { 0 };

    int failed = folder_open(&folder, from, err);
    if (failed)
        return failed == -ERR_NOT_FOUND ? 0 : failed;
    (void)stat(from, &found);
    while (!failed && folder_next(&folder)) {
        if (!switch_takes(layout, place, folder.name))
            continue;
        if (!file_exists(to) && file_make_parents(to, 0700, err) == 0 && mkdir(to, 0700) == 0) {
            (void)chmod(to, found.st_mode & 0750);
            failed = file_sync_parent(to, err);
        }
        if (!failed && rename(folder.path.text, path_of("%s/%s", to, folder.name).text) < 0)
            failed = err_set_errno(err, errno, "could not move '%s' to '%s'", folder.path.text, to);
    }
    if (!failed && folder.error)
        failed = err_set_errno(err, folder.error, "could not read directory '%s'", from);
    if (failed || !file_exists(to))
        return failed;
    failed = file_sync_dir(to, err);
    return failed ? failed : file_sync_dir(from, err);
}

static int switch_move(const struct layout *layout, const struct place *place, const char *from, const char *to,
                       struct err *err)
{
    bool whole = place < layout->places + PLACE_TABLESPACES && !place_is_fixed(place);

    return whole ? switch_rename(from, to, err) : switch_move_entries(layout, place, from, to, err);
}

static bool switch_leads_to(const struct layout *layout, const struct place *place, const char *link,
                            const char *target, bool old)
{
    if (place_travels(layout, place))
        return strtoul(path_name(link), NULL, 10) == place->oid && !(old && place_moves(place));
    if (old)
        return strcmp(layout_follow(link).text, place->final.text) == 0;
    return !place_is_shared(place) && strcmp(target, place->candidate.text) == 0;
}

static int switch_relink_one(const struct layout *layout, const char *link, bool old, struct err *err)
{
    const struct path temporary = path_of("%s/raftmgr-link.tmp", path_parent(link).text);
    char target[PATH_MAX] = "";

    if (readlink(link, target, sizeof target - 1) <= 0)
        return 0;
    for (const struct place *place = layout->places + PLACE_WAL; place < layout->places + layout->count; place++) {
        if (!switch_leads_to(layout, place, link, target, old))
            continue;
        (void)unlink(temporary.text);
        if (symlink(old ? place->aside.text : place->named.text, temporary.text) < 0)
            return err_set_errno(err, errno, "could not make link '%s'", temporary.text);
        return switch_rename(temporary.text, link, err);
    }
    return 0;
}

/* The links of a data directory follow its WAL and tablespaces. pg_dropcluster would remove what an old one leads to.
 */
static int switch_relink(const struct layout *layout, const char *directory, bool old, struct err *err)
{
    AUTO(folder) folder = { 0 };

    (void)unlink(path_of("%s/pg_tblspc/raftmgr-link.tmp", directory).text);
    int failed = switch_relink_one(layout, path_of("%s/pg_wal", directory).text, old, err);
    for ((void)folder_open(&folder, path_of("%s/pg_tblspc", directory).text, NULL); !failed && folder_next(&folder);)
        failed = switch_relink_one(layout, folder.path.text, old, err);
    return failed;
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
    buf_put(&text, "\ndata_directory = ", strlen("\ndata_directory = "));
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
            (void)rename(old.paths[i], path_of("%s.old-%s", data->final.text, old.paths[i] + strlen(stem.text)).text);
}

static int switch_set_aside(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct place *data = &layout->places[PLACE_DATA];
    const struct place *config = &layout->places[PLACE_CONFIG];
    const struct path control = path_of("%s/global/pg_control", data->present.text);
    int failed = 0;

    /* G9.6: the new server will change the files that the two share. */
    if (layout->has_data && layout->kind == CHANGE_UPGRADE)
        failed = switch_rename(control.text, path_of("%s.old", control.text).text, err);
    if (!failed)
        failed = kept_add(work, layout, err);
    if (!failed && layout->has_data)
        failed = places_move_belongings(work, layout, err);
    for (const struct place *place = layout->places; place < layout->places + layout->count && !failed; place++)
        if (place_travels(layout, place) && layout->has_data)
            failed = switch_move_entries(
                layout, place, place->candidate.text,
                path_of("%s%s", data->candidate.text, place->present.text + strlen(data->present.text)).text, err);
    /* A repetition may find its own copy of the configuration. That is written again, over whatever is left there. */
    for (const struct place *place = layout->places; place < layout->places + layout->count && !failed; place++)
        if (place->aside.text[0] && !place_travels(layout, place) &&
            (place != config || !file_exists(place->aside.text)))
            failed = switch_move(layout, place, place->final.text, place->aside.text, err);
    if (!failed && place_is_nested(layout, &layout->places[PLACE_WAL]))
        (void)!symlink(layout->places[PLACE_WAL].aside.text, path_of("%s/pg_wal", data->aside.text).text);
    if (!failed)
        failed = switch_relink(layout, data->aside.text, true, err);
    if (!failed && place_moves(data))
        failed = switch_relink(layout, data->present.text, true, err);
    if (!failed && place_moves(data))
        switch_move_old_clones(work, data);
    return failed ? failed : places_move_config(work, layout, err);
}

/* --- what the node remembers --- */

static int switch_write_links(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct path path = path_of("%s/links", work->config.state_directory);
    char text[SETTING_TEXT_SIZE] = "";
    size_t used = 0;

    /* raftmgrd notes them anew when the server runs. A clone needs them before that. */
    for (const struct place *place = layout->places + PLACE_WAL; place < layout->places + layout->count; place++)
        if (place->named.text[0] && !place_is_nested(layout, place) &&
            used + strlen(place->named.text) + NAME_SIZE < sizeof text)
            used += text_print(text + used, sizeof text - used, "%" PRIu32 " %s\n", place->oid, place->named.text);
    return used > 0 || file_exists(path.text) ? state_file_write(path.text, text, NULL, err) : 0;
}

/* `slots` stays, since the candidate has the same physical slots. So do `groups`, `volumes` and `diverged`. */
static int switch_forget(const struct work *work, const struct layout *layout, struct err *err)
{
    static const char *const of_state[] = { "archive",    "backup-label", "signed",    "clone-places",
                                            "rewind-wal", "rewind-again", "unfinished" };
    static const char *const of_runtime[] = { "rewound", "rewind-again", "foreign-timeline", "start-error",
                                              "fence-error" };
    const struct pg_config *config = &work->config;
    const struct path member = path_of("%s/member", config->state_directory);

    int failed =
        switch_rename(path_of("%s/doubted", config->state_directory).text, kept_doubted(work, layout).text, err);
    for (size_t i = 0; i < ARRAY_LEN(of_state) && !failed; i++)
        failed = file_tree_remove(path_of("%s/%s", config->state_directory, of_state[i]).text, err);
    for (size_t i = 0; i < ARRAY_LEN(of_runtime); i++)
        (void)unlink(path_of("%s/%s-%" PRId32, config->runtime_directory, of_runtime[i], config->node_id).text);
    if (!failed && file_exists(member.text))
        failed = state_file_write(member.text, path_of("system %" PRIx64 "\n", layout->system).text, NULL, err);
    return failed ? failed : switch_write_links(work, layout, err);
}

static void switch_translate(const struct layout *layout, const char *value, char *ret)
{
    AUTO(buf) text;

    buf_init(&text, PATH_SIZE);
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
        (void)chmod(data->final.text, found.st_mode & 0750);
    for (const struct place *place = layout->places; place < layout->places + layout->count && !failed; place++) {
        if (!place->candidate.text[0] || place_is_shared(place))
            continue;
        if (!place_travels(layout, place))
            failed = switch_move(layout, place, place->candidate.text, place->final.text, err);
        if (!failed && file_exists(place->candidate.text))
            failed = kept_remove_tree(place->candidate.text, err);
    }
    if (!failed)
        failed = switch_relink(layout, data->final.text, false, err);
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
        failed = file_tree_remove(layout->places[PLACE_WAL].candidate.text, err);
    return failed ? failed : file_tree_remove(data->candidate.text, err);
}

static int switch_complete(struct work *work, const struct layout *layout, struct err *err)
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

int generation_go_on(struct work *work, struct err *err)
{
    struct layout *layout;

    int failed = layout_read(work, &layout, err);
    if (failed || layout->generation == 0)
        return failed == -ERR_NOT_FOUND ? 0 : failed;
    return switch_complete(work, layout, err);
}

/* --- the beginning --- */

/* As daemon/membership/identity.c writes it. */
static int switch_write_identity(const struct work *work, const char *directory, struct err *err)
{
    const struct path text = path_of("cluster %" PRIx64 "\nnode %" PRIx32 "\ndirectory %" PRIx64 "\n",
                                     work->order.cluster_id, (uint32_t)work->config.node_id, work->order.directory.no);

    int failed = state_file_write(path_of("%s/raftmgr.id", directory).text, text.text, NULL, err);
    data_directory_adapt_modes(directory);
    return failed;
}

static bool switch_has_candidate(const struct work *work, struct layout **ret)
{
    return layout_read(work, ret, NULL) == 0 && (*ret)->made != 0 && (*ret)->made == work->order.made.id &&
           work->order.directory.no != 0 &&
           programs_major((*ret)->places[PLACE_DATA].candidate.text) == work->order.made.major;
}

/* A control file begins with the system identifier. */
static bool switch_finds_foreign_data(const struct work *work)
{
    char bytes[sizeof(uint64_t) + 1];
    const struct path control = path_of("%s/global/pg_control", work->config.data_directory);
    bool foreign = file_read_start(AT_FDCWD, control.text, bytes, sizeof bytes) == sizeof(uint64_t);

    for (uint32_t i = 0; i < work->order.branch_count; i++)
        foreign = foreign && memcmp(bytes, &work->order.branches[i].system_identifier, sizeof(uint64_t)) != 0;
    return foreign;
}

static int switch_prepare(struct work *work, struct layout **ret, struct err *err)
{
    struct places places;
    bool has_data = switch_has_candidate(work, ret);

    int failed = has_data ? layout_add_tablespaces(work, *ret, err) : generation_discard(work, err);
    if (!failed && !has_data)
        failed = places_open(work, work->order.made.major, &places, err);
    if (failed)
        return failed;
    struct layout *layout = *ret;
    places_describe(work, layout, &places);
    failed = layout_check_free(work, layout, err);
    if (!failed)
        failed = candidate_stop(work, &places, err);
    if (!failed)
        failed = places_copy_own(work, layout, err);
    if (!failed && has_data)
        failed = switch_write_identity(work, places.data.text, err);
    layout->has_data = has_data;
    layout->foreign = switch_finds_foreign_data(work);
    layout->made = work->order.made.id;
    layout->system = work->order.made.system_identifier;
    layout->generation = work->order.generation;
    return failed;
}

int generation_switch(struct work *work, struct err *err)
{
    static struct generation_file file;
    struct layout *layout;

    if (work->order.generation == 0 || work->order.made.major == 0)
        return err_set(err, ERR_USAGE, "a switch needs a generation and its version");
    int failed = generation_go_on(work, err);
    if (!failed)
        failed = generation_file_read(work->config.state_directory, &file, err);
    if (failed)
        return failed;
    if (file.no == work->order.generation && file.made == work->order.made.id) {
        work->result.has_candidate = file.has_data && programs_major(work->config.data_directory) != 0;
        bool named = work->result.has_candidate && work->order.directory.no != 0;
        return named ? switch_write_identity(work, work->config.data_directory, err) : 0;
    }
    if (server_signal(work->config.data_directory, 0, NULL) > 0)
        return err_set(err, ERR_REFUSED, "PostgreSQL still runs in '%s': stop it", work->config.data_directory);
    failed = switch_prepare(work, &layout, err);
    if (!failed)
        failed = layout_write(work, layout, err);
    if (failed)
        return failed;
    work->result.has_candidate = layout->has_data;
    return switch_complete(work, layout, err);
}
