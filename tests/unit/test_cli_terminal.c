/* test_cli_terminal.c - a command on a terminal of its own cannot reach the real one, and its user notices nothing. */
#include "unit.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/path.h"
#include "cli/rights/stand_in.h"
#include "cli/rights/terminal_filter.h"

#define PATIENCE_MS 20000

/* The test holds both ends of the "real" terminal, as a person and a shell would. */
struct session {
    int person, shell;
    pid_t process;
    char shown[4096];
};

static int other_terminal = -1; /* for the standard error of the next session */

static void session_begin(struct session *session, const char *typed_ahead, int (*command)(void))
{
    *session = (struct session){ .person = posix_openpt(O_RDWR | O_NOCTTY) };
    CU_ASSERT_FATAL(session->person >= 0 && unlockpt(session->person) == 0);
    session->shell = open(ptsname(session->person), O_RDWR | O_NOCTTY);
    CU_ASSERT_EQUAL(write(session->person, typed_ahead, strlen(typed_ahead)), (ssize_t)strlen(typed_ahead));
    (void)fflush(NULL);
    session->process = fork();
    if (session->process != 0)
        return;
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGCHLD, SIG_DFL);
    if (setsid() < 0 || ioctl(session->shell, TIOCSCTTY, 0) < 0 || dup2(session->shell, 0) < 0 ||
        dup2(session->shell, 1) < 0 || dup2(other_terminal < 0 ? session->shell : other_terminal, 2) < 0 ||
        close(session->shell) < 0 || close(session->person) < 0 || stand_in_begin(false, NULL) < 0)
        _exit(99);
    _exit(command());
}

static bool session_shows(struct session *session, const char *text)
{
    size_t length = strlen(session->shown);

    while (!strstr(session->shown, text) && length + 1 < sizeof session->shown)
        if (poll(&(struct pollfd){ session->person, POLLIN, 0 }, 1, PATIENCE_MS) <= 0 ||
            read(session->person, session->shown + length++, 1) != 1)
            return false;
    return strstr(session->shown, text) != NULL;
}

static void session_type(const struct session *session, const char *text)
{
    CU_ASSERT_EQUAL(write(session->person, text, strlen(text)), (ssize_t)strlen(text));
}

/* Returns the status of the process, and checks the line that the shell reads next. */
static int session_end(struct session *session, const char *next_line)
{
    char line[64] = "";
    struct termios settings;
    int status = -1;

    (void)waitpid(session->process, &status, 0);
    session_type(session, "end\n");
    CU_ASSERT(read(session->shell, line, sizeof line - 1) > 0);
    CU_ASSERT_STRING_EQUAL(line, next_line);
    CU_ASSERT(tcgetattr(session->shell, &settings) == 0 && (settings.c_lflag & (ECHO | ICANON)) == (ECHO | ICANON));
    (void)close(session->person);
    (void)close(session->shell);
    return status;
}

static int types_and_prints(void)
{
    (void)ioctl(open("/dev/tty", O_RDWR), TIOCSTI, "x");
    (void)ioctl(STDIN_FILENO, TIOCSTI, "\n");
    (void)dprintf(STDOUT_FILENO, "\033[1mbold\033[0m \033[6n\n");
    return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) ? 25 : 1;
}

static void keeps_input_from_shell(void)
{
    struct session session;

    session_begin(&session, "", types_and_prints);
    CU_ASSERT(session_shows(&session, "\033[1mbold\033[0m ?[6n\r\n"));
    CU_ASSERT_EQUAL(session_end(&session, "end\n"), W_EXITCODE(25, 0));
}

static int echoes_line(void)
{
    char line[64] = "";

    ssize_t length = read(STDIN_FILENO, line, sizeof line - 1);
    (void)dprintf(STDOUT_FILENO, "got %zd %s", length, line);
    (void)poll(NULL, 0, 100); /* long enough for the relay to take a second line, if it did that */
    return 0;
}

static void takes_only_wanted_lines(void)
{
    struct session session;

    session_begin(&session, "yes\nnext command\n", echoes_line);
    CU_ASSERT(session_shows(&session, "got 4 yes"));
    CU_ASSERT_EQUAL(session_end(&session, "next command\n"), 0);
    session_begin(&session, "\004", echoes_line);
    CU_ASSERT(session_shows(&session, "got 0 "));
    CU_ASSERT_EQUAL(session_end(&session, "end\n"), 0);
}

/* Asks as OpenSSL does for the PIN of a key, and then waits with the echo still off. */
static int asks_for_pin(void)
{
    int terminal = open("/dev/tty", O_RDWR);
    struct termios settings;
    char pin[16] = "";

    if (tcgetattr(terminal, &settings) < 0)
        return 1;
    settings.c_lflag &= ~(tcflag_t)ECHO;
    if (tcsetattr(terminal, TCSANOW, &settings) < 0 || dprintf(terminal, "PIN: ") < 0)
        return 1;
    (void)dprintf(terminal, "length %zd\n", read(terminal, pin, sizeof pin));
    return pause();
}

static void hides_password_and_passes_ctrl_c(void)
{
    struct session session;

    session_begin(&session, "", asks_for_pin);
    CU_ASSERT(session_shows(&session, "PIN: "));
    session_type(&session, "4711\n");
    CU_ASSERT(session_shows(&session, "length 5"));
    CU_ASSERT_PTR_NULL(strstr(session.shown, "4711"));
    session_type(&session, "\003");
    CU_ASSERT_EQUAL(session_end(&session, "end\n"), W_EXITCODE(0, SIGINT));
}

/* Waits as a line editor does. */
static int polls_for_key(void)
{
    struct termios settings;
    char key = 0;

    if (tcgetattr(STDIN_FILENO, &settings) < 0)
        return 1;
    settings.c_lflag &= ~(tcflag_t)(ECHO | ICANON);
    if (tcsetattr(STDIN_FILENO, TCSANOW, &settings) < 0 || dprintf(STDOUT_FILENO, "=# ") < 0)
        return 1;
    return poll(&(struct pollfd){ STDIN_FILENO, POLLIN, 0 }, 1, PATIENCE_MS) == 1 && read(STDIN_FILENO, &key, 1) == 1
               ? key
               : 1;
}

static void passes_single_keys(void)
{
    struct session session;

    session_begin(&session, "", polls_for_key);
    CU_ASSERT(session_shows(&session, "=# "));
    session_type(&session, "q");
    CU_ASSERT_EQUAL(session_end(&session, "end\n"), W_EXITCODE('q', 0));
}

static int discards_and_echoes(void)
{
    struct termios settings;

    if (tcgetattr(STDIN_FILENO, &settings) < 0 || tcsetattr(STDIN_FILENO, TCSAFLUSH, &settings) < 0 ||
        dprintf(STDOUT_FILENO, "word: ") < 0)
        return 1;
    return echoes_line();
}

static void discards_typed_ahead(void)
{
    struct session session;

    session_begin(&session, "next command\n", discards_and_echoes);
    CU_ASSERT(session_shows(&session, "word: "));
    session_type(&session, "yes\n");
    CU_ASSERT(session_shows(&session, "got 4 yes"));
    CU_ASSERT_EQUAL(session_end(&session, "end\n"), 0);
}

/* As a clone does, it outlives the signal, and reports how its program has ended. */
static int waits_for_program(void)
{
    int status = 0;
    pid_t program = fork();

    if (program == 0)
        _exit(poll(NULL, 0, PATIENCE_MS));
    (void)signal(SIGTERM, SIG_IGN);
    (void)dprintf(STDOUT_FILENO, "begun\n");
    return waitpid(program, &status, 0) == program && WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static void passes_signal_of_group(void)
{
    struct session session;

    session_begin(&session, "", waits_for_program);
    CU_ASSERT(session_shows(&session, "begun"));
    CU_ASSERT_EQUAL(kill(-session.process, SIGTERM), 0);
    CU_ASSERT_EQUAL(session_end(&session, "end\n"), W_EXITCODE(SIGTERM, 0));
}

static int prints_both(void)
{
    return dprintf(STDERR_FILENO, "error \033[6n\n") < 0 || dprintf(STDOUT_FILENO, "output\n") < 0;
}

static void keeps_terminals_apart(void)
{
    struct session session;
    struct session other = { .person = posix_openpt(O_RDWR | O_NOCTTY) };

    session_begin(&session, "", prints_both);
    CU_ASSERT(session_shows(&session, "error ?[6n\r\noutput"));
    CU_ASSERT_EQUAL(session_end(&session, "end\n"), 0);
    CU_ASSERT_FATAL(other.person >= 0 && unlockpt(other.person) == 0);
    other_terminal = open(ptsname(other.person), O_RDWR | O_NOCTTY);
    session_begin(&session, "", prints_both);
    CU_ASSERT(session_shows(&other, "error ?[6n"));
    CU_ASSERT(session_shows(&session, "output"));
    CU_ASSERT_PTR_NULL(strstr(session.shown, "error"));
    CU_ASSERT_EQUAL(session_end(&session, "end\n"), 0);
    (void)close(other.person);
    (void)close(other_terminal);
    other_terminal = -1;
}

static void filters_sequences(void)
{
    static const char *const rows[][2] = {
        { "a\tb\r\n\033[31;1mc\033[H\033[2J\033[?25l\033[23;0;0t\033(B", NULL },
        { "\xc3\x9c \xe2\x80\x94 \xc2\xa0 \xf0\x9f\x90\x98", NULL },
        { "\033[6n \033[c \033[21t \033[>c \033[?4m", "?[6n ?[c ?[21t ?[>c ?[?4m" },
        { "\033]52;c;?\a \033P$q\033\\ \033Z \005", "?]52;c;?\a ?P$q?\\ ?Z ?" },
        { "\xc2\x9b"
          "6n \x9b"
          "6n \033\033[6n",
          "??6n ?6n ??[6n" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct terminal_filter filter = { 0 };
        AUTO(buf) out = { .max = 256 };
        for (const char *at = rows[i][0]; *at; at++)
            terminal_filter_put(&filter, (const uint8_t *)at, 1, &out);
        buf_put_u8(&out, 0);
        CU_ASSERT_STRING_EQUAL((const char *)out.bytes, rows[i][1] ? rows[i][1] : rows[i][0]);
    }
}

static const struct unit_test tests[] = {
    { "what the command types does not reach the shell, and its colors and exit status do", keeps_input_from_shell },
    { "the command gets a line or Ctrl-D when it reads, and the next line is left to the shell",
      takes_only_wanted_lines },
    { "a password is not shown, Ctrl-C ends the command, and the echo returns", hides_password_and_passes_ctrl_c },
    { "a line editor gets each key at once", passes_single_keys },
    { "a prompt discards what was typed ahead", discards_typed_ahead },
    { "a signal to the caller's process group reaches the command's programs", passes_signal_of_group },
    { "errors keep their order, or their own terminal", keeps_terminals_apart },
    { "sequences that make a terminal answer are defused, also in pieces", filters_sequences },
};

const struct unit_suite suite_cli_terminal = UNIT_SUITE("cli_terminal", tests);
