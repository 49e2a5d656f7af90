/* server_tls.c - see server_tls.h. */
#include "pg/server_tls.h"

#include <sys/stat.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/program.h"
#include "base/text.h"
#include "net/self_signed.h"
#include "pg/connections/programs.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

#define HEADING "# Written by raftmgrd. With ssl = on in postgresql.conf, the server uses your certificate instead.\n"
#define MARK_TEXT                                                                                                      \
    "This server's rules or settings rely on TLS, so raftmgrd turns it on in each copy of this directory.\n"
#define PEM_BYTES_MAX 8192

/* What the files say without raftmgr's own. */
struct tls_wishes {
    bool is_on;
    bool is_ordered;       /* `ssl` comes from ALTER SYSTEM or from the cluster's parameters */
    char other[NAME_SIZE]; /* a setting for TLS that raftmgr's file would not override; "": none */
};

static void server_tls_note(void *context, const char *file, const char *name, const char *value)
{
    struct tls_wishes *wishes = context;
    const bool by_alter = strcmp(path_name(file), "postgresql.auto.conf") == 0;
    const bool is_pair = strcmp(name, "ssl_cert_file") == 0 || strcmp(name, "ssl_key_file") == 0;

    if (strcmp(name, "ssl") == 0) {
        wishes->is_on = settings_read_flag(value) == 1;
        wishes->is_ordered = by_alter || strcmp(path_name(file), SHARED_FILE) == 0;
    } else if (strncmp(name, "ssl_", strlen("ssl_")) == 0 && value[0] && (by_alter || !is_pair)) {
        (void)text_copy(wishes->other, sizeof wishes->other, name);
    }
}

/* A server without OpenSSL would not start with ssl = on. */
static bool server_tls_is_built_in(const struct pg_config *config, const char *bindir)
{
    char path[PROGRAM_PATH_SIZE];
    const char *const argv[] = {
        programs_path(bindir, "postgres", path),
        "-C",
        "ssl_library",
        "-D",
        config->state_directory,
        "-c",
        "config_file=/dev/null",
        NULL,
    };
    AUTO(buf) output = { .max = TEXT_SIZE };

    return program_run(&(struct program){ .argv = argv, .output = &output, .log = PROGRAM_SILENT }, NULL) == 0 &&
           output.bytes[0] != '\n' && output.bytes[0] != '\0';
}

/* Turning TLS on must neither keep the server from starting nor change who may log in. */
static void server_tls_find_obstacle(const struct tls_wishes *wishes, bool rules_differ, char ret[TEXT_SIZE])
{
    if (wishes->other[0])
        (void)text_print(ret, TEXT_SIZE, "ssl is off, although %s is set: set ssl = on with a certificate, and reload",
                         wishes->other);
    else if (rules_differ)
        (void)text_copy(ret, TEXT_SIZE,
                        "ssl is off, and TLS would change what the hostssl or hostnossl rules of pg_hba.conf admit: "
                        "remove these rules, or set ssl = on with a certificate, and reload");
}

/* PostgreSQL refuses a key that others can read. Returns 1 if it has changed the file. */
static int server_tls_keep_key(const struct pg_config *config, const char *path, struct err *err)
{
    struct stat found;
    AUTO(buf) pem = { .max = PEM_BYTES_MAX };

    if (stat(path, &found) == 0 && !(found.st_mode & (S_IRWXG | S_IRWXO)) && self_signed_is_whole(path))
        return 0;
    int failed = self_signed_make(config->node_name, &pem, err);
    if (!failed)
        failed = file_replace(path, pem.bytes, pem.length, 0600, err);
    if (pem.length > 0)
        explicit_bzero(pem.bytes, pem.length);
    return failed ? failed : 1;
}

/* A failure is left to the next look. */
static void server_tls_keep_mark(const char *path, bool is_needed)
{
    if (!is_needed)
        (void)file_drop(path, NULL);
    else if (!file_exists(path))
        (void)file_replace(path, MARK_TEXT, strlen(MARK_TEXT), 0600, NULL);
}

struct server_tls server_tls_keep(const struct pg_config *config, const char *bindir, struct server_tls_facts facts)
{
    const struct path mark = our_file_path(OUR_FILE_NEEDS_TLS, config->data_directory);
    const struct path settings = our_file_path(OUR_FILE_TLS_SETTINGS, config->state_directory);
    const struct path key = our_file_path(OUR_FILE_TLS_KEY, config->state_directory);
    struct tls_wishes wishes = { 0 };
    struct server_tls tls = { 0 };
    struct err err = { 0 };
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const char *present = file_read_text(settings.text, SETTINGS_BYTES_MAX, &old, NULL) == 0 ? (char *)old.bytes : "";
    const bool was_ours = strstr(present, "\nssl = ");
    const bool is_relied_on = was_ours || file_exists(mark.text);
    /* The start file may put an earlier configuration into the place of postgresql.conf. */
    named_paths_each_setting_from(
        config, (start_file_uses_accepted(config) ? start_file_path(config) : settings_file_main_path(config)).text,
        server_tls_note, &wishes);
    bool is_ours = !wishes.is_on && !wishes.is_ordered && (facts.is_wanted || is_relied_on);
    if (is_ours && !is_relied_on)
        server_tls_find_obstacle(&wishes, facts.rules_differ, tls.obstacle);
    if (is_ours && !was_ours && !tls.obstacle[0] && !server_tls_is_built_in(config, bindir))
        (void)text_copy(tls.obstacle, TEXT_SIZE, "this PostgreSQL is built without TLS: install one that has it");
    const int renewed = is_ours && !tls.obstacle[0] ? server_tls_keep_key(config, key.text, &err) : 0;
    is_ours = is_ours && !tls.obstacle[0] && renewed >= 0;
    buf_add(&text, HEADING);
    if (is_ours) {
        settings_text_put_setting(&text, "ssl", "on");
        settings_text_put_setting(&text, "ssl_cert_file", key.text);
        settings_text_put_setting(&text, "ssl_key_file", key.text);
    }
    const bool is_current = strlen(present) == text.length && memcmp(present, text.bytes, text.length) == 0;
    if (!is_current && file_replace(settings.text, text.bytes, text.length, 0600, &err) < 0)
        is_ours = was_ours;
    if (facts.runs && !err.code)
        server_tls_keep_mark(mark.text, is_ours && (facts.rules_differ || wishes.other[0]));
    tls.is_on = is_ours || wishes.is_on;
    tls.has_changed = is_ours != was_ours || renewed > 0 || (is_ours && !is_current && !err.code);
    if (!tls.is_on && err.code)
        (void)text_print(tls.obstacle, sizeof tls.obstacle, "raftmgrd could not turn TLS on: %s", err.text);
    else if (!tls.is_on && wishes.is_ordered && facts.is_wanted)
        (void)text_copy(tls.obstacle, sizeof tls.obstacle,
                        "ALTER SYSTEM or 'rmctl config set' has turned ssl off: reset that parameter");
    return tls;
}
