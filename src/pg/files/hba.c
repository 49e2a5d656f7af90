/* hba.c - raftmgr's own pg_hba.conf, which can admit the agent alone. See hba.h. */
#include "pg/files/hba.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/proc.h"
#include "base/text.h"
#include "fence/protocol.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/connections/rights_functions.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_text.h"

#define CONTINUES_MAJOR 14 /* the first version in which a backslash joins lines */
#define LIST_DEPTH_MAX 400 /* of files that name each other; PostgreSQL cannot keep so many open */
#define PATH_MAX_OURS (2 * PATH_SIZE + 64)
#define FROM HBA_COPY_FROM

/* Whom a list is searched for. */
struct hba_search {
    const char *keyword;
    const char *user; /* NULL: the list has databases */
    const char *groups;
    bool continues;
    unsigned depth;
    bool in_circle; /* files name each other without end, so no further one is read */
};

static bool hba_has_line(const char *lines, const char *line)
{
    for (const char *at = lines; *at; at += *at == '\n') {
        struct hba_span next = { at, at + strcspn(at, "\n") };
        if (hba_is(next, line))
            return true;
        at = next.end;
    }
    return false;
}

static bool hba_list_matches(struct hba_span list, struct hba_search *search);

/* hba_read() has made the path absolute, and does the same for the names in this file. */
static bool hba_file_matches(const char *path, struct hba_search *search)
{
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };
    bool matches = false;

    search->in_circle = search->in_circle || search->depth == LIST_DEPTH_MAX;
    if (search->in_circle || hba_read(path, &text, NULL) < 0)
        return false;
    buf_put_u8(&text, 0);
    const char *at = text.failed ? "" : (const char *)text.bytes;
    search->depth++;
    while (!matches && hba_next_line(&at, search->continues, &line))
        matches = hba_list_matches(hba_span_of((const char *)line.bytes), search);
    search->depth--;
    return matches;
}

static bool hba_list_matches(struct hba_span list, struct hba_search *search)
{
    struct hba_name name;

    while (hba_next_name(&list, &name)) {
        bool several = name.text[0] == '/' || (name.text[0] == '+' && !name.quoted);
        if (hba_file_of(&name) ? hba_file_matches(hba_file_of(&name), search)
                               : !name.quoted && strcmp(name.text, search->keyword) == 0)
            return true;
        if (search->user && (several ? hba_has_line(search->groups, name.text) : strcmp(name.text, search->user) == 0))
            return true;
    }
    return false;
}

static bool hba_is_kind(struct hba_span field)
{
    static const char *const kinds[] = { "local", "host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc" };

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (hba_lists(field, kinds[i], false))
            return true;
    }
    return false;
}

static void hba_put_rule(struct buf *ret, struct hba_span kind, struct hba_span databases, struct hba_span users,
                         struct hba_span rest)
{
    buf_put(ret, kind.at, (size_t)(kind.end - kind.at));
    buf_add(ret, " ");
    buf_put(ret, databases.at, (size_t)(databases.end - databases.at));
    buf_add(ret, " ");
    buf_put(ret, users.at, (size_t)(users.end - users.at));
    buf_put(ret, rest.at, (size_t)(rest.end - rest.at));
    buf_add(ret, "\n");
}

/* Appends a rule, reduced to the agent. True when a rule for the user is left of it. */
static bool hba_narrow_line(struct hba_span line, struct hba_search agent, struct buf *ret)
{
    struct hba_search replication = { .keyword = "replication", .continues = agent.continues };
    struct hba_span kind;
    struct hba_span databases;
    struct hba_span users;
    char quoted[NAME_SIZE + 2];

    if (!hba_next_field(&line, &kind) || !hba_is_kind(kind) || !hba_next_field(&line, &databases) ||
        !hba_next_field(&line, &users))
        return false;
    if (hba_list_matches(databases, &replication))
        hba_put_rule(ret, kind, hba_span_of("replication"), users, line);
    if (hba_is(databases, "replication") || !hba_list_matches(users, &agent))
        return false;
    (void)snprintf(quoted, sizeof quoted, "\"%s\"", agent.user);
    hba_put_rule(ret, kind, databases, hba_span_of(quoted), line);
    return true;
}

bool hba_continues(const struct pg_config *config)
{
    return programs_major(config->data_directory) >= CONTINUES_MAJOR;
}

bool hba_narrow(const char *rules, const char *user, const char *groups, bool continues, struct buf *ret)
{
    const struct hba_search agent = { .keyword = "all", .user = user, .groups = groups, .continues = continues };
    bool any = false;
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };

    buf_add(ret, "# At this moment only raftmgrd itself and standbys may connect.\n");
    while (hba_next_line(&rules, continues, &line))
        any = hba_narrow_line(hba_span_of((const char *)line.bytes), agent, ret) || any;
    return any;
}

static struct path hba_path(const struct pg_config *config)
{
    return path_of("%s/%s", config->data_directory, HBA_FILE);
}

bool hba_find_source(const char *text, char *ret_path, size_t size)
{
    if (strncmp(text, FROM, sizeof FROM - 1) != 0)
        return false;
    (void)snprintf(ret_path, size, "%.*s", (int)strcspn(text + sizeof FROM - 1, "\n"), text + sizeof FROM - 1);
    return true;
}

/* Finds hba->operators_file, as PostgreSQL reported it before the start. After a restart of raftmgrd, the path is
 * read from the first line of raftmgr's file. */
static bool hba_find_operators_file(struct hba *hba)
{
    char line[PATH_MAX_OURS + sizeof FROM];

    return hba->operators_file[0] || (file_read_start(AT_FDCWD, hba_path(hba->config).text, line, sizeof line) > 0 &&
                                      hba_find_source(line, hba->operators_file, sizeof hba->operators_file));
}

int hba_find_user(const struct pg_config *config, char *ret_user, struct err *err)
{
    struct conninfo_facts facts;

    int failed = conninfo_read(config->conninfo, &facts, err);
    if (failed)
        return failed;
    if (!facts.user[0])
        conninfo_default("user", facts.user, sizeof facts.user);
    (void)text_copy(ret_user, NAME_SIZE, facts.user);
    return 0;
}

/* The text is in *text, which the caller releases. */
static const char *hba_read_groups(const struct pg_config *config, char *ret_path, struct buf *text)
{
    (void)snprintf(ret_path, PATH_MAX_OURS, "%s/groups", config->state_directory);
    return file_read_text(ret_path, SETTINGS_BYTES_MAX, text, NULL) < 0 ? "" : (const char *)text->bytes;
}

void hba_note(struct hba *hba, const char *file, const char *groups)
{
    char path[PATH_MAX_OURS];
    AUTO(buf) stored = { 0 };
    const char *name = strrchr(file, '/');

    if (!name || strcmp(name + 1, HBA_FILE) != 0)
        (void)text_copy(hba->operators_file, sizeof hba->operators_file, file);
    else
        (void)hba_find_operators_file(hba);
    if (groups && strcmp(hba_read_groups(hba->config, path, &stored), groups) != 0)
        (void)file_replace(path, groups, strlen(groups), 0600, NULL); /* tried again at the next check */
}

static int hba_put_agents_rules(struct hba *hba, const char *rules, const char *path, struct buf *text, struct err *err)
{
    char user[NAME_SIZE];
    char groups_path[PATH_MAX_OURS];
    AUTO(buf) groups = { 0 };

    int failed = hba_find_user(hba->config, user, err);
    if (failed)
        return failed;
    if (hba_narrow(rules, user, hba_read_groups(hba->config, groups_path, &groups), hba_continues(hba->config), text))
        return 0;
    return err_set(err, ERR_REFUSED,
                   "'%s' has no rule that lets user \"%s\" connect, by name, by a group or for all users: add one for "
                   "raftmgrd",
                   path, user);
}

/* The name has the node id, because a clone brings along the copies of other nodes. */
static struct path hba_accepted_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_ACCEPTED_HBA, config->data_directory, config->node_id);
}

/* Appends the operator's rules, after a line that names their file. ERR_CONFIG: PostgreSQL has refused this text. */
static int hba_read_operators(struct hba *hba, struct buf *ret, struct err *err)
{
    if (!hba_find_operators_file(hba))
        return err_set(err, ERR_NOT_FOUND, "'%s/" HBA_FILE "' does not say which file it was made from",
                       hba->config->data_directory);
    buf_print(ret, "%s%s\n", FROM, hba->operators_file);
    int failed = hba_read(hba->operators_file, ret, err);
    if (!failed && hba->refusal[0] &&
        hba->refused == hba_digest(HBA_DIGEST_BEGIN, (const char *)ret->bytes, ret->length))
        return err_set(err, ERR_CONFIG, "%s", hba->refusal);
    return failed;
}

/* Builds the content that raftmgr's file should have now. accepted: of the copy, whatever the operator's file is. */
static int hba_render(struct hba *hba, bool agent_only, bool accepted, struct buf *ret, struct err *err)
{
    AUTO(buf) rules = { .max = SETTINGS_BYTES_MAX };

    const struct path copy = hba_accepted_path(hba->config);
    int failed = accepted ? 0 : hba_read_operators(hba, &rules, err);
    if (accepted || (failed && file_exists(copy.text))) {
        buf_release(&rules);
        failed = file_read(copy.text, &rules, err);
    }
    if (failed)
        return failed;
    buf_put_u8(&rules, 0);
    const char *text = rules.failed ? "" : (const char *)rules.bytes;
    buf_put(ret, text, agent_only ? strcspn(text, "\n") + 1 : strlen(text));
    if (rules.failed || ret->failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' is too large", hba->operators_file);
    return agent_only ? hba_put_agents_rules(hba, text, hba->operators_file, ret, err) : 0;
}

static int hba_write(struct hba *hba, bool agent_only, bool accepted, struct err *err)
{
    AUTO(buf) text = { .max = 2 * SETTINGS_BYTES_MAX }; /* a rule may become two */

    const struct path ours = hba_path(hba->config);
    int failed = hba_render(hba, agent_only, accepted, &text, err);
    return failed ? failed : data_directory_write(hba->config->data_directory, ours.text, text.bytes, text.length, err);
}

static void hba_fill_args(const struct hba *hba, struct hba_args *ret)
{
    const struct path ours = hba_path(hba->config);
    (void)text_print(ret->setting, sizeof ret->setting, "hba_file=%s", ours.text);
    ret->args[0] = "-c";
    ret->args[1] = ret->setting;
}

int hba_prepare(struct hba *hba, const char *operators_file, struct hba_args *ret, struct err *err)
{
    (void)text_copy(hba->operators_file, sizeof hba->operators_file, operators_file);
    int failed = hba_write(hba, true, false, err);
    if (!failed)
        hba_fill_args(hba, ret);
    return failed;
}

/* True when it has written the file. */
static bool hba_replace_if_changed(const struct hba *hba, const char *path, const struct buf *text)
{
    AUTO(buf) now = { .max = text->max };

    if (file_read(path, &now, NULL) == 0 && now.length == text->length &&
        memcmp(now.bytes, text->bytes, now.length) == 0)
        return false;
    return data_directory_write(hba->config->data_directory, path, text->bytes, text->length, NULL) == 0;
}

int hba_prepare_accepted(struct hba *hba, bool agent_only, struct hba_args *ret, struct err *err)
{
    int failed = hba_write(hba, agent_only, true, err);

    if (!failed)
        hba_fill_args(hba, ret);
    return failed;
}

static bool hba_is_on_command_line(pid_t postmaster, const char *name)
{
    char text[8192];
    ssize_t length = proc_read(postmaster, "cmdline", text, sizeof text);

    return length > 0 && memmem(text, (size_t)length, name, strlen(name));
}

bool hba_is_in_use(pid_t postmaster)
{
    return hba_is_on_command_line(postmaster, HBA_FILE);
}

int hba_rewrite(struct hba *hba, pid_t postmaster, bool agent_only, struct err *err)
{
    if (!hba_is_in_use(postmaster)) {
        bool stays_open = agent_only && !hba_is_on_command_line(postmaster, "/" FENCE_LIBRARY);
        return stays_open ? err_set(err, ERR_REFUSED, "the server was not started for the agent only") : 0;
    }
    return hba_write(hba, agent_only, false, err);
}

/* True when it has written the file. The edit may be one of an included file, whose time is not known. */
static bool hba_renew_copy(struct hba *hba, pid_t postmaster, bool agent_only)
{
    int64_t since_us = hba->current_at_us;
    struct stat file;
    AUTO(buf) wanted = { .max = 2 * SETTINGS_BYTES_MAX };

    hba->current_at_us = clock_wall_us();
    if (!hba_is_in_use(postmaster) || hba_render(hba, agent_only, false, &wanted, NULL) < 0 ||
        !hba_replace_if_changed(hba, hba_path(hba->config).text, &wanted))
        return false;
    int64_t edited_us =
        stat(hba->operators_file, &file) == 0 ? file.st_ctime * 1000000 + file.st_ctim.tv_nsec / 1000 : 0;
    if (hba->stale_since_us == 0)
        hba->stale_since_us = edited_us > since_us ? edited_us : since_us + 1;
    hba->renewed_at_us = clock_boot_us();
    return true;
}

void hba_renew(struct hba *hba, pid_t postmaster, bool agent_only)
{
    (void)hba_renew_copy(hba, postmaster, agent_only);
}

int hba_offer(struct hba *hba, pid_t postmaster, struct err *err)
{
    AUTO(buf) rules = { .max = SETTINGS_BYTES_MAX };

    if (!hba_is_in_use(postmaster))
        return 0;
    int failed = hba_read_operators(hba, &rules, err);
    return failed ? failed : hba_write(hba, false, false, err);
}

bool hba_judged(struct hba *hba, pid_t postmaster, bool agent_only, char *ret_error)
{
    struct err err;
    AUTO(buf) rules = { 0 };

    if (hba_renew_copy(hba, postmaster, agent_only))
        return false; /* the verdict was on another text */
    if (!hba_is_in_use(postmaster))
        hba->refusal[0] = '\0';
    buf_init(&rules, SETTINGS_BYTES_MAX);
    const struct path copy = hba_accepted_path(hba->config);
    if (hba_read_operators(hba, &rules, &err) < 0) {
        if (!ret_error[0] && hba_is_in_use(postmaster))
            (void)text_print(ret_error, TEXT_SIZE, "%s", err.text);
        return false;
    }
    if (!ret_error[0] && !agent_only)
        (void)hba_replace_if_changed(hba, copy.text, &rules);
    (void)text_copy(hba->refusal, sizeof hba->refusal, file_exists(copy.text) ? ret_error : "");
    hba->refused = hba_digest(HBA_DIGEST_BEGIN, (const char *)rules.bytes, rules.length);
    return hba->refusal[0] && hba_renew_copy(hba, postmaster, agent_only);
}
