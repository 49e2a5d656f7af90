/*
 * main.c - raftmgr-stops: a task that changes a data directory ends alike, wherever it was stopped.
 *
 *     raftmgr-stops [--sample N] [--seed N] [CASE...]    each call of each case, or N of them for each way to stop
 *     raftmgr-stops --plants                             each planted fault is found
 *
 * The task is stopped at one call, and is run again. When it has succeeded, the power fails. Then the host's files must
 * be those of an undisturbed run. docs/internals/testing.md says more.
 */
#include <fnmatch.h>
#include <grp.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/program.h"
#include "base/tree.h"
#include "cases.h"
#include "unit/seeded.h"

#define NOBODY 65534
#define LIST_BYTES_MAX (1U << 20)
#define TOLD_MAX 3 /* failures of one case */
/* The runtime directory does not outlast a boot. A draft has no meaning, and the next write of its file removes it. */
#define ALWAYS_LOOSE "/run/* /state/change/log *" FILE_DRAFT
/* A task may pass over a failure of these calls. A directory need not be its own, nor empty. An old clone can stay
 * where it is, and so can a file that could not be compared. Only release 0.1 needs a key under its setting's name. */
#define MAY_FAIL "rmdir:* chmod:* rename:*/main.old-7 open:*/change/log link:*/ssl_key_file"
/* And over a failure to change these files. The start file has the include line too, status asks for the edit of
 * raftmgr.conf, a base backup can take the place of a second rewind, and a rewind is worth more than the logs. */
#define MAY_STAY "*/postgresql.conf* /raftmgr.conf */main.old-7 /state/rewind /srv/data/log"

enum way { WAY_KILL, WAY_FAIL, WAY_CUT, WAYS };
static const char *const way_names[WAYS] = { "killed before", "an error of", "a power cut before" };

static char top[] = "/dev/shm/raftmgr-stops-XXXXXX";
static struct path host;
static struct err *said; /* by the last task: it is shared with the children */

static void must(bool good, const char *what)
{
    if (good)
        return;
    (void)fprintf(stderr, "stops: %s: %s (see %s)\n", what, said->text, top);
    exit(2);
}

/* The settings file has a random number, and two runs must write the same. */
ssize_t getrandom(void *bytes, size_t size, unsigned how);
ssize_t getrandom(void *bytes, size_t size, unsigned how)
{
    (void)how;
    memset(bytes, 7, size);
    return (ssize_t)size;
}

/* Returns the exit status. */
static int run(case_task *task, const struct disk_plan *plan)
{
    int status = 0;

    *said = (struct err){ 0 };
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        if (chdir(host.text) < 0 || !freopen("/dev/null", "w", stdout))
            abort();
        disk_watch(plan);
        _exit(task(said) < 0);
    }
    must(pid > 0 && waitpid(pid, &status, 0) == pid, "could not run a task");
    return WIFEXITED(status) ? WEXITSTATUS(status) : err_set(said, ERR_INTERNAL, "the task has crashed");
}

/* patterns: with blanks between them. Each also stands for all below it. */
static bool matches(const char *patterns, const char *text)
{
    struct path copy = text_of("%s", patterns);

    for (char *rest = copy.text; rest;)
        if (fnmatch(strsep(&rest, " "), text, FNM_LEADING_DIR) == 0)
            return true;
    return false;
}

/* --- hosts --- */

static void set_fixed(const struct stop_case *of, unsigned mode)
{
    struct path names = text_of("%s", of->fixed ? of->fixed : "");

    for (char *rest = names.text; rest && *rest;)
        (void)file_set_mode(path_of("%s/%s", host.text, strsep(&rest, " ")).text, mode, NULL);
}

static void copy_anew(const char *from, const char *to)
{
    must(tree_remove(to, TREE_ALL, said) == 0 && tree_copy(from, to, FILE_TIMES, NULL, said) == 0, "could not copy");
}

static void make_model(const struct stop_case *of)
{
    static const char head[] = "put() { mkdir -p \"${1%/*}\"; echo \"$2\" >>\"$1\"; }; P=$PWD; eval \"$0\"";
    const char *const argv[] = { "sh", "-ec", head, of->host, NULL };

    must(tree_remove(host.text, TREE_ALL, said) == 0 && file_make_directory(host.text, 0700, said) == 0 &&
             program_run(&(struct program){ .argv = argv, .directory = host.text }, said) == 0,
         of->name);
    set_fixed(of, 0555);
    disk_begin(top);
    for (size_t i = 0; i < CASE_STEPS_MAX && of->before[i]; i++)
        must(run(of->before[i], &(struct disk_plan){ 0 }) == 0, of->name);
    set_fixed(of, 0755);
    copy_anew(host.text, path_of("%s/model", top).text);
}

static void cut_power(void)
{
    disk_cut_power();
    (void)tree_remove(path_of("%s/run", host.text).text, TREE_INSIDE, NULL);
}

/* --- comparing --- */

static uint64_t digest_of(const char *path)
{
    AUTO(buf) content = { .max = TREE_SMALL_BYTES_MAX };
    uint64_t digest = 0;

    must(file_read(path, &content, said) == 0, "could not compare");
    for (size_t at = 0; at < content.length; at += sizeof digest) {
        uint64_t word = 0;
        memcpy(&word, content.bytes + at, content.length - at < sizeof word ? content.length - at : sizeof word);
        digest = word ? rand_next(&(struct rand){ digest + at }) ^ word : digest;
    }
    return digest;
}

static int list_entry(void *ctx, const struct tree_entry *entry, struct err *err)
{
    const struct stat *status = &entry->status;

    (void)err;
    const struct path what = S_ISREG(status->st_mode)
                                 ? text_of("%jd bytes %" PRIx64, (intmax_t)status->st_size, digest_of(entry->path))
                                 : file_read_link(entry->path);
    const struct path line = text_of("%s (%o %s)\n", entry->within, status->st_mode, what.text);
    buf_put(ctx, line.text, strlen(line.text));
    return 0;
}

/* A line for each file, between two line ends. */
static void list_host(struct buf *ret)
{
    buf_init(ret, LIST_BYTES_MAX);
    buf_put_u8(ret, '\n');
    must(tree_walk(host.text, TREE_INSIDE, list_entry, ret, said) == 0, "could not list");
    buf_put_u8(ret, 0);
    must(!ret->failed, "too many files");
}

/* Fails with the first line of one list that the other one lacks. */
static int find_missing(const struct buf *one, const struct buf *other, const char *loose, const char *verb,
                        struct err *err)
{
    for (const char *at = (const char *)one->bytes, *end; (end = strchr(at + 1, '\n')); at = end)
        if (!memmem(other->bytes, other->length, at, (size_t)(end - at) + 1) &&
            !matches(loose, text_of("%.*s", (int)strcspn(at + 1, " "), at + 1).text))
            return err_set(err, ERR_CORRUPT, "the host %s %.*s", verb, (int)(end - at) - 1, at + 1);
    return 0;
}

/* --- trials --- */

static void begin(const struct stop_case *of)
{
    set_fixed(of, 0755);
    copy_anew(path_of("%s/model", top).text, host.text);
    set_fixed(of, 0555);
    must(!of->first || run(of->first, &(struct disk_plan){ 0 }) == 0, of->name);
    disk_begin(top);
}

static bool is_done(const struct stop_case *of, bool succeeded)
{
    must(chdir(host.text) == 0, "the host is gone");
    return of->is_done ? of->is_done() : succeeded;
}

/* Stops the task once, and brings it to its end. A task that says that it has succeeded is not run again. */
static int try_once(const struct stop_case *of, struct disk_plan plan, enum way way, const struct buf *wanted,
                    struct err *err)
{
    AUTO(buf) found = { 0 };

    begin(of);
    plan.fails = way == WAY_FAIL;
    int status = run(of->task, &plan);
    if (status < 0)
        return err_set(err, ERR_INTERNAL, "%s", said->text);
    if (status == 0 && plan.fails && matches(MAY_FAIL, disk_stopped_at()))
        return 0;
    const struct path loose =
        text_of(ALWAYS_LOOSE " %s %s", of->loose ? of->loose : "-", status == 0 && plan.fails ? MAY_STAY : "-");
    plan.stop_at = 0;
    if (way == WAY_CUT)
        cut_power();
    /* The power cut may bring back what shows that work is left. */
    for (int i = 0; i < 2; i++) {
        if (status != 0 && !is_done(of, i > 0) && run(of->task, &plan) != 0)
            return err_set(err, ERR_COMMAND, "the next try fails: %s", said->text);
        cut_power();
    }
    if (of->after && run(of->after, &plan) != 0)
        return err_set(err, ERR_COMMAND, "the next task fails: %s", said->text);
    list_host(&found);
    int failed = find_missing(wanted, &found, loose.text, "lacks", err);
    return failed ? failed : find_missing(&found, wanted, loose.text, "also has", err);
}

struct choice {
    unsigned sample; /* 0: each call */
    struct rand rand;
    struct disk_plant plant;
    bool planted; /* the first failure is enough */
    unsigned trials;
};

/* Returns the number of failures. The call after the last one stands for an undisturbed run. */
static unsigned try_case(const struct stop_case *of, struct choice *choice)
{
    AUTO(buf) wanted = { 0 };
    unsigned failures = 0;
    struct err err;

    make_model(of);
    begin(of);
    must(run(of->task, &(struct disk_plan){ 0 }) == 0 && is_done(of, true), of->name);
    unsigned calls = disk_calls();
    must(calls > 0 && (!of->after || run(of->after, &(struct disk_plan){ 0 }) == 0), of->name);
    list_host(&wanted);
    unsigned count = choice->sample && choice->sample < calls ? choice->sample : calls;
    for (unsigned i = 0; i <= count * WAYS && !(failures && choice->planted); i++, choice->trials++) {
        unsigned drawn = count < calls ? (unsigned)rand_below(&choice->rand, calls) + 1 : (i + WAYS - 1) / WAYS;
        const struct disk_plan plan = { .stop_at = i == 0 ? 0 : drawn, .plant = choice->plant };
        if (try_once(of, plan, i % WAYS, &wanted, &err) == 0 || (++failures > TOLD_MAX && !getenv("V")))
            continue;
        const struct path when = text_of("%s call %u, %s", way_names[i % WAYS], plan.stop_at, disk_stopped_at());
        (void)printf("%s: %s: %s\n", of->name, i == 0 ? "a power cut at the end" : when.text, err.text);
    }
    set_fixed(of, 0755);
    return failures;
}

static const struct stop_case *find_case(const char *name)
{
    const struct stop_case *of = stop_cases;

    while (of->name && strcmp(of->name, name) != 0)
        of++;
    must(of->name || err_set(said, ERR_USAGE, "there is no such case") == 0, name);
    return of;
}

static unsigned try_plants(void)
{
    unsigned missed = 0;

    for (const struct stop_plant *plant = stop_plants; plant->name; plant++) {
        bool found = try_case(find_case(plant->of_case), &(struct choice){ .plant = plant->fault, .planted = true });
        (void)printf("stops: %s: %s\n", plant->name, found ? "found" : "NOT FOUND");
        missed += !found;
    }
    return missed;
}

static unsigned try_cases(char **words)
{
    struct choice choice = { 0 };
    unsigned failures = 0;

    for (; words[0] && words[1] && words[0][0] == '-'; words += 2) {
        must(strcmp(words[0], "--seed") == 0 || strcmp(words[0], "--sample") == 0, "unknown option");
        if (strcmp(words[0], "--seed") == 0)
            rand_seed(&choice.rand, strtoull(words[1], NULL, 10));
        else
            choice.sample = (unsigned)strtoul(words[1], NULL, 10);
    }
    for (const struct stop_case *of = stop_cases; of->name && !words[0]; of++)
        failures += try_case(of, &choice);
    for (; *words; words++)
        failures += try_case(find_case(*words), &choice);
    (void)printf("stops: %u passed, %u failed, 0 skipped\n", choice.trials - failures, failures);
    return failures;
}

int main(int argc, char **argv)
{
    said = mmap(NULL, sizeof *said, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (said == MAP_FAILED || (geteuid() == 0 && (setgroups(0, NULL) || setgid(NOBODY) || setuid(NOBODY))))
        return 2;
    (void)umask(077);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    must(mkdtemp(top) && chdir(top) == 0, "could not make a directory");
    host = path_of("%s/host", top);
    cases_begin(top);
    unsigned failures = argc == 2 && strcmp(argv[1], "--plants") == 0 ? try_plants() : try_cases(argv + 1);
    cases_end();
    must(tree_remove(top, TREE_ALL, said) == 0, "could not clean up");
    return failures > 0;
}
