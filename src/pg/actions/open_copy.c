/* open_copy.c - see open_copy.h. */
#include "pg/actions/open_copy.h"

#include "base/file.h"
#include "pg/actions/prepare.h"
#include "pg/clone/clone_files.h"
#include "pg/connections/passfile.h"
#include "pg/connections/passwords.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"

struct copy_settings {
    struct clone_files files;
    struct path hba_file;
};

static void open_copy_note(void *context, const char *file, const char *name, const char *value)
{
    struct copy_settings *found = context;

    (void)file;
    if (strcmp(name, "port") == 0)
        (void)text_copy(found->files.port, sizeof found->files.port, value);
    else if (strcmp(name, "listen_addresses") == 0)
        (void)text_copy(found->files.listen, sizeof found->files.listen, value);
    else if (strcmp(name, "hba_file") == 0)
        found->hba_file = path_in(found->files.target, value);
}

/*
 * A role without a password gets no rule, because that would hide the rule by which it logs in. A role that init has
 * not made may have an MD5 password. The method md5 accepts that, and uses SCRAM for all others.
 */
static int open_copy_admit(const struct pg_config *config, const struct conninfo_facts *own, const char *user,
                           const char *hba_file, struct err *err)
{
    struct passfile_login login = { 0 };
    AUTO(buf) passwords = { 0 };

    (void)text_copy(login.host, sizeof login.host, own->host);
    (void)text_copy(login.port, sizeof login.port, own->port[0] ? own->port : "5432");
    (void)text_copy(login.database, sizeof login.database, own->dbname[0] ? own->dbname : own->user);
    (void)text_copy(login.user, sizeof login.user, user);
    if (config->passfile[0] && file_read_text(config->passfile, PASSFILE_BYTES_MAX, &passwords, NULL) == 0)
        passfile_find((const char *)passwords.bytes, &login, login.password);
    if (!(login.password[0] || own->password[0]) || !prepare_is_plain(user) || !prepare_is_plain(login.database))
        return 0;
    const bool made = strncmp(user, PREPARE_FOLLOWER, strlen(PREPARE_FOLLOWER)) == 0;
    const int added = prepare_hba(
        hba_file, &(struct prepare_rule){ login.database, user, made ? "scram-sha-256" : "md5", false }, err);
    return added < 0 ? added : 0;
}

static bool open_copy_is_loopback(const char *address)
{
    return strcmp(address, "localhost") == 0 || strcmp(address, "127.0.0.1") == 0;
}

/* The files are read, because the source may have its port on its command line, and a backup has no server to ask. */
int open_copy(const struct pg_config *config, struct err *err)
{
    const struct path main_file = settings_file_main_path(config);
    struct copy_settings found = { .files = { .port = "5432", .listen = "localhost", .no_lookups = true },
                                   .hba_file = path_beside(main_file.text, "pg_hba.conf") };
    struct conninfo_facts own;
    struct host_settings settings;

    if (!file_exists(main_file.text))
        return err_set(err, ERR_CONFIG,
                       "the copy has no '%s': put the source's configuration files into a directory, and "
                       "set config_directory",
                       main_file.text);
    int failed = conninfo_read(config->conninfo, &own, err);
    if (failed)
        return failed;
    (void)text_copy(found.files.target, sizeof found.files.target, path_parent(main_file.text).text);
    named_paths_each_setting(config, open_copy_note, &found);
    clone_files_host_settings(&found.files, config, false, &settings);
    if (!found.files.listen[0] || (open_copy_is_loopback(found.files.listen) && !open_copy_is_loopback(own.host)))
        host_settings_add(&settings, "listen_addresses", "*");
    failed = clone_files_own(&found.files, config, &settings, err);
    if (!failed)
        failed = open_copy_admit(config, &own, own.user, found.hba_file.text, err);
    return failed ? failed : open_copy_admit(config, &own, config->replication_user, found.hba_file.text, err);
}
