/* names.c - tells a loss with the names of what it concerns, and again when these change. */
#include "base/crc.h"
#include "base/text_list.h"
#include "worker/upgrade/parts.h"

void names_add(struct names *names, const char *name)
{
    names->sum = names->sum * 31 + crc_of((const uint8_t *)name, strlen(name));
    text_list_add(names->text, sizeof names->text, "%s", name);
}

int names_ask(struct names *names, PGconn *server, const char *sql, struct err *err)
{
    AUTO_ROWS rows = client_query(server, sql, 0, NULL, "could not ask the old server", err);

    for (int i = 0; i < PQntuples(rows); i++)
        names_add(names, PQgetvalue(rows, i, 0));
    return rows ? 0 : -ERR_DB_QUERY;
}

/* What was accepted is told again at the seal only if it has changed. */
void differences_tell(struct upgrade *upgrade, enum loss kind, const char *loss, const struct names *names,
                      const char *remedy)
{
    struct work *work = upgrade->work;

    if (!names->text[0])
        return;
    if (!loss_is_accepted(&work->order.wish, kind))
        work_refuse(work, "these %s: %s; %s, or accept that (--accept %s)", loss, names->text, remedy, loss_name(kind));
    else if (upgrade->plan.told[kind] != names->sum)
        work_note(work, "These %s: %s", loss, names->text);
    upgrade->plan.told[kind] = names->sum;
}
