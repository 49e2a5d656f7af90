/* node_checks.c - the checks of this node. See node_checks.h. */
#include "cli/show/node_checks.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/path.h"
#include "base/text.h"
#include "base/text_list.h"
#include "base/utf8.h"

const char *check_status_name(enum check_status status)
{
    static const char *const names[] = {
        [CHECK_OK] = "OK", [CHECK_WARNING] = "WARNING", [CHECK_CRITICAL] = "CRITICAL", [CHECK_UNKNOWN] = "UNKNOWN"
    };

    return names[status];
}

void check_nagios_line(const char *service, enum check_status status, const char *text, const char *metrics, FILE *out)
{
    char line[8 * TEXT_SIZE];

    (void)text_copy(line, sizeof line, text);
    utf8_make_printable(line, "");
    fprintf(out, "%s %s: ", service, check_status_name(status));
    for (const char *at = line; *at; at++)
        fputc(*at == '|' ? ' ' : *at, out);
    fprintf(out, "%s%s\n", metrics[0] ? " | " : "", metrics);
}

static void check_say(struct check *check, enum check_status status, const char *format, ...) PRINTF_LIKE(3, 4);

static void check_say(struct check *check, enum check_status status, const char *format, ...)
{
    check->status = status;
    TEXT_PRINT_ARGUMENTS(check->text, sizeof check->text, format);
}

static void check_keep(struct check *check, const char *name, json_t *value)
{
    (void)json_object_set_new(check->values, name, value);
}

/* A check that makes no sense for the primary, or for a witness. */
static bool check_needs_standby(const struct node_view *view, struct check *check)
{
    if (!view->self->is_primary && !view->self->is_witness)
        return true;
    check_say(check, CHECK_OK, "N/A - node is %s", view->self->role);
    return false;
}

static bool check_needs_server(const struct node_view *view, struct check *check)
{
    if (view->self->is_witness)
        check_say(check, CHECK_OK, "N/A - node is witness");
    else if (!view->server)
        check_say(check, CHECK_UNKNOWN, "%s", view->unknown);
    return view->server && !view->self->is_witness;
}

static void check_role(const struct node_view *view, struct check *check)
{
    if (view->self->is_witness)
        check_say(check, CHECK_OK, "node is witness");
    else if (!view->runs)
        check_say(check, CHECK_CRITICAL, "%s", view->unknown);
    else if (view->self->is_primary == view->self->runs_as_standby)
        check_say(check, CHECK_CRITICAL, "node is registered as %s but running as %s", view->self->role,
                  view->self->runs_as_standby ? "standby" : "primary");
    else
        check_say(check, CHECK_OK, "node is %s", view->self->role);
    check_keep(check, "role", json_string(view->self->role));
}

struct limits {
    const char *name; /* "files" */
    const char *unit; /* for people */
    int32_t warning;  /* WARNING above it */
    int32_t critical;
    bool reached; /* CRITICAL begins at the limit itself, not above it */
};

static void check_measure(struct check *check, const struct limits *limits, int64_t value)
{
    bool critical = value > limits->critical || (limits->reached && value == limits->critical);
    int32_t limit = critical ? limits->critical : limits->warning;
    char passed[64] = "";

    check_say(check,
              critical                  ? CHECK_CRITICAL
              : value > limits->warning ? CHECK_WARNING
                                        : CHECK_OK,
              "%" PRId64 " %s", value, limits->unit);
    (void)text_copy(check->brief, sizeof check->brief, check->text);
    if (check->status != CHECK_OK) {
        (void)text_print(passed, sizeof passed, ", %s threshold: %d", critical ? "critical" : "warning", limit);
        (void)text_append(check->text, sizeof check->text, passed);
        (void)text_print(passed, sizeof passed, " --threshold=%d", limit);
    }
    (void)text_print(check->metrics, sizeof check->metrics, "%s=%" PRId64 ";%d;%d", limits->name, value,
                     limits->warning, limits->critical);
    (void)text_print(check->options, sizeof check->options, "--status=%s --%s=%" PRId64 "%s",
                     check_status_name(check->status), limits->name, value, passed);
    check_keep(check, limits->name, json_integer(value));
    check_keep(check, "warning", json_integer(limits->warning));
    check_keep(check, "critical", json_integer(limits->critical));
}

static void check_lag(const struct node_view *view, struct check *check)
{
    const struct limits limits = { "lag", "seconds", view->settings->replication_lag_warning,
                                   view->settings->replication_lag_critical, true };
    bool standby = !view->self->is_primary && !view->self->is_witness;
    int64_t lag_s = standby ? node_view_lag_s(view) : 0;

    if (lag_s < 0) {
        const char *why =
            view->self->source.given ? "the lag behind the source is not known" : "the node has replayed no commit yet";
        check_say(check, CHECK_UNKNOWN, "%s", view->unknown[0] ? view->unknown : why);
        return;
    }
    check_measure(check, &limits, lag_s);
    if (!standby)
        check_say(check, CHECK_OK, "N/A - node is %s", view->self->role);
}

static void check_archive(const struct node_view *view, struct check *check)
{
    const struct limits limits = { "files", "pending archive ready files", view->settings->archive_ready_warning,
                                   view->settings->archive_ready_critical, false };

    if (!check_needs_server(view, check))
        return;
    check_measure(check, &limits, view->server->archive_ready);
    if (!view->server->archive_gap)
        return;
    check_say(check, CHECK_CRITICAL, "the archive has a gap: take a new base backup");
    (void)text_copy(check->brief, sizeof check->brief, check->text);
    (void)text_print(check->options, sizeof check->options, "--status=%s --files=%" PRId64,
                     check_status_name(check->status), view->server->archive_ready);
}

static void check_upstream(const struct node_view *view, struct check *check)
{
    const struct status_member *upstream = node_view_upstream(view);
    const char *attached = view->self->attached;
    const char *name = upstream ? upstream->node_name : "";
    int64_t id = upstream ? upstream->node_id : 0;

    if (!check_needs_standby(view, check))
        return;
    if (view->self->source.given)
        check_say(check, view->self->source.following ? CHECK_OK : CHECK_CRITICAL,
                  "node \"%s\" (ID: %" PRId64 ") %s the source (%s)", view->self->node_name, view->self->node_id,
                  view->self->source.following ? "follows" : "does not follow", view->self->source.state);
    else if (!upstream)
        check_say(check, CHECK_CRITICAL, "the cluster has no primary");
    else if (!*attached)
        check_say(check, CHECK_CRITICAL,
                  "node \"%s\" (ID: %" PRId64 ") is not attached to expected upstream node \"%s\" (ID: %" PRId64 ")",
                  view->self->node_name, view->self->node_id, name, id);
    else
        check_say(check, view->self->upstream_sends ? CHECK_OK : CHECK_WARNING,
                  "node \"%s\" (ID: %" PRId64 ") is attached to expected upstream node \"%s\" (ID: %" PRId64 ")%s%s",
                  view->self->node_name, view->self->node_id, name, id, !view->self->upstream_sends ? " in state " : "",
                  !view->self->upstream_sends ? attached : "");
    check_keep(check, "upstream", upstream ? json_integer(id) : json_null());
    check_keep(check, "attached", *attached ? json_string(attached) : json_null());
}

static void check_downstream(const struct node_view *view, struct check *check)
{
    json_t *missing = json_array();
    char names[TEXT_SIZE] = "";
    size_t count = 0;

    EACH (member, view->status->members) {
        count += node_view_is_below(view, member);
        if (!node_view_is_below(view, member) || *member->attached)
            continue;
        text_list_add(names, sizeof names, "%s (ID: %" PRId64 ")", member->node_name, member->node_id);
        (void)json_array_append_new(missing, json_integer(member->node_id));
    }
    size_t gone = json_array_size(missing);
    if (!count)
        check_say(check, CHECK_OK, "this node has no downstream nodes");
    else if (!gone)
        check_say(check, CHECK_OK, "%zu of %zu downstream nodes attached", count, count);
    else
        check_say(check, CHECK_CRITICAL, "%zu of %zu downstream nodes not attached; missing: %s", gone, count, names);
    if (gone)
        (void)text_print(check->brief, sizeof check->brief, "%zu of %zu downstream nodes not attached (missing: %s)",
                         gone, count, names);
    (void)text_print(check->metrics, sizeof check->metrics, "attached=%zu, missing=%zu", count - gone, gone);
    check_keep(check, "attached", json_integer((json_int_t)(count - gone)));
    check_keep(check, "missing", missing);
}

static void check_slots(const struct node_view *view, struct check *check)
{
    if (!check_needs_server(view, check))
        return;
    size_t count = view->server->slots.count;
    size_t inactive = node_view_inactive_slots(view);
    if (!count)
        check_say(check, CHECK_OK, "node has no physical replication slots");
    else if (inactive)
        check_say(check, CHECK_CRITICAL, "%zu of %zu physical replication slots are inactive", inactive, count);
    else if (view->self->runs_as_standby)
        check_say(check, CHECK_OK, "%zu physical replication slots are ready for a failover", count);
    else
        check_say(check, CHECK_OK, "%zu of %zu physical replication slots are active", count, count);
    (void)text_print(check->metrics, sizeof check->metrics, "slots=%zu;%zu", count, inactive);
    check_keep(check, "slots", json_integer((json_int_t)count));
    check_keep(check, "inactive", json_integer((json_int_t)inactive));
}

static void check_missing_slots(const struct node_view *view, struct check *check)
{
    if (!check_needs_server(view, check))
        return;
    json_t *missing = node_view_missing_slots(view);
    size_t count = json_array_size(missing);
    char names[sizeof check->text - NAME_SIZE] = "";
    char brief[sizeof check->metrics - NAME_SIZE / 2] = "";
    for (size_t i = 0; i < count; i++) {
        text_list_add(names, sizeof names, "%s", json_string_value(json_array_get(missing, i)));
        text_list_join(brief, sizeof brief, ",", "%s", json_string_value(json_array_get(missing, i)));
    }
    if (count)
        check_say(check, CHECK_CRITICAL, "%zu physical replication slots are missing: %s", count, names);
    else
        check_say(check, CHECK_OK, "node has no missing physical replication slots");
    (void)text_print(check->metrics, sizeof check->metrics, "missing_slots=%zu%s%s", count, count ? ";" : "", brief);
    check_keep(check, "missing", missing);
}

/*
 * Each path may be a symbolic link. If the user of rmctl may not read a link, the result is unknown: the directories
 * may be the same.
 */
static enum check_status compare_directories(const char *left, const char *right)
{
    char *real_left = realpath(left, NULL);
    char *real_right = realpath(right, NULL);
    enum check_status result = CHECK_UNKNOWN;

    if (!strcmp(left, right) || (real_left && real_right && !strcmp(real_left, real_right)))
        result = CHECK_OK;
    else if (real_left && real_right)
        result = CHECK_CRITICAL;
    free(real_left);
    free(real_right);
    return result;
}

static void check_data_directory(const struct node_view *view, struct check *check)
{
    const char *wanted = view->settings->data_directory;

    if (!check_needs_server(view, check))
        return;
    const char *found = view->server->data_directory;
    check_say(check, compare_directories(wanted, found), "configured \"data_directory\" is \"%s\"", wanted);
    (void)text_copy(check->brief, sizeof check->brief, wanted);
    if (check->status != CHECK_OK)
        (void)text_print(check->metrics, sizeof check->metrics, "actual data directory is \"%s\"", found);
    (void)text_print(check->options, sizeof check->options, "--configured-data-directory=%s",
                     check_status_name(check->status));
    check_keep(check, "configured", json_string(wanted));
    check_keep(check, "actual", json_string(found));
}

static void check_daemon(const struct node_view *view, struct check *check)
{
    if (!view)
        check_say(check, CHECK_CRITICAL, "repmgrd not running");
    else if (view->status->paused)
        check_say(check, CHECK_WARNING, "repmgrd running but paused");
    else
        check_say(check, CHECK_OK, "repmgrd running");
    (void)text_print(check->options, sizeof check->options, "--repmgrd=%s", check_status_name(check->status));
}

static void check_connection(const struct node_view *view, struct check *check)
{
    if (view->self->is_witness)
        check_say(check, CHECK_OK, "N/A - node is witness");
    else
        check_say(check, view->server ? CHECK_OK : CHECK_CRITICAL, "%s",
                  view->server ? "raftmgrd can connect to PostgreSQL" : view->unknown);
    (void)text_print(check->options, sizeof check->options, "--db-connection=%s", check_status_name(check->status));
}

/* The daemon tries in advance whether it could stream from each other node. */
static void check_replication(const struct node_view *view, struct check *check)
{
    const char *result = status_member_by_id(view->status, view->remote_id)->given ? "OK" : "UNKNOWN";

    if (reply_numbers_contain(&view->self->cannot_stream_from, view->remote_id))
        result = "BAD";
    check_say(check, CHECK_OK, "replication connection to node %" PRId64 ": %s", view->remote_id, result);
    (void)text_print(check->options, sizeof check->options, "--connection=%s", result);
}

static void check_owner(const struct node_view *view, struct check *check)
{
    struct stat directory;
    struct stat file;

    const struct path path = path_of("%s/postgresql.auto.conf", view->settings->data_directory);
    if (view->self->is_witness)
        check_say(check, CHECK_OK, "N/A - node is witness");
    else if (stat(view->settings->data_directory, &directory) < 0 || stat(path.text, &file) < 0)
        check_say(check, CHECK_UNKNOWN, "could not look at '%s': %s", path.text, strerror(errno));
    else
        check_say(check, file.st_uid == directory.st_uid ? CHECK_OK : CHECK_CRITICAL,
                  "the data directory and '%s' %s the same owner", path.text,
                  file.st_uid == directory.st_uid ? "have" : "do not have");
    (void)text_print(check->options, sizeof check->options, "--replication-config-owner=%s",
                     check_status_name(check->status));
}

const struct check_kind check_kinds[] = {
    { "role", "Server role", "REPMGR_SERVER_ROLE", OPTION_CHECK_ROLE, false, check_role },
    { "replication-lag", "Replication lag", "REPMGR_REPLICATION_LAG", OPTION_CHECK_LAG, false, check_lag },
    { "archive-ready", "WAL archiving", "REPMGR_ARCHIVE_READY", OPTION_CHECK_ARCHIVE, false, check_archive },
    { "upstream", "Upstream connection", "REPMGR_UPSTREAM_SERVER", OPTION_CHECK_UPSTREAM, false, check_upstream },
    { "downstream", "Downstream servers", "REPMGR_DOWNSTREAM_SERVERS", OPTION_CHECK_DOWNSTREAM, false,
      check_downstream },
    { "slots", "Replication slots", "REPMGR_INACTIVE_SLOTS", OPTION_CHECK_SLOTS, false, check_slots },
    { "missing-slots", "Missing physical replication slots", "REPMGR_MISSING_SLOTS", OPTION_CHECK_MISSING_SLOTS, false,
      check_missing_slots },
    { "data-directory-config", "Configured data directory", "REPMGR_DATA_DIRECTORY", OPTION_CHECK_DATA_DIRECTORY, false,
      check_data_directory },
    { "repmgrd", NULL, "REPMGRD", OPTION_CHECK_DAEMON, false, check_daemon },
    { "db-connection", NULL, NULL, OPTION_CHECK_CONNECTION, false, check_connection },
    { "replication-connection", NULL, NULL, OPTION_CHECK_REPLICATION, true, check_replication },
    { "replication-config-owner", NULL, NULL, OPTION_CHECK_OWNER, true, check_owner },
    { .name = NULL },
};

bool check_daemon_is_down(const struct err *err)
{
    return err->code == ERR_DAEMON || err->code == ERR_TIMEOUT;
}

void check_make(const struct check_kind *kind, const struct node_view *view, const struct err *err, struct check *ret)
{
    *ret = (struct check){ .values = json_object() };
    if (view || (kind->make == check_daemon && check_daemon_is_down(err)))
        kind->make(view, ret);
    else
        check_say(ret, CHECK_UNKNOWN, "%s", err->text);
}

void check_release(struct check *check)
{
    json_decref(check->values);
    check->values = NULL;
}
