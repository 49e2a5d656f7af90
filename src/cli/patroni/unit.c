/* unit.c - reads Patroni's systemd unit, and has root block, stop and start it (cli/root/move.c). */
#include "cli/patroni/move.h"

#include <errno.h>
#include <signal.h>

#include "base/file.h"
#include "cli/rights/rights.h"

/* A directive need not have a property of its name, as CPUQuota has none. */
void unit_list_directives(char *text, json_t *names)
{
    bool continues = false;

    for (char *line; (line = strsep(&text, "\n"));) {
        line += strspn(line, " \t");
        if (line[0] == '#' || line[0] == ';')
            continue;
        bool is_directive = !continues && move_matches("+([[:alnum:]-])*([ \t])=*", line);
        continues = move_matches("*\\\\", line);
        line[strcspn(line, " \t=")] = '\0';
        if (is_directive && !pick_row(names, "", line))
            (void)json_array_append_new(names, json_string(line));
    }
}

json_t *unit_read(const char *unit)
{
    json_t *properties = json_pack("{s:[]}", "directives");
    json_t *directives = pick(properties, "directives");
    AUTO(buf) shown = { 0 };
    AUTO(buf) files = { 0 };

    char *rest = system_read((const char *const[]){ "systemctl", "show", "--", unit, NULL }, &shown);
    for (char *line; (line = strsep(&rest, "\n"));) {
        const char *name = strsep(&line, "=");
        if (line)
            pick_put_text(properties, name, line);
    }
    rest = system_read((const char *const[]){ "systemctl", "cat", "--", unit, NULL }, &files);
    unit_list_directives(rest, directives);
    return properties;
}

static struct path unit_block_path(const struct move *move)
{
    return path_of(SYSTEM_UNITS "/%s.d/" MOVE_DROP_IN, move->record.unit);
}

bool unit_is_blocked(const struct move *move)
{
    return file_exists(unit_block_path(move).text);
}

static int unit_ask_root(const char *verb, struct err *err)
{
    return root_ask(ROOT_MOVE_UNIT, ROOT_WORDS_OF(verb), NULL, NULL, err);
}

int unit_block(struct move *move, struct err *err)
{
    int failed = unit_ask_root("block", err);

    if (failed)
        return failed;
    json_auto_t *loaded = unit_read(move->record.unit);
    if (!strstr(pick_text(loaded, "DropInPaths"), MOVE_DROP_IN) || !pick_is(loaded, "KillMode", "process"))
        return err_set(err, ERR_COMMAND, "'%s' has not taken effect", unit_block_path(move).text);
    return 0;
}

int unit_unblock(struct err *err)
{
    return unit_ask_root("unblock", err);
}

/* Kills Patroni, because SIGTERM makes it stop PostgreSQL if it has not noticed the pause, or was just resumed. */
int unit_stop(struct move *move, struct err *err)
{
    if (move->patroni && kill(move->patroni, SIGKILL) < 0 && errno != ESRCH)
        return err_set_errno(err, errno, "could not stop Patroni (process %d)", (int)move->patroni);
    move->patroni = 0;
    return unit_ask_root("stop", err);
}

int unit_start(struct err *err)
{
    return unit_ask_root("start", err);
}
