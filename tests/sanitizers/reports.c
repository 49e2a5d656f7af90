/*
 * reports.c - linked into every program of a build with sanitizers, so that a test finds the reports of all processes.
 *
 * Nobody reads the exit status of a daemon, and the guard has neither an environment nor a standard error. So a
 * program in DIRECTORY/bin writes its report to DIRECTORY/sanitizers/NAME.PID, if that folder exists.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* From the interface of the sanitizers, whose headers not every compiler has. */
const char *__asan_default_options(void);
const char *__ubsan_default_options(void);
void __sanitizer_set_report_path(const char *path);

static char ubsan_options[PATH_MAX * 3] = "print_stacktrace=1";

/*
 * A failed assertion is reported, too. Older compilers look for pointers into returned frames only on request.
 * The default quarantine of freed memory, 256 MB, would slow each fork down.
 */
const char *__asan_default_options(void)
{
    return "handle_abort=1:detect_stack_use_after_return=1:quarantine_size_mb=32";
}

/* With gcc, UBSan starts at its first finding, and then takes the path from its options again. */
const char *__ubsan_default_options(void)
{
    return ubsan_options;
}

__attribute__((constructor)) static void report_to_files(void)
{
    char program[PATH_MAX] = "";
    char path[PATH_MAX * 2];

    if (readlink("/proc/self/exe", program, sizeof program - 1) < 0)
        return;
    char *name = strrchr(program, '/');
    if (!name)
        return;
    *name++ = '\0';
    size_t length = (size_t)snprintf(path, sizeof path, "%s/../sanitizers/", program);
    if (access(path, W_OK) != 0)
        return;
    (void)snprintf(path + length, sizeof path - length, "%s", name);
    __sanitizer_set_report_path(path);
    length = strlen(ubsan_options);
    (void)snprintf(ubsan_options + length, sizeof ubsan_options - length, ":log_path='%s'", path);
}
