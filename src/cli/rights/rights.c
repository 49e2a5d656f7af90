/*
 * rights.c - see rights.h.
 *
 * The command's process becomes the user, and its child stays root. So a script still signals, and waits for, the
 * process that does the work, or its stand-in. The child ends with it.
 */
#include "cli/rights/rights.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/user.h"
#include "cli/rights/descriptors.h"
#include "cli/rights/environment.h"
#include "cli/rights/stand_in.h"
#include "cli/rights/wire.h"
#include "cli/say.h"

#define WATCH_MS 200
#define REQUEST_S 60 /* for the rest of a request that has begun */

static struct {
    const struct root_side *side;
    struct root_facts facts;
    bool has_dropped;
    bool is_stuck; /* root cannot change its user, and the command may go on all the same */
    bool spares_groups;
    pid_t command; /* the only process that may use the socket */
    pid_t root;
    int socket;
    pthread_mutex_t asking; /* "rmctl report" asks from several threads */
} rights = { .socket = -1, .asking = PTHREAD_MUTEX_INITIALIZER };

void rights_enable(const struct root_side *side)
{
    rights.side = side;
}

const struct cli *rights_cli(void)
{
    return rights.facts.cli;
}

bool rights_of_root(void)
{
    return rights.has_dropped || geteuid() == 0;
}

bool rights_must_drop(void)
{
    return rights.side && !rights.is_stuck && geteuid() == 0;
}

bool rights_are_stuck(void)
{
    return rights.is_stuck;
}

bool rights_only_need_socket(void)
{
    return rights.side->need(rights.facts.cli) == RIGHTS_NEEDS_SOCKET;
}

void rights_spare_groups(void)
{
    rights.spares_groups = true;
}

int rights_begin(const struct cli *cli, struct err *err)
{
    int at_death = 0; /* of the parent; a change of the user clears it */

    rights.facts.cli = cli;
    if (!rights_must_drop())
        return 0;
    (void)signal(SIGCHLD, SIG_DFL);
    (void)prctl(PR_GET_PDEATHSIG, &at_death);
    int inherited = descriptors_hide(err);
    return inherited < 0 ? inherited : stand_in_begin(inherited || at_death, err);
}

/* Waits for root's process, which holds the locks of the command. */
void rights_end(void)
{
    if (rights.socket < 0)
        return;
    (void)shutdown(rights.socket, SHUT_RDWR);
    (void)TEMP_FAILURE_RETRY(waitpid(rights.root, NULL, 0));
}

void rights_pin(const char *config, const void *more)
{
    if (config && !rights.facts.config.text[0])
        rights.facts.config = path_of("%s", config);
    if (!rights.facts.more)
        rights.facts.more = more;
}

/* Returns false when the command has ended. A process that it has left behind may still hold the socket open. */
static bool rights_await_request(int socket)
{
    while (getppid() == rights.command)
        if (poll(&(struct pollfd){ socket, POLLIN, 0 }, 1, WATCH_MS) > 0)
            return getppid() == rights.command;
    return false;
}

static _Noreturn void rights_serve(int socket)
{
    static const int ending[] = { SIGHUP, SIGINT, SIGQUIT, SIGTERM };
    struct sigaction action;

    /* The command may have a handler that prints a message, and that must appear only once. */
    for (size_t i = 0; i < ARRAY_LEN(ending); i++)
        if (sigaction(ending[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            (void)signal(ending[i], SIG_DFL);
    (void)setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ .tv_sec = REQUEST_S }, sizeof(struct timeval));
    for (;;) {
        struct root_request request;
        AUTO(buf) data = { .max = WIRE_BYTES_MAX };
        AUTO(buf) answer = { .max = WIRE_BYTES_MAX };
        struct err err = { 0 };

        if (!rights_await_request(socket) || !wire_receive(socket, &request, sizeof request, &data))
            _exit(0);
        for (size_t i = 0; i < ROOT_WORDS; i++)
            request.words[i][PATH_SIZE - 1] = '\0';
        say_be_brief(request.is_brief != 0);
        int result = rights.side->perform(&rights.facts, &request, &data, &answer, &err);
        (void)wire_send_result(socket, result, &err, &answer);
    }
}

static int rights_leave_root_behind(struct err *err)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return err_set_errno(err, errno, "could not make a socket");
    (void)fflush(NULL);
    rights.command = getpid();
    rights.root = fork();
    int failed = rights.root < 0 ? err_set_errno(err, errno, "could not start a process") : 0;
    file_close(&ends[rights.root == 0 ? 0 : 1]);
    if (rights.root == 0)
        rights_serve(ends[1]);
    rights.socket = failed ? -1 : ends[0];
    return failed;
}

void rights_fail(const struct err *err)
{
    say(SAY_ERROR, "could not give up root's rights: %s", err->text);
    say(SAY_HINT, "run rmctl as the user of raftmgrd");
    _exit(err_exit_status(err->code));
}

void rights_drop(uid_t user)
{
    const struct cli *cli = rights.facts.cli;
    struct err err = { 0 };

    if (user == 0 || !rights_must_drop())
        return;
    rights.facts.user = user;
    int failed = rights.side->has_operations(cli) ? rights_leave_root_behind(&err) : 0;
    if (!failed) {
        wire_close_others(rights.socket);
        if (!rights.side->reads_input(cli))
            descriptors_withhold_input();
        environment_forget_root(cli->keeps_secrets);
        failed = chdir("/") < 0 ? err_set_errno(&err, errno, "could not enter the root directory") : 0;
    }
    if (!failed)
        failed = rights.spares_groups ? user_become_without_groups(user, &err) : user_become(user, &err);
    rights.is_stuck = failed && errno == EPERM && rights.side->need(cli) != RIGHTS_NEEDS_USER;
    if (rights.is_stuck)
        return;
    if (failed)
        rights_fail(&err);
    rights.has_dropped = true;
    stand_in_stay_tied();
}

int rights_check_owner(const char *directory, struct err *err)
{
    struct stat found;

    if (!rights_of_root())
        return 0;
    if (stat(directory, &found) < 0)
        return err_set_errno(err, errno, "could not look at '%s'", directory);
    if (found.st_uid == 0)
        return err_set(err, ERR_REFUSED, "'%s' belongs to root", directory);
    if (found.st_uid != geteuid())
        return err_set(err, ERR_REFUSED, "'%s' belongs to user %u, but the node's user is %u", directory,
                       (unsigned)found.st_uid, (unsigned)geteuid());
    return 0;
}

int root_ask(enum root_operation operation, const char *const *words, const struct buf *data, struct buf *ret,
             struct err *err)
{
    struct root_request request = { .operation = operation, .is_brief = say_is_brief() };
    AUTO(buf) answer = { .max = WIRE_BYTES_MAX };
    struct err ignored;

    for (size_t i = 0; words && words[i]; i++) {
        assert(i < ROOT_WORDS);
        if (!text_copy(request.words[i], PATH_SIZE, words[i]))
            return err_set(err, ERR_TOO_BIG, "'%.64s...' is too long", words[i]);
    }
    /* A node whose files are all root's has no other user. */
    if (rights_must_drop()) {
        ret = ret ? ret : &answer;
        int result =
            rights.side->perform(&rights.facts, &request, data ? data : &(struct buf){ 0 }, ret, err ? err : &ignored);
        buf_put_u8(ret, 0);
        ret->length -= !ret->failed;
        return result;
    }
    if (rights.socket < 0 || rights.command != getpid())
        return err_set(err, ERR_REFUSED, "only root can do this");
    (void)fflush(stdout);
    (void)pthread_mutex_lock(&rights.asking);
    (void)wire_send(rights.socket, &request, sizeof request, data);
    int result = wire_receive_result(rights.socket, ret, err);
    (void)pthread_mutex_unlock(&rights.asking);
    return result;
}
