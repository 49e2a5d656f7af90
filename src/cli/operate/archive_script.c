/* archive_script.c - see archive_script.h. */
#include "cli/operate/archive_script.h"

#include <errno.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path_user.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/user.h"
#include "cli/host/system.h"
#include "cli/rights/apart.h"
#include "cli/rights/descriptors.h"
#include "cli/rights/environment.h"
#include "cli/rights/given_path.h"
#include "cli/rights/rights.h"

#define PLACE_WORD 5 /* of the command */

/*
 * Each script gets the directory, the option's value, "yes" to write, the primary's history and the last skipped
 * number.
 */
static const char user_script[] =
#include "cli/operate/archive_user.sh.inc"
    ;
static const char script[] =
#include "cli/operate/archive_fill.sh.inc"
    ;
static const char take_out_script[] =
#include "cli/operate/archive_aside.sh.inc"
#include "cli/operate/archive_take_out.sh.inc"
    ;
static const char resume_script[] =
#include "cli/operate/archive_aside.sh.inc"
#include "cli/operate/archive_resume.sh.inc"
    ;

static int run_there(const char *place, size_t host_length, const char *const *words, struct err *err)
{
    char host[TEXT_SIZE];
    char command[ARCHIVE_COMMAND_BYTES_MAX] = "";
    bool fits = true;

    for (; *words && fits; words++)
        fits = text_append(command, sizeof command, " ") && shell_append(command, sizeof command, *words);
    if (!fits || !text_print(host, sizeof host, "%.*s", (int)host_length, place))
        return err_set(err, ERR_TOO_BIG, "the name of the archive is too long");
    return system_run((const char *const[]){ "ssh", "--", host, command, NULL }, err);
}

/* Enters the archive before it checks the way there, so that a link cannot change in between. */
static int run_here_as_root(void *context, struct buf *ret, struct err *err)
{
    const char **words = context;
    const struct path given = path_in(system_real_path(".").text, words[PLACE_WORD]);

    (void)ret;
    environment_forget_root(false);
    descriptors_withhold_input();
    if (chdir(given.text) < 0) {
        /* On NFS, only the owner may be able to enter it. */
        uid_t owner = errno == EACCES ? path_user_owner(given.text) : 0;
        if (owner == 0)
            return err_set(err, ERR_NOT_FOUND, "there is no directory '%s'", words[PLACE_WORD]);
        return user_become(owner, err) < 0 ? -(int)err->code : system_run(words, err);
    }
    int failed = given_path_check(given.text, file_read_link("/proc/self/cwd").text, err);
    words[PLACE_WORD] = ".";
    return failed ? failed : system_run(words, err);
}

int archive_script_run(const struct options *options, int64_t timeline, const char *history, int64_t skipped,
                       struct err *err)
{
    const char *place = options->arguments[0];
    const char *advised = options->resume ? options->resume : options->take_out;
    const struct label own = label_of("%" PRId64, timeline);
    const struct label last = label_of("%" PRId64, skipped);
    size_t length = strcspn(place, ":/");
    bool remote = length > 0 && place[length] == ':';
    const char *words[] = { "sh",
                            "-c",
                            user_script,
                            "sh",
                            options->resume ? resume_script
                            : advised       ? take_out_script
                                            : script,
                            remote ? place + length + 1 : place,
                            advised ? advised : own.text,
                            options->dry_run ? "no" : "yes",
                            history,
                            last.text,
                            NULL };

    if (remote)
        return run_there(place, length, words, err);
    if (!file_is_directory(place))
        return err_set(err, ERR_NOT_FOUND, "there is no directory '%s'", place);
    return rights_must_drop() ? apart_run(0, run_here_as_root, (void *)words, NULL, err) : system_run(words, err);
}
