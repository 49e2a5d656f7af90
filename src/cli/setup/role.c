/* role.c - see role.h. */
#include "cli/setup/role.h"

#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/actions/grant.h"

static void role_tell_change(const char *change)
{
    say(SAY_NOTICE, "changed in PostgreSQL: %s", change);
}

static void role_tell_plan(const char *change)
{
    say(SAY_INFO, "would change in PostgreSQL: %s", change);
}

static bool role_lacks_any(const struct rights *rights)
{
    return memchr(rights->lacks, true, sizeof rights->lacks) != NULL;
}

static void role_give_as_owner(const struct options *options, const struct grant_server *server)
{
    struct lacking_rights lacking;
    struct rights rights;
    struct err err = { 0 };

    if (grant_look(server, &rights, &err) < 0) {
        say(options->superuser ? SAY_WARNING : SAY_DEBUG, "the rights of raftmgr's role are not known: %s", err.text);
        return;
    }
    if (options->superuser && options->dry_run) {
        grant_tell(&rights, role_tell_plan);
        return;
    }
    if (options->superuser && role_lacks_any(&rights)) {
        if (grant_as(server, options->superuser, role_tell_change, &err) < 0)
            say(SAY_WARNING, "role %s has got no rights: %s", rights.role, err.text);
        else if (grant_look(server, &rights, NULL) < 0)
            return;
    }
    rights_tell(&rights, &lacking);
    for (uint32_t i = 0; i < lacking.count; i++)
        say(SAY_WARNING, "%s", lacking.list[i].text);
    if (lacking.count > 0 && !options->superuser)
        say(SAY_HINT, "\"rmctl primary register --force --superuser postgres\" gives all rights that the role lacks");
}

/* The owner of the data directory has the password file, and the server knows that user at its socket. */
void role_give_rights(const struct cli *cli, const struct settings *settings)
{
    const struct grant_server server = { settings->conninfo, settings->passfile, settings->data_directory };

    if (rights_check_owner(settings->data_directory, NULL) == 0)
        role_give_as_owner(&cli->options, &server);
}
