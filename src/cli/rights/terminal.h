/*
 * terminal.h - keeps root's terminal away from a command that will run as another user.
 *
 * A process that has that terminal could type commands into root's shell (TIOCSTI), or stay behind and read what root
 * types later. So the command gets a pseudo-terminal of its own, as with sudo, which ends with it.
 */
#ifndef RAFTMGR_CLI_RIGHTS_TERMINAL_H
#define RAFTMGR_CLI_RIGHTS_TERMINAL_H

#include <termios.h>

#include "base/err.h"
#include "cli/rights/terminal_filter.h"

#define TERMINAL_STREAMS 3

/* The way of the command's output to a real terminal. */
struct terminal_channel {
    int from, to;
    struct terminal_filter filter;
};

/* A descriptor that is not used is -1. Without a real terminal all are, and the functions below do nothing. */
struct terminal {
    int controlling, input;         /* real */
    struct terminal_channel output; /* from the master, or from a pipe if there is no pseudo-terminal left */
    struct terminal_channel errors; /* from a pipe, if the standard error is another terminal than the output */
    int slave;                      /* for looking at it; it does not block */
    int own, own_errors;            /* for the command */
    bool replaces[TERMINAL_STREAMS];
    struct termios original; /* of the real terminal */
    struct termios wanted;   /* by the command */
    bool is_changed;         /* the real terminal has the command's settings */
    bool is_held;            /* input waits, and the command has not asked for it */
};

/* Returns 1, or 0 if this process has no terminal. ERR_SYSTEM. */
int terminal_open(struct terminal *ret, struct err *err);
/* For the child: begins a session on the new terminal, and closes all else. ERR_SYSTEM. */
int terminal_enter(struct terminal *terminal, struct err *err);

/* The rest is for the parent. This waits, and passes output and input on. Returns whether `other` can be read. */
bool terminal_relay(struct terminal *terminal, int other);
/* Gives the real terminal the input settings that the command has made, such as no echo for a password. */
void terminal_copy_settings(struct terminal *terminal);
void terminal_restore_settings(struct terminal *terminal);
void terminal_copy_size(const struct terminal *terminal);
/* Passes the last output on, and restores the settings. */
void terminal_end(struct terminal *terminal);

#endif
