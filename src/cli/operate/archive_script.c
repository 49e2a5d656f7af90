/* archive_script.c - see archive_script.h. */
#include "cli/operate/archive_script.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path_user.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/user.h"
#include "cli/host/system.h"
#include "cli/rights/apart.h"
#include "cli/rights/environment.h"
#include "cli/rights/given_path.h"
#include "cli/rights/rights.h"

#define PLACE_WORD 4 /* of the command */

/*
 * Each script gets the directory, the option's value, "yes" to write, the primary's history and the last skipped
 * number.
 */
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

struct local_script {
    const char **words;
    uid_t node_user;
};

/*
 * Enters the archive before it looks at the owner, so that a link cannot change in between. Root runs the script itself
 * only if nobody else can put a link into that directory.
 */
static int run_as_owner(void *context, struct buf *ret, struct err *err)
{
    struct local_script *local = context;
    const struct path given = path_in(system_real_path(".").text, local->words[PLACE_WORD]);
    struct stat directory;

    (void)ret;
    if (chdir(given.text) < 0 || stat(".", &directory) < 0)
        return err_set(err, ERR_NOT_FOUND, "there is no directory '%s'", local->words[PLACE_WORD]);
    const struct path real = file_read_link("/proc/self/cwd");
    uid_t user = directory.st_uid;
    if (user == 0 && path_user_of_config(real.text) != 0)
        user = local->node_user ? local->node_user : path_user_of_config(real.text);
    int failed = given_path_check(given.text, real.text, err);
    if (!failed && user != 0) {
        environment_forget_root(false);
        failed = user_become(user, err);
    }
    local->words[PLACE_WORD] = ".";
    return failed ? failed : system_run(local->words, err);
}

int archive_script_run(const struct options *options, uid_t node_user, int64_t timeline, const char *history,
                       int64_t skipped, struct err *err)
{
    const char *place = options->arguments[0];
    const char *advised = options->resume ? options->resume : options->take_out;
    const struct label own = label_of("%" PRId64, timeline);
    const struct label last = label_of("%" PRId64, skipped);
    size_t length = strcspn(place, ":/");
    bool remote = length > 0 && place[length] == ':';
    const char *words[] = { "sh",
                            "-c",
                            options->resume ? resume_script
                            : advised       ? take_out_script
                                            : script,
                            "sh",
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
    return rights_must_drop() ? apart_run(0, run_as_owner, &(struct local_script){ words, node_user }, NULL, err)
                              : system_run(words, err);
}
