/* test_program.c - where the words of a program go, and which of them explain its failure. */
#include "unit.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/program.h"

#define SH(script) ((const char *const[]){ "sh", "-c", script, NULL })
#define LINES_SIZE 64

static void failure_is_explained_by_the_log(void)
{
    char log[PATH_TEXT_SIZE];
    AUTO(buf) output = { .max = 100 };
    struct err err;
    int status = 0;
    struct program program = { .argv = SH("echo $A$LC_ALL$PWD; printf 'x: error: first\\nlater\\n' >&2; exit 3"),
                               .env = (const char *const[]){ "A=a", NULL },
                               .directory = "/",
                               .output = &output,
                               .log = unit_path(log, sizeof log, "program.log"),
                               .english = true,
                               .tied = true,
                               .ret_status = &status };

    CU_ASSERT(program_run(&program, &err) == -ERR_COMMAND && status == 3);
    CU_ASSERT_STRING_EQUAL(err.text, "sh failed: x: error: first");
    CU_ASSERT_STRING_EQUAL(output.bytes, "aC/\n");
    CU_ASSERT(program_run(&(struct program){ .argv = SH("echo a; printf b; false"), .log = log, .name = "it" }, &err) <
              0);
    CU_ASSERT_STRING_EQUAL(err.text, "it failed: b");
    struct program own = { .argv = SH("echo 'x: error: key hunter2' >&2; exit 3"), .log = log, .discreet = true };
    CU_ASSERT(program_run(&own, &err) < 0 && !strstr(err.text, "hunter2") && strstr(err.text, "exit status 3; see /"));
    program.argv = (const char *const[]){ "/nowhere/program", NULL };
    CU_ASSERT(program_run(&program, &err) < 0 && status == 127 && strstr(err.text, "No such file"));
    program.argv = SH("echo half >&2; kill -9 $$");
    CU_ASSERT(program_run(&program, &err) < 0 && status == 137);
    CU_ASSERT_STRING_EQUAL(err.text, "sh was killed by signal 9");
    program.argv = SH("head -c 100000 /dev/zero");
    CU_ASSERT_EQUAL(program_run(&program, &err), -(int)ERR_TOO_BIG);
}

static bool take_line(void *ctx, const char *text)
{
    (void)text_append(ctx, LINES_SIZE, text_of("<%s>", text).text);
    return strcmp(text, "enough") != 0;
}

static void lines_come_one_by_one(void)
{
    char lines[LINES_SIZE] = "";
    struct err err;
    struct program program = {
        .argv = SH("printf '1\\r2\\n\\n'; printf 3 >&2; false"), .line = take_line, .ctx = lines, .merged = true
    };

    CU_ASSERT(program_run(&program, &err) < 0);
    CU_ASSERT_STRING_EQUAL(lines, "<1><2><3>");
    CU_ASSERT_STRING_EQUAL(err.text, "sh failed: 3");
    program.argv = SH("echo enough; echo more; exec sleep 600");
    CU_ASSERT_EQUAL(program_run(&program, &err), 0);
    CU_ASSERT_STRING_EQUAL(lines, "<1><2><3><enough>");
}

static void let_it_end(void *ctx)
{
    (void)file_write(ctx, "", 0, 0600, NULL);
}

static void server_is_not_waited_for(void)
{
    char go[PATH_TEXT_SIZE];
    AUTO(buf) output = { .max = 100 };
    const char *const argv[] = { "sh", "-c", "sleep 600 & echo $!; until [ -e $0 ]; do sleep 0.01; done",
                                 unit_path(go, sizeof go, "program.go"), NULL };
    const struct program program = { .argv = argv, .output = &output, .tick = let_it_end, .tick_ms = 5, .ctx = go };

    CU_ASSERT_EQUAL_FATAL(program_run(&program, NULL), 0);
    pid_t server = (pid_t)strtol((const char *)output.bytes, NULL, 10);
    CU_ASSERT(server > 1 && kill(server, SIGKILL) == 0);
}

static void server_is_alone(void)
{
    const char *const argv[] = { "/bin/sh", "-c",
                                 "read -r _ _ _ _ _ session _ </proc/$$/stat; [ $session$A$HOME = $$a ]", NULL };
    int status = -1;

    pid_t pid = program_start(
        &(struct program){ .argv = argv, .env = (const char *const[]){ "A=a", NULL }, .alone = true }, NULL);
    CU_ASSERT(pid > 0 && waitpid(pid, &status, 0) == pid && status == 0);
    CU_ASSERT(program_start(&(struct program){ .argv = argv, .log = "/nowhere/log" }, NULL) < 0);
}

static const struct unit_test tests[] = {
    { "a failure is explained by what this run has logged", failure_is_explained_by_the_log },
    { "lines come one by one", lines_come_one_by_one },
    { "a server that keeps the pipe open is not waited for", server_is_not_waited_for },
    { "a server has a session and an environment of its own", server_is_alone },
};

const struct unit_suite suite_program = UNIT_SUITE("program", tests);
