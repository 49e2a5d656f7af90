/* named_paths.c - walks the configuration files. See named_paths.h. */
#include "pg/files/named_paths.h"

#include <sys/stat.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/files/hba.h"
#include "pg/files/hosts_file.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define CIRCLE_FILES_MAX 1000 /* that are still read once a circle is found, which PostgreSQL refuses */
#define BETWEEN_WORDS " \t\"';&|<>()="

struct walk {
    const struct pg_config *config;
    named_path_fn *visit;
    void *context;
    unsigned circle_files;           /* that were met since the first one that was nested too deeply */
    named_setting_fn *visit_setting; /* may be NULL */
    hosts_file_fn *visit_command;    /* of pg_hosts.conf; may be NULL */
};

/* A file that is being read. */
struct reading {
    struct walk *walk;
    const char *path;
    bool rules; /* it has the syntax of pg_hba.conf */
    unsigned depth;
};

/* A relative value begins at the data directory. */
static const struct {
    const char *name;
    const char *by_default;
    bool rules;
} file_settings[] = {
    { "hba_file", "", true },
    { "ident_file", "", true },
    { "krb_server_keyfile", "", false },
    { "log_directory", "log", false },
    { "ssl_ca_file", "", false },
    { "ssl_cert_file", "server.crt", false },
    { "ssl_crl_dir", "", false },
    { "ssl_crl_file", "", false },
    { "ssl_dh_params_file", "", false },
    { "ssl_key_file", "server.key", false },
};

static void named_paths_read(const struct reading *from, const char *path, bool rules);

static int named_paths_include_file(void *context, const char *path, struct err *err)
{
    const struct reading *reading = context;

    (void)err;
    reading->walk->visit(reading->walk->context, "include", path);
    named_paths_read(reading, path, reading->rules);
    return 0;
}

static void named_paths_include(const struct reading *reading, const char *how, const char *value)
{
    const struct path path = path_beside(reading->path, value);
    struct reading listing = *reading;

    /* These are no settings of the operator, and no copy of the configuration may have them. */
    if (strcmp(path_name(path.text), our_file_row(OUR_FILE_TLS_SETTINGS)->name) == 0)
        return;
    reading->walk->visit(reading->walk->context, how, path.text);
    if (text_is_same(how, "include_dir"))
        (void)folder_each_conf(path.text, named_paths_include_file, &listing, NULL);
    else
        named_paths_read(reading, path.text, reading->rules);
}

/* Its keys count also while ssl_sni is off, because a reload can turn that on. */
static void named_paths_of_hosts(const struct walk *walk, const char *setting, const char *path)
{
    walk->visit(walk->context, setting, path);
    (void)hosts_file_visit(walk->config->data_directory, path,
                           &(struct hosts_visitor){ walk->visit, walk->visit_command, walk->context });
}

static void named_paths_of_default_hosts(const struct walk *walk)
{
    const struct path path = hosts_file_default(walk->config);

    if (file_exists(path.text) || programs_major(walk->config->data_directory) >= HOSTS_FILE_MAJOR)
        named_paths_of_hosts(walk, "include", path.text);
}

static int named_paths_of_setting(void *context, const char *name, const char *value, struct err *err)
{
    const struct reading *reading = context;

    (void)err;
    if (reading->walk->visit_setting)
        reading->walk->visit_setting(reading->walk->context, reading->path, name, value);
    if (value[0] && settings_text_is_include(name))
        named_paths_include(reading, name, value);
    if (text_is_same(name, "hosts_file"))
        named_paths_of_hosts(reading->walk, "hosts_file", path_in(reading->walk->config->data_directory, value).text);
    for (size_t i = 0; i < ARRAY_LEN(file_settings); i++) {
        if (!text_is_same(name, file_settings[i].name))
            continue;
        const struct path path = path_in(reading->walk->config->data_directory, value);
        reading->walk->visit(reading->walk->context, file_settings[i].name, path.text);
        if (file_settings[i].rules)
            named_paths_read(reading, path.text, true);
    }
    return 0;
}

static int named_paths_of_rule(void *context, const char *how, const char *name, struct err *err)
{
    (void)err;
    named_paths_include(context, how, name);
    return 0;
}

static void named_paths_read(const struct reading *from, const char *path, bool rules)
{
    struct reading reading = { from->walk, path, rules, rules == from->rules ? from->depth + 1 : 1 };
    const bool too_deep = reading.depth > HBA_DEPTH_MAX + 1;
    struct stat found;
    AUTO(buf) text = { 0 };

    if (too_deep || reading.walk->circle_files > 0)
        reading.walk->circle_files++;
    if (too_deep || reading.walk->circle_files > CIRCLE_FILES_MAX || stat(path, &found) < 0 ||
        !S_ISREG(found.st_mode) || file_read_text(path, SETTINGS_BYTES_MAX, &text, NULL) < 0)
        return;
    if (rules)
        (void)hba_each_file((const char *)text.bytes, named_paths_of_rule, &reading, NULL);
    else
        (void)settings_text_each((const char *)text.bytes, named_paths_of_setting, &reading, NULL);
}

static void named_paths_of_raftmgr(const struct walk *walk)
{
    const struct pg_config *config = walk->config;
    char path[PATH_SIZE];

    if (config->passfile[0] == '/')
        walk->visit(walk->context, "passfile", config->passfile);
    for (const char *const *key = conninfo_file_keys; *key; key++) {
        conninfo_value(config->conninfo, *key, path, sizeof path);
        if (path[0] == '/')
            walk->visit(walk->context, *key, path);
    }
    walk->visit(walk->context, "environment", settings_file_environment_path(config).text);
}

void named_paths_visit(const struct pg_config *config, named_path_fn *visit, void *context)
{
    struct walk walk = { config, visit, context, 0, NULL, NULL };
    const struct path main_conf = settings_file_main_path(config);
    const struct reading settings = { &walk, main_conf.text, false, 0 };
    const struct reading rules = { &walk, main_conf.text, true, 0 };

    for (size_t i = 0; i < ARRAY_LEN(file_settings); i++)
        if (file_settings[i].by_default[0])
            visit(context, file_settings[i].name, path_in(config->data_directory, file_settings[i].by_default).text);
    named_paths_of_raftmgr(&walk);
    named_paths_include(&rules, "include", "pg_hba.conf");
    named_paths_include(&rules, "include", "pg_ident.conf");
    named_paths_of_default_hosts(&walk);
    named_paths_include(&settings, "include", main_conf.text);
    named_paths_read(&settings, path_in(config->data_directory, "postgresql.auto.conf").text, false);
}

static void named_paths_pass_over(void *context, const char *setting, const char *path)
{
    (void)context;
    (void)setting;
    (void)path;
}

void named_paths_each_setting_from(const struct pg_config *config, const char *first, named_setting_fn *visit,
                                   void *context)
{
    struct walk walk = { config, named_paths_pass_over, context, 0, visit, NULL };
    const struct reading top = { .walk = &walk };

    named_paths_read(&top, first, false);
    named_paths_read(&top, path_in(config->data_directory, "postgresql.auto.conf").text, false);
}

void named_paths_each_setting(const struct pg_config *config, named_setting_fn *visit, void *context)
{
    named_paths_each_setting_from(config, settings_file_main_path(config).text, visit, context);
}

/* The server runs a command in the data directory. Each word that is the path of a file counts, unless it has the
 * placeholder for a file in the archive. */
static void named_paths_of_command(void *context, const char *file, const char *setting, const char *command)
{
    const struct walk *walk = context;
    const char *end = strrchr(setting, '_');
    char word[PATH_SIZE];
    struct stat found;

    (void)file;
    if (!end || !text_is_same(end, "_command"))
        return;
    for (const char *at = command; *(at += strspn(at, BETWEEN_WORDS)); at += strcspn(at, BETWEEN_WORDS)) {
        (void)snprintf(word, sizeof word, "%.*s", (int)strcspn(at, BETWEEN_WORDS), at);
        const struct path path = path_in(walk->config->data_directory, word);
        if (!strstr(word, "%f") && stat(path.text, &found) == 0 && S_ISREG(found.st_mode))
            walk->visit(walk->context, setting, path.text);
    }
}

static void named_paths_of_passphrase(void *context, const char *setting, const char *command)
{
    named_paths_of_command(context, "", setting, command);
}

void named_paths_visit_scripts(const struct pg_config *config, named_path_fn *visit, void *context)
{
    struct walk walk = { config, visit, context, 0, NULL, NULL };
    struct walk commands = {
        config, named_paths_pass_over, &walk, 0, named_paths_of_command, named_paths_of_passphrase
    };
    const struct reading top = { .walk = &commands };

    named_paths_of_command(&walk, "", "restore_command", config->restore_command);
    named_paths_of_command(&walk, "", "archive_cleanup_command", config->archive_cleanup_command);
    named_paths_read(&top, settings_file_main_path(config).text, false);
    named_paths_read(&top, path_in(config->data_directory, "postgresql.auto.conf").text, false);
    named_paths_of_default_hosts(&commands);
}
