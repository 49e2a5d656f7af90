/* process.c - finds this host's Patroni, and runs ask.py the way that Patroni itself runs. */
#include "cli/patroni/move.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/path_user.h"
#include "base/proc.h"
#include "base/program.h"
#include "cli/patroni/variables.h"

#define WORDS_BYTES_MAX (4U << 20)
#define ANSWER_BYTES_MAX (16U << 20)
#define CGROUP_SIZE 8192

static const char *const script_lines[] = {
#include "cli/patroni/ask.py.inc"
};

/* Returns the words of /proc/PID/cmdline or environ as an array. */
static json_t *process_read_words(pid_t pid, const char *name)
{
    AUTO(buf) text = { .max = WORDS_BYTES_MAX };
    json_t *words = json_array();

    bool is_read = strcmp(name, "environ") == 0
                       ? system_process_environment(pid, &text)
                       : file_read(path_of("/proc/%d/%s", (int)pid, name).text, &text, NULL) == 0;
    buf_put_u8(&text, 0);
    for (size_t at = 0; is_read && !text.failed && at + 1 < text.length;
         at += strlen((const char *)text.bytes + at) + 1)
        (void)json_array_append_new(words, json_string((const char *)text.bytes + at));
    return words;
}

/* Returns Patroni's script if the words are "PYTHON [OPTION...] patroni FILE", and otherwise NULL. */
static const char *process_match(pid_t pid, const json_t *words, const char *file)
{
    size_t count = json_array_size(words);

    if (count < 3 || !strstr(path_name(pick_text(json_array_get(words, 0), "")), "python"))
        return NULL;
    const char *program = pick_text(json_array_get(words, count - 2), "");
    if (strcmp(path_name(program), "patroni") != 0 && strcmp(path_name(program), "patroni.py") != 0)
        return NULL;
    const char *argument = pick_text(json_array_get(words, count - 1), "");
    return file_is_same(path_in(system_process_link(pid, "cwd").text, argument).text, file) ? program : NULL;
}

/* Returns the name of the service whose main process this is, or "". */
static struct path process_find_unit(pid_t pid)
{
    char groups[CGROUP_SIZE] = "";

    (void)proc_read(pid, "cgroup", groups, sizeof groups);
    for (char *rest = groups, *line; (line = strsep(&rest, "\n"));) {
        const char *name = path_name(line);
        json_auto_t *unit = strstr(name, ".service") ? unit_read(name) : NULL;
        if (pick_number(unit, "MainPID", 0) == pid)
            return path_of("%s", name);
    }
    return (struct path){ "" };
}

/*
 * Any service can give its process Patroni's command line, and would then get the cluster's directories and its secret.
 * So it counts only if its user is postgres or owns the file, or if root has written Patroni's name into its unit.
 */
static bool process_is_credible(pid_t pid, const char *unit, const char *file)
{
    json_auto_t *properties = unit_read(unit);
    struct system_user user;

    if (system_find_owner(path_of("/proc/%d", (int)pid).text, &user, NULL) < 0)
        return true; /* process_take() refuses it */
    return strcmp(user.name, "postgres") == 0 || user.uid == path_user_owner(file) || strcasestr(unit, "patroni") ||
           strcasestr(pick_text(properties, "ExecStart"), "patroni");
}

static int process_read_environment(struct move *move, struct err *err)
{
    json_decref(move->environment);
    move->environment = process_read_words(move->patroni, "environ");
    if (json_array_size(move->environment) == 0)
        return err_set(err, ERR_REFUSED, "could not read the environment of Patroni (process %d)", (int)move->patroni);
    return 0;
}

static int process_take(struct move *move, pid_t pid, const json_t *words, const char *program, struct err *err)
{
    if (system_find_owner(path_of("/proc/%d", (int)pid).text, &move->owner, NULL) < 0)
        return err_set(err, ERR_REFUSED, "Patroni (process %d) runs as root, or as an unknown user", (int)pid);
    move->patroni = pid;
    move->record.user = move_keep(move, move->owner.name);
    move->record.python = move_keep(move, pick_text(json_array_get(words, 0), ""));
    move->record.program = move_keep(move, program);
    move->record.directory = move_keep(move, system_process_link(pid, "cwd").text);
    return 0;
}

static int process_search(struct move *move, struct err *err)
{
    pid_t pid;
    pid_t stray = 0;

    move->patroni = 0;
    for (AUTO(folder) processes = folder_of("/proc"); proc_next(&processes, &pid);) {
        json_auto_t *words = process_read_words(pid, "cmdline");
        const char *program = process_match(pid, words, move->record.file);
        if (!program)
            continue;
        const struct path unit = process_find_unit(pid);
        if (unit.text[0] && !move->has_begun && !process_is_credible(pid, unit.text, move->record.file))
            continue;
        stray = pid;
        if (!unit.text[0] || (move->has_begun && !move_is(move->record.unit, unit.text)))
            continue;
        move->record.unit = move_keep(move, unit.text);
        return process_take(move, pid, words, program, err);
    }
    if (stray)
        return err_set(err, ERR_REFUSED,
                       "Patroni (process %d) is not the main process of %s, so rmctl cannot keep it stopped",
                       (int)stray, move->has_begun ? move->record.unit : "a systemd service");
    return 0;
}

int process_find(struct move *move, struct err *err)
{
    int failed = process_search(move, err);

    if (failed || !move->patroni)
        return failed;
    move_leave_root(move);
    if (move->owner.uid != geteuid())
        return err_set(err, ERR_REFUSED, "Patroni (process %d) runs as another user than at the beginning of the move",
                       (int)move->patroni);
    return process_read_environment(move, err);
}

bool process_holds_watchdog(const struct move *move)
{
    const char *device = pick_text(move->seen.config, "watchdog.device");

    for (AUTO(folder) files = folder_of(path_of("/proc/%d/fd", (int)move->patroni).text); folder_next(&files);)
        if (file_is_same(system_process_link(move->patroni, path_of("fd/%s", files.name).text).text,
                         device[0] ? device : "/dev/watchdog"))
            return true;
    return false;
}

/* Python's messages are dropped, because Patroni's warnings can quote its configuration. */
static int process_run_script(struct move *move, const char *request, struct buf *output, struct err *err)
{
    json_auto_t *variables = move->environment ? json_incref(move->environment) : variables_of_next_patroni(move);
    const char **env = memory_new((json_array_size(variables) + 1) * sizeof *env);
    AUTO(buf) script = { .max = WORDS_BYTES_MAX };

    EACH_ITEM (variable, variables)
        env[variable_at] = pick_text(variable, "");
    for (size_t i = 0; i < ARRAY_LEN(script_lines); i++)
        buf_add(&script, script_lines[i]);
    buf_put_u8(&script, 0);
    const char *const argv[] = { move->record.python, "-B", "-c", (const char *)script.bytes, request, NULL };
    assert(geteuid() != 0 && "that user has chosen the program");
    int failed = program_run(&(struct program){ .argv = argv,
                                                .env = env,
                                                .directory = move->record.directory,
                                                .name = argv[0],
                                                .output = output,
                                                .log = PROGRAM_SILENT,
                                                .tied = true,
                                                .alone = true },
                             err);
    free((void *)env);
    return failed;
}

static json_t *process_make_request(const struct move *move, json_t *patches)
{
    json_t *request =
        json_pack("{s:b, s:b, s:s, s:s, s:[], s:[], s:o*}", "store", move->tries_store, "roles", move->reads_roles,
                  "program", move->record.program, "file", move->record.file, "members", "voters", "patches", patches);

    EACH (member, move->record.plan.members)
        (void)json_array_append_new(pick(request, "members"), plan_member_encode(member));
    EACH (voter, move->record.voters)
        if (move->names_voters)
            (void)json_array_append_new(pick(request, "voters"), json_string(*voter));
    return request;
}

int process_take_answer(struct move *move, const json_t *answer, struct err *err)
{
    struct facts_store store = { 0 };
    struct patroni_answer seen;

    if (!json_is_object(answer) || pick(answer, "error"))
        return err_set(err, ERR_REFUSED, "could not ask Patroni: %s",
                       answer ? pick_text(answer, "error") : "its answer is not valid JSON");
    struct err problem;
    if (patroni_answer_decode(answer, &store, &seen, &problem) < 0) {
        facts_store_release(&store);
        return err_set(err, ERR_REFUSED, "could not understand Patroni's answer: %s", problem.text);
    }
    facts_store_release(&move->seen_store);
    move->seen_store = store;
    move->seen = seen;
    return 0;
}

int process_ask(struct move *move, json_t *patches, struct err *err)
{
    json_auto_t *request = process_make_request(move, patches);
    AUTO_TEXT text = request ? json_dumps(request, JSON_COMPACT | JSON_ENSURE_ASCII) : NULL;
    AUTO(buf) output = { .max = ANSWER_BYTES_MAX };

    if (!text)
        return err_set(err, ERR_CONFIG, "the path of Patroni or of its configuration is not valid UTF-8");
    if (process_run_script(move, text, &output, err) < 0)
        return err_wrap(err, "could not run Patroni's Python");
    json_auto_t *answer = json_loadb((const char *)output.bytes, output.length, 0, NULL);
    return process_take_answer(move, answer, err);
}
