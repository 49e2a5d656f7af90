/* layout_choose.c - chooses the programs and the directories of the next generation. See layout.h. */
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/writable.h"
#include "pg/connections/programs.h"
#include "pg/connections/server_signal.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_place.h"
#include "pg/files/volumes.h"
#include "worker/kept.h"

#define DEBIAN_CONFIG "/etc/postgresql"
#define NAME_ROOM 64 /* that raftmgr adds to a path */

/* The length of what stands before a version in a name such as "15", "pgsql-15" or "pg15_wal"; -1: it has none. */
static int choose_find_major(const char *name, uint64_t major)
{
    static const char *const words[] = {
        "", "pg", "pgsql", "postgres", "postgresql", "data", "pgdata", "wal", "pgwal"
    };

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        size_t length = strlen(words[i]);
        if (strncmp(name, words[i], length) != 0)
            continue;
        length += length > 0 && (name[length] == '-' || name[length] == '_');
        const char *digits = name + length;
        if (strspn(digits, "0123456789") == 2 && strchr("/-_", digits[2]) && strtoul(digits, NULL, 10) == major)
            return (int)length;
    }
    return -1;
}

/* The path with the next version in place of the present one. It stays as it is if it names none. */
static struct path choose_rename(const struct layout *layout, const char *path)
{
    struct path renamed = path_of("%s", path);

    for (const char *at = strchr(path, '/'); at; at = strchr(at + 1, '/')) {
        int before = choose_find_major(at + 1, layout->major_was);
        if (before >= 0)
            renamed = path_of("%.*s%" PRIu64 "%s", (int)(at + 1 - path) + before, path, layout->major, at + before + 3);
    }
    return renamed;
}

static bool choose_has_programs(const struct layout *layout, const char *bindir)
{
    unsigned major = 0;

    return bindir[0] == '/' && access(path_of("%s/postgres", bindir).text, X_OK) == 0 &&
           programs_version(bindir, &major, NULL) == 0 && major == layout->major;
}

static int choose_programs(const struct work *work, struct layout *layout, struct err *err)
{
    const char *given = work->order.wish.bindir;
    const struct place *config = &layout->places[PLACE_CONFIG];
    char present[PATH_SIZE] = "";
    unsigned major = programs_major(work->config.data_directory);

    (void)programs_find(work->config.bindir, work->config.data_directory, present, NULL);
    if (major == 0 && path_is_within(config->present.text, DEBIAN_CONFIG))
        major = (unsigned)strtoul(path_name(path_parent(config->present.text).text), NULL, 10);
    if (major == 0 && present[0])
        (void)programs_version(present, &major, NULL);
    layout->major_was = major;
    const struct path tried[] = { path_of("%s", given), path_of("%s", present), choose_rename(layout, present),
                                  path_of("/usr/lib/postgresql/%" PRIu64 "/bin", layout->major),
                                  path_of("/usr/pgsql-%" PRIu64 "/bin", layout->major) };
    for (size_t i = 0; i < ARRAY_LEN(tried); i++) {
        layout->bindir = tried[i];
        if (choose_has_programs(layout, tried[i].text))
            return 0;
    }
    if (given[0])
        return err_set(err, ERR_REFUSED,
                       "'%s' does not have the binaries of PostgreSQL %" PRIu64 ": install them there", given,
                       layout->major);
    return err_set(err, ERR_REFUSED,
                   "the binaries of PostgreSQL %" PRIu64
                   " were not found: install them, or name their directory by --bindir",
                   layout->major);
}

/* The mount point that the path lies on, or would lie on. No link crosses one, also not of the same device. */
static struct path choose_find_mount(const char *path)
{
    struct path at = path_of("%s", path);
    char real[PATH_MAX] = "/";

    while (at.text[1] && !realpath(at.text, real))
        at = path_parent(at.text);
    at = path_of("%s", at.text[1] ? real : "/");
    while (at.text[1] && !file_is_mount_point(at.text) && !file_begins_device(at.text))
        at = path_parent(at.text);
    return at;
}

static int choose_refuse_taken(const struct layout *layout, const struct place *place, struct err *err)
{
    const struct path config = choose_rename(layout, layout->places[PLACE_CONFIG].present.text);

    if (path_is_within(config.text, DEBIAN_CONFIG) && file_exists(path_of("%s/postgresql.conf", config.text).text))
        return err_set(err, ERR_REFUSED,
                       "the cluster %" PRIu64
                       "/%s exists already: if nobody needs it, run \"pg_dropcluster --stop %" PRIu64
                       " %s\"; otherwise give it another name by pg_renamecluster",
                       layout->major, path_name(config.text), layout->major, path_name(config.text));
    return err_set(err, ERR_REFUSED,
                   "directory '%s' is needed for PostgreSQL %" PRIu64 ", and is not empty: move it away",
                   place->final.text, layout->major);
}

int layout_check_free(const struct work *work, const struct layout *layout, struct err *err)
{
    for (const struct place *place = layout->places; place < layout->places + PLACE_TABLESPACES; place++) {
        if (!place_moves(place))
            continue;
        if (data_place_has_entries(place->final.text, true, NULL) != 0 && !kept_has(work, place->final.text))
            return choose_refuse_taken(layout, place, err);
        if (server_signal(place->final.text, 0, NULL) > 0)
            return err_set(err, ERR_REFUSED, "a PostgreSQL server runs in the old data '%s': stop it",
                           place->final.text);
    }
    return 0;
}

/* The place gets the next version into its name, if it can be made there and nothing that stays lies in it. */
static void choose_final(const struct work *work, const struct layout *layout, struct place *place)
{
    const struct path renamed = choose_rename(layout, place->present.text);
    const struct path real = layout_follow(renamed.text);
    bool config = place == &layout->places[PLACE_CONFIG];

    place->final = place->present;
    if (!config && (place_is_nested(layout, &layout->places[PLACE_WAL]) || clone_paths_has_old(place->present.text)))
        return;
    if (strcmp(renamed.text, place->present.text) == 0 || strcmp(real.text, place->present.text) == 0 ||
        !writable_path(real.text, true) || path_is_within(work->config.state_directory, place->present.text))
        return;
    /* All in it is copied, and removed in the end. Elsewhere than in /etc it may hold much more than a configuration.
     */
    if (config && !strstr(place->present.text, "/etc/") &&
        !file_exists(path_of("%s/start.conf", place->present.text).text))
        return;
    if (config ? path_is_within(layout->places[PLACE_DATA].present.text, place->present.text)
               : path_is_within(work->config_path, place->present.text) ||
                     strcmp(choose_find_mount(real.text).text, choose_find_mount(place->present.text).text) != 0)
        return;
    /* A link says where the operator wants the data. */
    if (strncmp(place->named.text, place->present.text, strlen(place->present.text)) != 0)
        return;
    place->named = renamed;
    place->final = real;
}

static void choose_aside(const struct work *work, const struct layout *layout, struct place *place, const char *beside,
                         bool inside)
{
    bool shares = layout->kind == CHANGE_UPGRADE && work->order.task != WORK_SWITCH;
    const struct path which =
        beside == place->final.text ? path_of("%s", "") : path_of("-%d", (int)(place - layout->places));

    for (uint64_t number = layout->change; number == layout->change || file_exists(place->aside.text); number++)
        place->aside = inside
                           ? layout_beside(beside, true,
                                           path_of("%s%" PRIu64, shares ? CLONE_OLD_UPGRADED : "before-", number).text)
                           : path_of("%s.before-%" PRIu64 "%s", beside, number, which.text);
}

static struct path choose_outer(const struct layout *layout, const struct place *place)
{
    return path_of("%s%s", layout_beside_data(layout, LAYOUT_OUTER).text, place->final.text);
}

static int choose_candidate(const struct work *work, const struct layout *layout, struct place *place, struct err *err)
{
    const char *final = place->final.text;
    bool inside =
        clone_paths_is_fixed(final) || (place == layout->places && place_is_nested(layout, &layout->places[PLACE_WAL]));

    if (strlen(final) + NAME_ROOM >= PATH_SIZE || strpbrk(final, "\t\n") || strpbrk(place->named.text, "\t\n"))
        return err_set(err, ERR_REFUSED, "the path '%s' is too long, or has a tab: use another one", final);
    if (!writable_path(final, true))
        return err_set(err, ERR_REFUSED, "directory '%s' cannot be written or made: make it for PostgreSQL's user",
                       final);
    const struct place *data = &layout->places[PLACE_DATA];
    bool outer = inside && place != data && !place_is_fixed(data) &&
                 strcmp(choose_find_mount(final).text, choose_find_mount(data->final.text).text) == 0;
    place->candidate = outer ? choose_outer(layout, place) : layout_beside(final, inside, LAYOUT_NEXT);
    choose_aside(work, layout, place, outer ? data->final.text : final, inside && !outer);
    return volumes_check_mounted(&work->config, final, err);
}

/* Where a link of the data directory leads; by the last note of raftmgrd if the directory is lost. "": it is none. */
static struct path choose_read_link(const struct work *work, const char *name, uint32_t oid)
{
    const struct path link = path_of("%s/%s", work->config.data_directory, name);
    char links[SETTING_TEXT_SIZE];
    char target[PATH_MAX] = "";

    if (readlink(link.text, target, sizeof target - 1) > 0 && target[0] != '/' && !realpath(link.text, target))
        target[0] = '\0';
    volumes_read_links(&work->config, links);
    if (!file_exists(link.text) && !volumes_find_link(links, oid, target) && oid == 0)
        return path_of("%s", work->config.clone.waldir);
    return path_of("%s", target);
}

static void choose_nested(const struct layout *layout, struct place *place)
{
    const struct place *data = &layout->places[PLACE_DATA];
    const char *below = place->present.text + strlen(data->present.text);

    place->named = place->final = path_of("%s%s", data->final.text, below);
    place->aside = path_of("%s%s", place_moves(data) ? data->present.text : data->aside.text, below);
    place->candidate = choose_outer(layout, place);
}

static int choose_add_tablespace(const struct work *work, struct layout *layout, uint32_t oid, const char *named,
                                 struct place **ret, struct err *err)
{
    const struct path real = layout_follow(named);
    struct place *place = layout->places + PLACE_TABLESPACES;

    while (place < layout->places + layout->count && strcmp(place->present.text, real.text) != 0)
        place++;
    *ret = place;
    if (place < layout->places + layout->count)
        return 0;
    if (layout->count == LAYOUT_PLACES_MAX)
        return err_set(err, ERR_REFUSED, "there are more than %d tablespaces", LAYOUT_PLACES_MAX - PLACE_TABLESPACES);
    *place = (struct place){ .oid = oid, .named = path_of("%s", named), .present = real, .final = real };
    int failed = choose_candidate(work, layout, place, err);
    if (place_travels(layout, place))
        choose_nested(layout, place);
    if (layout->kind == CHANGE_UPGRADE)
        place->candidate = real;
    bool own = choose_read_link(work, path_of("pg_tblspc/%" PRIu32, oid).text, oid).text[0];
    for (AUTO(folder) folder = folder_of(real.text); !failed && folder_next(&folder);)
        if (layout_is_folder_of(folder.name, layout->major) && (!own || layout->major != layout->major_was))
            failed =
                err_set(err, ERR_REFUSED, "'%s' is needed for a tablespace, and is not this node's: move it away%s",
                        folder.path.text, own ? "" : ", or set tablespace_mapping");
    layout->count += !failed;
    return failed;
}

static int choose_add_own_tablespace(const struct work *work, struct layout *layout, const char *name, struct err *err)
{
    uint32_t oid = (uint32_t)strtoul(name, NULL, 10);
    const struct path named = choose_read_link(work, path_of("pg_tblspc/%" PRIu32, oid).text, oid);
    struct place *place;

    return oid != 0 && named.text[0] ? choose_add_tablespace(work, layout, oid, named.text, &place, err) : 0;
}

int layout_add_tablespaces(const struct work *work, struct layout *layout, struct err *err)
{
    char links[SETTING_TEXT_SIZE] = "";
    AUTO(folder) folder = { 0 };
    int failed = 0;

    if (folder_open(&folder, path_of("%s/pg_tblspc", work->config.data_directory).text, NULL) < 0)
        volumes_read_links(&work->config, links);
    while (!failed && folder_next(&folder))
        failed = choose_add_own_tablespace(work, layout, folder.name, err);
    for (char *rest = links, *line; !failed && (line = strsep(&rest, "\n"));)
        failed = choose_add_own_tablespace(work, layout, line, err);
    return failed;
}

/* The hint may be the place of the maker's candidate. tablespace_mapping has its final one. */
static struct path choose_map(const struct work *work, const char *hint)
{
    struct path named = path_of("%s", hint ? hint : "");
    char mapping[SETTING_TEXT_SIZE];

    for (int inside = 0; inside < 2; inside++) {
        char *end = strstr(named.text, layout_beside("", inside, LAYOUT_NEXT).text);
        if (end)
            *end = '\0';
        const struct path outer = layout_beside("", inside, LAYOUT_OUTER "/");
        const char *begin = strstr(named.text, outer.text);
        if (begin)
            named = path_of("/%s", begin + strlen(outer.text));
    }
    (void)text_copy(mapping, sizeof mapping, work->config.clone.tablespace_mapping);
    for (char *rest = mapping, *line; (line = strsep(&rest, "\n"));) {
        const char *old = strsep(&line, "=");
        if (line && path_is_within(old, named.text) && path_is_within(named.text, old))
            return path_of("%s", line);
    }
    return named;
}

int layout_find_tablespace(const struct work *work, struct layout *layout, uint32_t oid, const char *hint,
                           const struct place **ret, struct err *err)
{
    struct path named = choose_read_link(work, path_of("pg_tblspc/%" PRIu32, oid).text, oid);
    struct place *place = NULL;

    if (!named.text[0])
        named = choose_map(work, hint);
    for (uint64_t i = PLACE_TABLESPACES; i < layout->count && !named.text[0]; i++)
        if (layout->places[i].oid == oid)
            named = layout->places[i].present;
    if (named.text[0] != '/')
        return err_set(err, ERR_REFUSED, "this node has no directory for tablespace %" PRIu32, oid);
    int failed = choose_add_tablespace(work, layout, oid, named.text, &place, err);
    *ret = place;
    return failed;
}

/* Such an entry would stay with the old data, or cover the new data after a boot. */
static int choose_refuse_mounts(const char *directory, struct err *err)
{
    for (AUTO(folder) folder = folder_of(directory); folder_next(&folder);)
        if (folder.type == DT_DIR && strcmp(folder.name, "pg_wal") != 0 && file_is_mount_point(folder.path.text))
            return err_set(
                err, ERR_REFUSED,
                "'%s' is a mount point in the data directory: mount it elsewhere, and put a link in its place",
                folder.path.text);
    return 0;
}

int layout_choose(struct work *work, unsigned major, struct layout *ret, struct err *err)
{
    struct place *data = &ret->places[PLACE_DATA];
    struct place *config = &ret->places[PLACE_CONFIG];
    struct place *wal = &ret->places[PLACE_WAL];

    memset(ret, 0, offsetof(struct layout, places[PLACE_TABLESPACES]));
    ret->change = work->order.change;
    ret->kind = work->order.wish.kind;
    ret->major = major;
    ret->count = PLACE_TABLESPACES;
    data->named = path_of("%s", work->config.data_directory);
    config->named = path_of("%s", work->config.config_directory);
    wal->named = choose_read_link(work, "pg_wal", 0);
    for (struct place *place = data; place <= wal; place++)
        place->present = layout_follow(place->named.text);
    if (strcmp(config->present.text, data->present.text) == 0)
        memset(config, 0, sizeof *config);
    if (path_is_within(wal->present.text, data->present.text))
        memset(wal, 0, sizeof *wal);
    if (!wal->named.text[0] && file_is_mount_point(path_of("%s/pg_wal", data->present.text).text))
        wal->named = wal->present = path_of("%s/pg_wal", data->present.text);
    int failed = choose_programs(work, ret, err);
    for (struct place *place = data; place <= wal && !failed; place++) {
        if (place->named.text[0])
            choose_final(work, ret, place);
        if (place->named.text[0] && place != config)
            failed = choose_candidate(work, ret, place, err);
    }
    if (place_moves(config))
        choose_aside(work, ret, config, config->final.text, true); /* beside it, Debian would take it for a cluster */
    if (!failed)
        failed = layout_check_free(work, ret, err);
    if (!failed)
        failed = choose_refuse_mounts(data->present.text, err);
    return failed ? failed : layout_add_tablespaces(work, ret, err);
}
