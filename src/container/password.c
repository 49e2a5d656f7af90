/*
 * password.c - chooses between the password in the volume and that of REPMGR_PASSWORD.
 *
 * Either may be outdated, so the primary decides between them. Without a primary, the variable is right unless the
 * cluster uses "rmctl role password".
 */
#include "base/file.h"
#include "base/our_file.h"
#include "container/peers.h"
#include "container/tasks.h"

#define PASSFILE_BYTES_MAX (1U << 20)

enum password_source {
    PASSWORD_UNKNOWN,
    PASSWORD_UNTRIED, /* a server runs, but cannot prove itself, so it was given neither */
    PASSWORD_OF_FILE,
    PASSWORD_OF_VARIABLE,
};

static bool password_was_changed_by_rmctl(const struct container_node *node)
{
    return file_exists(our_file_path(OUR_FILE_PASSWORD, node->state.text).text);
}

static bool password_file_has_variable(const struct container_node *node)
{
    AUTO(buf) kept = { 0 };
    AUTO(buf) line = { 0 };

    if (file_read_text(node->kept_passfile.text, PASSFILE_BYTES_MAX, &kept, NULL) < 0 ||
        file_read_text(node->variable_passfile.text, PASSFILE_BYTES_MAX, &line, NULL) < 0)
        return false;
    const char *wanted = (const char *)line.bytes;
    size_t wanted_length = strcspn(wanted, "\n");
    for (const char *at = (const char *)kept.bytes; *at;) {
        size_t length = strcspn(at, "\n");
        if (length == wanted_length && memcmp(at, wanted, length) == 0)
            return true;
        at += length + (at[length] != '\0');
    }
    return false;
}

/* A standby's answer does not count, because it may not have replayed the last change of the password. */
static enum password_source password_ask_primary(const struct container_node *node)
{
    enum password_source undecided = PASSWORD_UNKNOWN;

    for (size_t i = 0; i <= node->other_count; i++) {
        const struct container_peer *peer = i < node->other_count ? &node->others[i] : &node->self;
        enum peer_server found = peers_ask_server(node, peer, node->passfile.text, NULL);
        if (found == PEER_PRIMARY)
            return PASSWORD_OF_FILE;
        if ((found == PEER_REFUSES || found == PEER_UNPROVED) &&
            peers_ask_server(node, peer, node->variable_passfile.text, NULL) == PEER_PRIMARY)
            return PASSWORD_OF_VARIABLE;
        undecided = found == PEER_UNPROVED ? PASSWORD_UNTRIED : undecided;
    }
    return undecided;
}

static int password_use(const struct container_node *node, enum password_source source, struct err *err)
{
    if (source == PASSWORD_OF_FILE) {
        container_say("keeping the password in this volume. REPMGR_PASSWORD differs from it, so a container with a new "
                      "volume could not join");
        return 0;
    }
    container_say("REPMGR_PASSWORD replaces the password in this volume");
    return file_copy(node->variable_passfile.text, node->kept_passfile.text, 0600 | FILE_SYNC, err);
}

int password_choose(const struct container_node *node, const char **ret_task, struct err *err)
{
    *ret_task = NULL;
    if (!node->kept_passfile.text[0] || password_file_has_variable(node))
        return 0;
    enum password_source source = password_ask_primary(node);
    if (source == PASSWORD_UNTRIED || (source == PASSWORD_UNKNOWN && password_was_changed_by_rmctl(node))) {
        *ret_task = "await-primary";
        return 0;
    }
    if (source == PASSWORD_OF_FILE)
        *ret_task = "await-altered-role";
    return password_use(node, source, err);
}

/* No server is up yet when all containers start together. */
int password_await_primary(const struct container_node *node, struct err *err)
{
    enum password_source source;

    container_say("REPMGR_PASSWORD differs from the password in this volume, which is used until a primary accepts one "
                  "of them");
    while ((source = password_ask_primary(node)) == PASSWORD_UNKNOWN || source == PASSWORD_UNTRIED)
        container_sleep(CONTAINER_SLOW_PAUSE_MS);
    return password_use(node, source, err);
}

/* An operator may restart the containers first, and run ALTER ROLE afterwards. After "rmctl role password", a variable
 * that differs is expected to be outdated. */
int password_await_altered_role(const struct container_node *node, struct err *err)
{
    for (; !password_was_changed_by_rmctl(node) && !password_file_has_variable(node);
         container_sleep(CONTAINER_SLOW_PAUSE_MS))
        if (password_ask_primary(node) == PASSWORD_OF_VARIABLE)
            return password_use(node, PASSWORD_OF_VARIABLE, err);
    return 0;
}
