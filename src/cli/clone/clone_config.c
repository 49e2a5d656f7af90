/*
 * clone_config.c - which configuration a cloned server will have: the source's, or the one that is there. See
 * clone_call.h.
 *
 * A host that raftmgr has used before keeps its own, as with the daemon's clones. A new host gets the source's, also
 * where a package has put its defaults. Files that are replaced are kept under another name.
 */
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"
#include "cli/clone/clone_call.h"
#include "cli/say.h"
#include "pg/actions/open_copy.h"
#include "pg/files/foreign_copy.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

/* True when raftmgr has used this postgresql.conf: it includes raftmgr's settings. *ret_there: there is one. */
static bool clone_config_is_used(const struct clone_call *call, bool *ret_there)
{
    AUTO(buf) text = { 0 };

    *ret_there = file_read_text(settings_file_main_path(&call->config).text, SETTINGS_BYTES_MAX, &text, NULL) == 0;
    return *ret_there && strstr((const char *)text.bytes, "/" SETTINGS_FILE) != NULL;
}

/* --copy-external-config-files=samepath|pgdata must agree with config_directory, by which raftmgrd finds the files. */
static int clone_config_check_place(const struct clone_call *call, struct err *err)
{
    const char *place = call->cli->options.copy_config;
    const char *wanted = !place || !place[0]              ? call->files->target
                         : strcmp(place, "samepath") == 0 ? call->files->source
                         : strcmp(place, "pgdata") == 0   ? call->config.data_directory
                                                          : NULL;

    if (!wanted)
        return err_set(err, ERR_USAGE, "--copy-external-config-files takes samepath or pgdata, not '%s'", place);
    if (strcmp(wanted, call->files->target) == 0)
        return 0;
    (void)text_print(call->cli->hint, sizeof call->cli->hint, "set config_directory = '%s' in raftmgr.conf", wanted);
    return err_set(err, ERR_CONFIG, "this node keeps its configuration in '%s', not in '%s'", call->files->target,
                   wanted);
}

static void clone_config_explain_rights(const struct clone_call *call)
{
    if (call->foreign) {
        (void)text_print(call->cli->hint, sizeof call->cli->hint,
                         "run the SQL of \"rmctl init\" at the source, or connect "
                         "as a superuser with -S; or copy the files to '%s' yourself",
                         call->files->target);
        return;
    }
    (void)text_print(call->cli->hint, sizeof call->cli->hint,
                     "connect as a superuser with -S, or give role \"%.63s\" its rights by \"rmctl primary register "
                     "--force --superuser postgres\" on the primary; or copy the files to '%s' yourself",
                     call->facts.user, call->files->target);
}

static void clone_config_tell_paths(const struct buf *paths, const char *what)
{
    for (size_t at = 0; at < paths->length; at += strlen((const char *)paths->bytes + at) + 1)
        say(SAY_WARNING, "\"%s\" %s", (const char *)paths->bytes + at, what);
}

/*
 * The error may be in a file that each host has for itself, as in the Helm chart, so it is no reason to refuse the
 * clone. Returns whether the configuration that is there stays: it is more likely to work than a copy of the source's.
 */
static bool clone_config_avoids_error(bool may_keep)
{
    say(SAY_WARNING, "the configuration of the source has an error, which \"rmctl status\" names. %s",
        may_keep ? "It is not copied, and the present one is used"
                 : "If it is in a file that is copied, correct it on this node too, or PostgreSQL does not start here");
    return may_keep;
}

static int clone_config_choose(struct clone_call *call, struct err *err)
{
    bool asked = call->cli->options.copy_config != NULL;
    bool there = false;
    bool used = clone_config_is_used(call, &there);
    struct clone_files *files = call->files;

    int failed = clone_files_find(files, &call->options, &call->config, err);
    if (!failed && asked)
        failed = clone_config_check_place(call, err);
    bool same = !failed && !files->outside && strcmp(files->target, call->config.data_directory) == 0;
    bool brought = same && !call->rules_apart && !clone_is_restore(&call->options.how); /* by the base backup */
    if (!failed && files->bypassed && clone_config_avoids_error(there && !asked && !brought)) {
        call->keeps_config = true;
        return 0;
    }
    if (brought)
        return 0;
    if (!failed && used && !asked) {
        say(SAY_INFO, "this node keeps its own configuration in \"%s\"", files->target);
        call->keeps_config = true;
        return 0;
    }
    if (!failed)
        failed = clone_files_read(files, &call->options, err);
    if (!failed)
        failed = clone_call_check_writable(call, files->target, err);
    if (failed == -ERR_DB_QUERY || failed == -ERR_DB_CONN)
        clone_config_explain_rights(call);
    if (failed && there && !asked) {
        say(SAY_WARNING, "the source's configuration is not copied, and the present one is used: %s", err->text);
        say(SAY_HINT, "%s", call->cli->hint);
        call->cli->hint[0] = '\0';
        call->keeps_config = true;
        clone_files_release(files);
        return 0;
    }
    if (failed)
        return failed;
    say(SAY_INFO, "%u configuration files of the source will be copied to \"%s\"", files->count, files->target);
    clone_config_tell_paths(&files->elsewhere, "is included by the configuration, and is not copied");
    return 0;
}

int clone_call_check_config(struct clone_call *call, struct err *err)
{
    struct err unknown;

    int failed = clone_config_choose(call, err);
    if (failed || call->keeps_config)
        return failed;
    (void)clone_files_find_tls(&call->options, &call->tls, &unknown);
    clone_call_tell_missing_tls(call);
    return 0;
}

void clone_call_tell_missing_tls(const struct clone_call *call)
{
    bool missing = false;

    clone_config_tell_paths(&call->files->missing,
                            "is missing on this host. PostgreSQL does not start without it: copy it from the source");
    for (unsigned i = 0; i < call->tls.count && !call->keeps_config; i++) {
        const struct clone_tls_file *file = &call->tls.files[i];
        if (!clone_tls_is_missing(file))
            continue;
        say(SAY_WARNING, "the source's %s is \"%s\", which this user cannot read on this host", file->setting,
            file->path);
        missing = true;
    }
    if (missing)
        say(SAY_HINT,
            "certificates and keys are not copied. PostgreSQL does not start without them: put such files "
            "there, readable by user %u alone, before you start raftmgrd",
            (unsigned)geteuid());
}

static void clone_config_told_kept(const char *path)
{
    say(SAY_NOTICE, "the configuration file that was there is now \"%s\"", path);
}

static int clone_config_write(const struct clone_call *call, struct err *err)
{
    struct host_settings own;
    bool copied = call->files->count > 0;

    if (call->keeps_config || !call->files->target[0])
        return 0;
    clone_files_host_settings(call->files, &call->config, copied, &own);
    int failed = copied ? clone_files_write(call->files, &own, call->suffix, clone_config_told_kept, err) : 0;
    return failed ? failed : clone_files_own(call->files, &call->config, &own, err);
}

/* A new host's files count as the source's even if the operator has copied them. */
int clone_call_write_config(const struct clone_call *call, struct err *err)
{
    int failed = clone_config_write(call, err);

    if (!failed && call->foreign && (call->files->count > 0 || !clone_call_is_member(call)))
        failed = foreign_copy_clean_config(&call->config, err);
    return failed || !call->foreign ? failed : open_copy(&call->config, err);
}
