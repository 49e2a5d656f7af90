/* clone_places.c - empties the directories for a copy, without losing what is in them. See clone_places.h. */
#include "pg/clone/clone_places.h"

#include <errno.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/shell.h"
#include "base/state_file.h"
#include "pg/clone/clone.h"
#include "pg/connections/programs.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_place.h"
#include "pg/files/former_note.h"
#include "pg/files/unfinished.h"
#include "pg/files/volumes.h"

#define ASIDE_TRIES 100
#define NOTE_BYTES_MAX (CLONE_OUTSIDE_MAX * PATH_SIZE + 1)

void clone_places_init(struct clone_places *places, const char *data_directory, const char *waldir)
{
    places->data_bytes = 0;
    places->discard = places->moves_foreign = places->forgets_mounts = false;
    places->outside_count = waldir[0] ? 1 : 0;
    (void)text_copy(places->data_directory, PATH_SIZE, data_directory);
    (void)text_copy(places->outside[0].path, PATH_SIZE, waldir);
    places->outside[0].bytes = 0;
    places->outside[0].own = places->outside[0].nested = false;
    data_directory_follow_links(places->outside[0].path);
}

/* Takes OLD from a line of the mapping as pg_basebackup does: without "\\" before "=", and without slashes at the end.
 * Returns the place behind the "=". */
static const char *clone_places_take_old(const char *line, char *ret_old)
{
    size_t used = 0;

    for (; *line && *line != '\n' && *line != '='; line++) {
        line += line[0] == '\\' && line[1] == '=';
        if (used + 1 < PATH_SIZE)
            ret_old[used++] = *line;
    }
    while (used > 1 && ret_old[used - 1] == '/')
        used--;
    ret_old[used] = '\0';
    return line + (*line == '=');
}

static void clone_places_map(const char *directory, const char *mapping, char *ret_path)
{
    char old[PATH_SIZE];

    (void)text_copy(ret_path, PATH_SIZE, directory);
    for (const char *at = mapping; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        at = clone_places_take_old(at, old);
        if (strcmp(old, directory) == 0)
            (void)snprintf(ret_path, PATH_SIZE, "%.*s", (int)strcspn(at, "\n"), at);
    }
    data_directory_follow_links(ret_path);
}

int clone_places_keep(char *mapping, const char *old, const char *new, struct err *err)
{
    char mapped[PATH_SIZE];
    size_t used = strlen(mapping);

    for (const char *at = mapping; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        at = clone_places_take_old(at, mapped);
        if (strcmp(mapped, old) == 0)
            return 0;
    }
    if (strcmp(old, new) == 0)
        return 0;
    const char *between = used > 0 && mapping[used - 1] != '\n' ? "\n" : "";
    bool fits = snprintf(mapping + used, SETTING_TEXT_SIZE - used, "%s%s=%s", between, old, new) <
                (int)(SETTING_TEXT_SIZE - used);
    return fits && !strchr(old, '=') && !strchr(new, '=')
               ? 0
               : err_set(err, ERR_REFUSED, "set tablespace_mapping for '%s'", old);
}

int clone_places_add(struct clone_places *places, const char *row, const char *mapping, struct err *err)
{
    char *directory;
    uint64_t bytes = strtoull(row, &directory, 10);

    directory += strspn(directory, " ");
    if (directory[0] != '/') {
        places->data_bytes += bytes;
        return 0;
    }
    if (places->outside_count == CLONE_OUTSIDE_MAX)
        return err_set(err, ERR_REFUSED, "a clone takes %d tablespaces, a WAL directory included: the source has more",
                       CLONE_OUTSIDE_MAX);
    struct clone_outside *outside = &places->outside[places->outside_count++];
    outside->bytes = bytes;
    outside->own = false;
    clone_places_map(directory, mapping, outside->path);
    size_t length = strlen(places->data_directory);
    outside->nested = strncmp(outside->path, places->data_directory, length) == 0 && outside->path[length] == '/' &&
                      strcmp(strrchr(outside->path, '/'), strrchr(directory, '/')) == 0;
    return 0;
}

void clone_places_recall(struct clone_places *places, const struct pg_config *config)
{
    for (unsigned i = 0; i < places->outside_count; i++)
        places->outside[i].own = volumes_had(config, places->outside[i].path);
}

/* --- checks --- */

int clone_directory(const char *data_directory, enum clone_directory *ret, struct err *err)
{
    int left = data_place_count_processes(data_directory, err);
    int has_data = left < 0 ? left : data_place_has_entries(data_directory, true, err);

    if (has_data < 0)
        return has_data;
    *ret = !file_exists(data_directory)         ? CLONE_DIRECTORY_ABSENT
           : left > 0                           ? CLONE_DIRECTORY_RUNNING
           : !has_data                          ? CLONE_DIRECTORY_EMPTY
           : programs_major(data_directory) > 0 ? CLONE_DIRECTORY_POSTGRES
                                                : CLONE_DIRECTORY_OTHER;
    return 0;
}

/* The link of this data directory that leads to the directory: pg_wal, or that of a tablespace. "": there is none. */
static struct path clone_places_find_link(const struct clone_places *places, const char *path)
{
    for (AUTO(data_links) links = data_links_of(places->data_directory); data_links_next(&links);)
        if (file_read_link(links.path.text).text[0] && file_exists(path) && file_is_same(links.path.text, path))
            return links.path;
    return (struct path){ "" };
}

static bool clone_places_is_own(const struct clone_places *places, const struct clone_outside *outside)
{
    return outside->own || clone_places_find_link(places, outside->path).text[0];
}

/* Base backups of this node would fail at a directory that PostgreSQL may not read. */
static int clone_places_check_lost_found(const char *data_directory, struct err *err)
{
    const struct path path = path_of("%s/lost+found", data_directory);

    if (!file_exists(path.text) || access(path.text, R_OK | X_OK) == 0)
        return 0;
    return err_set(err, ERR_REFUSED,
                   "'%s' cannot be read, so no other node could be cloned from this one: set data_directory to a "
                   "directory below '%s'",
                   path.text, data_directory);
}

static struct path clone_places_note_path(const struct pg_config *config)
{
    return our_file_path(OUR_FILE_CLONE_PLACES, config->state_directory);
}

static bool clone_places_is_noted(const char *note, const char *path)
{
    size_t length = strlen(path);

    for (const char *at = note; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        if (strcspn(at, "\n") == length && strncmp(at, path, length) == 0)
            return true;
    }
    return false;
}

/* The entries of a data directory that cannot be renamed are moved one by one. None of them may be a mount point. */
static int clone_places_check_entries(const char *data_directory, struct err *err)
{
    if (!clone_paths_is_fixed(data_directory))
        return 0;
    for (AUTO(folder) folder = folder_of(data_directory); folder_next(&folder);)
        if (folder.name[0] != '.' && !clone_paths_is_foreign(folder.name) && clone_paths_is_fixed(folder.path.text))
            return err_set(err, ERR_REFUSED,
                           "'%s' cannot be moved, and '%s' cannot be renamed: mount it outside (the settings waldir "
                           "and tablespace_mapping say where)",
                           folder.path.text, data_directory);
    return 0;
}

/* A directory with files that are not this node's may be in use by another server. */
static int clone_places_check_outside(const struct clone_places *places, const struct clone_outside *outside,
                                      const char *note, struct err *err)
{
    const char *path = outside->path;
    int entries = data_place_has_entries(path, false, err);

    if (clone_paths_is_fixed(path) && data_place_has_entries(path_of("%s/" CLONE_OLD, path).text, false, NULL) > 0)
        return err_set(err, ERR_REFUSED,
                       "directory '%s' must be empty before a clone, and has data of an upgrade or a restore: end "
                       "that with --finish or --cancel",
                       path_brief(path, 80).text);
    if (entries <= 0 || clone_places_is_noted(note, path))
        return entries < 0 ? entries : 0;
    bool own = clone_places_is_own(places, outside);
    bool fixed = clone_paths_is_fixed(path);
    if (!own && !places->moves_foreign && !fixed)
        return err_set(err, ERR_REFUSED,
                       "directory '%s' is not empty, and its files are not this node's: set tablespace_mapping or "
                       "waldir, or let the clone rename it, by --set-aside-foreign",
                       path_brief(path, 80).text);
    bool is_top = file_exists(path_of("%s/lost+found", path).text);
    if (!fixed || (own && places->discard && !is_top))
        return 0;
    return err_set(err, ERR_REFUSED, "directory '%s' must be empty before a clone, and cannot be renamed: %s",
                   path_brief(path, 80).text,
                   own && !is_top ? "run " DISCARD_COMMAND : "set tablespace_mapping or waldir to another one");
}

/* Checks that this user can write in the directory, or create it. Only an operator can correct that. */
static int clone_places_check_access(const char *directory, struct err *err)
{
    struct path existing = path_of("%s", directory);

    while (!file_exists(existing.text) && strlen(existing.text) > 1)
        existing = path_parent(existing.text);
    if (access(existing.text, W_OK | X_OK) == 0)
        return 0;
    if (errno != EACCES)
        return err_set(err, ERR_REFUSED, "could not write in directory '%s': %s", existing.text, strerror(errno));
    struct stat found;
    if (stat(existing.text, &found) == 0 && found.st_uid == geteuid())
        return err_advise(err, ERR_REFUSED, advice_here("chmod u+rwx %s", shell_word(existing.text).text),
                          "no permission for a directory. To correct its mode, run");
    const struct passwd *user = getpwuid(geteuid());
    return err_advise(err, ERR_REFUSED,
                      advice_here("mkdir -p %s && chown %s: %s", shell_word(directory).text,
                                  shell_word(user ? user->pw_name : "postgres").text, shell_word(directory).text),
                      "no permission for a directory. As root, run");
}

int clone_places_check(const struct clone_places *places, const struct pg_config *config, struct err *err)
{
    const struct path path = clone_places_note_path(config);
    /* The place of an unfinished copy becomes free first. A restore goes on there, and needs room for the rest only. */
    bool unfinished =
        unfinished_is_our_clone(config) || (clone_is_restore(&config->clone) && unfinished_has_place(config));
    AUTO(buf) note = { 0 };

    bool noted = unfinished && state_file_read(path.text, &note, NULL) == 0;
    int failed = state_file_check(path.text, err);
    if (!failed)
        failed = unfinished_check(config, err);
    if (!failed)
        failed = volumes_check_mounted(places->forgets_mounts ? NULL : config, places->data_directory, err);
    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        failed = volumes_check_mounted(places->forgets_mounts ? NULL : config, places->outside[i].path, err);
    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        if (places->outside[i].nested && !clone_is_restore(&config->clone))
            failed = err_set(err, ERR_REFUSED,
                             "pg_basebackup cannot put a tablespace into the data directory: set tablespace_mapping, "
                             "so that '%s' lies outside",
                             path_brief(places->outside[i].path, 100).text);
    if (!failed)
        failed = clone_places_check_access(places->data_directory, err);
    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        failed = clone_places_check_access(places->outside[i].path, err);
    if (!failed)
        failed = clone_places_check_lost_found(places->data_directory, err);
    if (!failed)
        failed = clone_places_check_entries(places->data_directory, err);
    if (!failed && !unfinished)
        failed = clone_places_check_room(places, places->data_directory, err);
    for (unsigned i = 0; i < places->outside_count && !failed; i++) {
        failed = clone_places_check_outside(places, &places->outside[i], noted ? (const char *)note.bytes : "", err);
        if (!failed && !unfinished)
            failed = clone_places_check_room(places, places->outside[i].path, err);
    }
    return failed;
}

bool clone_places_has_outside(const struct clone_places *places)
{
    for (unsigned i = 0; i < places->outside_count; i++) {
        if (data_place_has_entries(places->outside[i].path, false, NULL) > 0)
            return true;
    }
    return false;
}

/* --- setting aside --- */

/* The first name for old data has no number behind the suffix. */
static struct path clone_places_aside(const char *directory, const char *suffix, int number)
{
    return clone_paths_aside(directory, number == 1 ? suffix : text_of("%s.%d", suffix, number).text);
}

/* Finds a free one. */
static int clone_places_name_aside(const char *directory, const char *suffix, struct path *ret_aside, struct err *err)
{
    for (int i = 1; i < ASIDE_TRIES; i++) {
        *ret_aside = clone_places_aside(directory, suffix, i);
        if (!file_exists(ret_aside->text))
            return 0;
    }
    return err_set(err, ERR_REFUSED, "there is no free name beside '%s'", directory);
}

static int clone_places_move(const char *from, const char *to, bool by_entries, struct err *err)
{
    int failed = by_entries ? file_make_directory(to, 0700 | FILE_PARENTS | FILE_SYNC, err) : 0;

    return failed ? failed : data_place_move(from, to, (struct data_move){ .by_entries = by_entries }, err);
}

/* A try that has died after the rename has left the old data's link where the copy will be, or unsynced. */
static int clone_places_mend_link(const struct clone_places *places, const char *path, const char *suffix,
                                  struct err *err)
{
    struct path aside = { "" };
    int failed = 0;

    for (int i = 1; i < ASIDE_TRIES && file_exists(clone_places_aside(path, suffix, i).text); i++)
        aside = clone_places_aside(path, suffix, i);
    for (AUTO(data_links) links = data_links_of(places->data_directory); aside.text[0] && data_links_next(&links);) {
        const struct path target = file_read_link(links.path.text);
        if (!failed && (strcmp(target.text, path) == 0 || strcmp(target.text, aside.text) == 0))
            failed = file_symlink(aside.text, links.path.text, FILE_SYNC, err);
    }
    return failed;
}

static int clone_places_set_outside_aside(const struct clone_places *places, const struct clone_outside *outside,
                                          const char *suffix, struct err *err)
{
    const struct path link = clone_places_find_link(places, outside->path);
    bool foreign = !link.text[0] && !outside->own;
    struct path aside;

    if (!file_exists(outside->path))
        return clone_places_mend_link(places, outside->path, suffix, err);
    /* A directory that cannot be renamed still contains what was given up. That is removed in the next stage. */
    int entries = data_place_has_entries(outside->path, clone_paths_is_fixed(outside->path), err);
    if (entries <= 0 || (foreign && !places->moves_foreign))
        return entries < 0 ? entries : 0; /* what is not this node's stays, and pg_basebackup refuses it */
    const struct path name = text_of("%s%s", foreign ? "foreign-" : "", suffix); /* no cleanup removes these */
    int failed = clone_places_name_aside(outside->path, name.text, &aside, err);
    if (!failed)
        failed = clone_places_move(outside->path, aside.text, false, err);
    return failed || !link.text[0] ? failed : file_symlink(aside.text, link.text, FILE_SYNC, err);
}

int clone_places_set_aside(const struct clone_places *places, const char *suffix, struct path *ret_aside,
                           struct err *err)
{
    const char *data_directory = places->data_directory;
    /* This has a name of its own, so that an interrupted move goes on where it was. */
    const struct path moving = path_of("%s/" CLONE_MOVING, data_directory);
    bool fixed = clone_paths_is_fixed(data_directory);

    ret_aside->text[0] = '\0';
    int failed = data_place_check_stopped(data_directory, err);
    /* The directories outside come first, because the links to them are still in their place. */
    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        failed = clone_places_set_outside_aside(places, &places->outside[i], suffix, err);
    if (!failed && fixed) /* the last try may have died before this sync */
        failed = file_sync(path_parent(moving.text).text, FILE_IF_THERE, err);
    if (failed || (data_place_has_entries(data_directory, true, NULL) <= 0 && !(fixed && file_exists(moving.text))))
        return failed;
    failed = clone_places_name_aside(data_directory, suffix, ret_aside, err);
    if (!failed && fixed)
        failed = clone_places_move(data_directory, moving.text, true, err);
    return failed ? failed : clone_places_move(fixed ? moving.text : data_directory, ret_aside->text, false, err);
}

/* --- unfinished copies --- */

int clone_places_begin(const struct clone_places *places, const struct pg_config *config, struct token token,
                       struct err *err)
{
    const struct path path = clone_places_note_path(config);
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = NOTE_BYTES_MAX };

    /* A restore that goes on finds its own files in the directories that it has noted. */
    bool goes_on = unfinished_has_place(config) && state_file_read(path.text, &old, NULL) == 0;
    for (unsigned i = 0; i < places->outside_count; i++) {
        bool noted = goes_on && clone_places_is_noted((const char *)old.bytes, places->outside[i].path);
        if (!noted && data_place_has_entries(places->outside[i].path, false, NULL) != 0)
            continue; /* these files are not the copy's, and must never be removed */
        buf_add(&text, places->outside[i].path);
        buf_put(&text, "\n", 1);
    }
    buf_put_u8(&text, 0);
    int failed = text.failed ? err_set(err, ERR_MEMORY, "out of memory")
                             : state_file_write(path.text, (const char *)text.bytes, NULL, err);
    return failed ? failed : unfinished_begin_clone(config, token, err);
}

int clone_places_end(const struct pg_config *config, struct err *err)
{
    int failed = former_note_remove(config, err);

    /* The note has a meaning only with the mark. A mark without its note would leave the files outside for ever. */
    if (!failed)
        failed = unfinished_clear(config, err);
    return failed ? failed : file_remove(clone_places_note_path(config).text, err);
}

static int clone_places_discard_one(const char *path, struct err *err)
{
    bool fixed = clone_paths_is_fixed(path);

    int entries = data_place_has_entries(path, false, err);
    if (entries <= 0)
        return entries;
    if (fixed) /* pg_rewind brings an empty one from its source */
        (void)file_drop_directory(path_of("%s/" CLONE_OLD, path).text, NULL);
    return clone_places_move(path, clone_paths_remains(path).text, fixed, err);
}

int clone_places_give_up(const struct clone_places *places, struct err *err)
{
    int failed = 0;

    assert(places->discard);
    for (unsigned i = 0; i < places->outside_count && !failed; i++)
        if (clone_places_is_own(places, &places->outside[i]))
            failed = clone_places_discard_one(places->outside[i].path, err);
    return failed ? failed : clone_places_discard_one(places->data_directory, err);
}

int clone_places_discard(const struct clone_places *places, const struct pg_config *config, struct err *err)
{
    const struct path copy = clone_paths_copy(places->data_directory);
    const struct path remains = clone_paths_remains(places->data_directory);
    AUTO(buf) note = { 0 };

    int failed = state_file_read(clone_places_note_path(config).text, &note, err);
    if (failed == -ERR_NOT_FOUND)
        failed = 0;
    for (unsigned i = 0; i < places->outside_count && !failed && note.length > 0; i++)
        if (clone_places_is_noted((const char *)note.bytes, places->outside[i].path))
            failed = clone_places_discard_one(places->outside[i].path, err);
    if (failed || strcmp(copy.text, places->data_directory) == 0)
        return failed ? failed : clone_places_move(copy.text, remains.text, false, err);
    /* Inside: the copy may be moved up already, or in part. */
    failed = file_make_directory(remains.text, 0700, err);
    if (!failed && unfinished_names(config, places->data_directory))
        failed = clone_places_move(places->data_directory, remains.text, true, err);
    return failed ? failed : clone_places_move(copy.text, path_of("%s/copy", remains.text).text, false, err);
}

int clone_places_remove_remains(const struct clone_places *places, void (*removes)(const char *path), struct err *err)
{
    int failed = 0;

    for (unsigned i = 0; i <= places->outside_count && !failed; i++) {
        const struct path remains =
            clone_paths_remains(i < places->outside_count ? places->outside[i].path : places->data_directory);
        if (removes && file_exists(remains.text))
            removes(remains.text);
        failed = data_place_remove(remains.text, err);
    }
    return failed;
}

static int clone_places_undo_one(const struct clone_places *places, const char *path, struct err *err)
{
    int failed = data_place_remove(clone_paths_remains(path).text, err);

    if (!failed && !clone_places_find_link(places, path).text[0])
        failed = clone_places_discard_one(path, err);
    return failed ? failed : data_place_remove(clone_paths_remains(path).text, err);
}

int clone_places_undo_outside(const struct pg_config *config, const char *suffix, struct err *err)
{
    struct clone_places places;
    AUTO(buf) note = { 0 };
    int failed = 0;

    clone_places_init(&places, config->data_directory, "");
    for (AUTO(data_links) links = data_links_of(config->data_directory); !failed && data_links_next(&links);) {
        const struct path target = file_read_link(links.path.text);
        if (target.text[0] == '/' && !file_exists(target.text))
            failed = clone_places_mend_link(&places, target.text, suffix, err);
    }
    if (failed || !file_exists(clone_places_note_path(config).text))
        return failed;
    failed = state_file_read(clone_places_note_path(config).text, &note, err);
    for (const char *at = (const char *)note.bytes; !failed && *at; at += strcspn(at, "\n"), at += *at == '\n') {
        const struct path path = path_of("%.*s", (int)strcspn(at, "\n"), at);
        if (path.text[0] == '/')
            failed = clone_places_undo_one(&places, path.text, err);
    }
    return failed ? failed : file_remove(clone_places_note_path(config).text, err);
}

/* pg_basebackup leaves the mode of a directory that was there. The source has given the label the mode of its files. */
static int clone_places_take_mode(const struct clone_places *places, const char *copy, struct err *err)
{
    struct stat found;

    if (stat(path_of("%s/backup_label", copy).text, &found) < 0 ||
        ((found.st_mode & 0777) != 0640 && (found.st_mode & 0777) != 0600))
        return 0;
    mode_t mode = found.st_mode & S_IRGRP ? 0750 : 0700;
    for (unsigned i = 0; i < places->outside_count; i++)
        (void)file_set_mode(places->outside[i].path, mode, NULL); /* PostgreSQL runs with any mode there */
    return file_set_mode(copy, mode, err);
}

int clone_places_install(const struct clone_places *places, const struct pg_config *config, struct err *err)
{
    const struct path copy = clone_paths_copy(places->data_directory);
    struct stat made;

    int failed = file_exists(copy.text) ? clone_places_take_mode(places, copy.text, err) : 0;
    if (failed || !file_exists(copy.text) || strcmp(copy.text, places->data_directory) == 0)
        return failed;
    if (stat(copy.text, &made) < 0)
        return err_set_errno(err, errno, "could not look at directory '%s'", copy.text);
    failed = file_set_mode(places->data_directory, made.st_mode & 0777, err);  /* PostgreSQL demands this mode */
    (void)file_drop_directory(path_of("%s/" CLONE_OLD, copy.text).text, NULL); /* the source's: empty in a copy */
    /* From now on the mark names the data directory, where nothing but the copy will be. */
    if (!failed)
        failed = unfinished_move_mark(config, err);
    if (!failed)
        failed = clone_places_move(copy.text, places->data_directory, true, err);
    return failed ? failed : file_drop_directory(copy.text, err);
}
