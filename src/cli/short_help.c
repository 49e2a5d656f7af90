/* short_help.c - rmctl --help: the daily commands, on a screen of 80 columns and 24 lines. */
#include "cli/command.h"

static const struct {
    const char *name;
    const char *text;
} daily[] = {
    { "status", "show the cluster, its problems, and what to do about them" },
    { "why", "explain which node would take over, and why" },
    { "cluster event", "list recent events" },
    { "dsn", "print the connection string for clients" },
    { "switchover", "make a standby the primary without losing data" },
    { "restart", "restart PostgreSQL on one node, or on all in turn" },
    { "pause", "pause automatic failover for maintenance" },
    { "unpause", "end the pause" },
    { "config show", "show the settings" },
    { "config set", "change a setting on all nodes" },
    { "init", "prepare this host for a cluster" },
    { "restore", "restore the data to an earlier point in time" },
};

void command_short_help(FILE *out)
{
    fputs("Usage: rmctl [-f FILE | --cluster=NAME] COMMAND [OPTION...]\n\n"
          "rmctl is the operator's tool of raftmgr, a failover manager for PostgreSQL.\n\n"
          "Daily commands:\n",
          out);
    for (size_t i = 0; i < ARRAY_LEN(daily); i++)
        fprintf(out, "  %-16s %s\n", daily[i].name, daily[i].text);
    fputs("\n\"rmctl --help --all\" lists all commands, including those of repmgr.\n"
          "Add --help to a command to see what it does, and its options.\n",
          out);
}
