/*
 * rights.h - how rmctl gives up root. docs/decisions/0030-rights-by-process.md has the reasons.
 *
 * The node's user controls raftmgr.conf and the files that it names, and through them which libraries libpq loads. So a
 * command that root has started becomes that user for good before it uses them. If it needs root afterwards, it leaves
 * a process behind that performs the operations of cli/root/operations.c, and nothing else.
 */
#ifndef RAFTMGR_CLI_RIGHTS_H
#define RAFTMGR_CLI_RIGHTS_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/path.h"
#include "cli/command.h"

#define ROOT_WORDS 4

enum root_operation {
    ROOT_DAEMON_UNIT,    /* "start", "stop", "enable", "disable" or "daemon-reload" */
    ROOT_DAEMON_COMMAND, /* "start" or "stop", and "run" or "check" */
    ROOT_CLAIM,          /* the data directory */
    ROOT_GIVE_BACK,      /* the data directory */
    ROOT_END_REPMGRD,
    ROOT_CREATE_SECRET, /* returns 0 without a change unless the file and its path are root's alone */
    ROOT_NEIGHBOUR,     /* the name of another cluster of this host */
    ROOT_PROCESS,       /* the ID of one of the user's processes, and "cwd", "environ" or "fd/N" */
    ROOT_PASSWORDS,     /* "pgpass" for the lines of raftmgr's role, or "root.crt" */
    ROOT_INIT_HOST,     /* makes the directories and drop-ins */
    ROOT_INIT_SERVER,   /* "take", "stop", "start" or "restart" */
    ROOT_ARCHIVE,       /* the timeline and the last skipped one; the data is the history */
    ROOT_JOURNAL,       /* returns that of raftmgrd's unit */
    ROOT_THREADS,       /* the ID of raftmgrd */
    ROOT_STORE_REPORT,  /* the usual name, and "check" or "store"; the data is the archive */
    ROOT_MOVE_RECORD,   /* "write" with the record as the data, or "remove" */
    ROOT_MOVE_HOST,     /* the data directory, and the lists of the server's directories that a boot may remove */
    ROOT_MOVE_UNIT,     /* "block", "unblock", "start" or "stop" */
    ROOT_MOVE_SERVER,   /* the directories of the programs, the data and the configuration */
    ROOT_OPERATIONS
};

/* What root has established before the command became the user. That user cannot change it afterwards. */
struct root_facts {
    const struct cli *cli;
    uid_t user;
    struct path config; /* the command is about the unit of this file, which need not exist yet */
    const void *more;   /* of rights_pin() */
};

/* What the command asks for. Root must check every byte of it. */
struct root_request {
    uint32_t operation;
    uint8_t is_brief; /* say_be_brief() */
    char words[ROOT_WORDS][PATH_SIZE];
};

/* What a command needs of the node's user. */
enum rights_need {
    RIGHTS_NEEDS_SOCKET, /* it only asks the daemon */
    RIGHTS_NEEDS_FILES,  /* it also reads files, and uses libpq or a program only after rights_check_owner() */
    RIGHTS_NEEDS_USER,   /* unlike the others, it must not run where root cannot change its user */
};

/* main() passes these in, so that this folder need not know the operations. */
struct root_side {
    bool (*has_operations)(const struct cli *cli);
    bool (*reads_input)(const struct cli *cli); /* as the user */
    enum rights_need (*need)(const struct cli *cli);
    int (*perform)(const struct root_facts *facts, const struct root_request *request, const struct buf *data,
                   struct buf *ret, struct err *err);
};

/* Without this call, as in unit tests, the process never changes its user. */
void rights_enable(const struct root_side *side);
/* Call these around the command. For root, the first one may return in a child (stand_in.h). */
int rights_begin(const struct cli *cli, struct err *err);
void rights_end(void);

/* The command of rights_begin(). */
const struct cli *rights_cli(void);
/* Whether root has started this command, whichever user it has by now. */
bool rights_of_root(void);
/* Whether this process is root, and has to become the node's user before it uses that user's files. */
bool rights_must_drop(void);
/* Whether the command goes on as root, because root may not change its user here. */
bool rights_are_stuck(void);
/* Whether the command only asks the daemon. */
bool rights_only_need_socket(void);

/* Sets facts for the operations. Only calls before rights_drop() count, and only the first one for each. NULL: none. */
void rights_pin(const char *config, const void *more);
/* Becomes this user for good, in the directory "/". Does nothing for the user 0, or unless rights_must_drop(). */
void rights_drop(uid_t user);
/* Lets that call do without the user's groups, which a directory server may have to supply. */
void rights_spare_groups(void);
/* Ends the process if giving up root has failed, because some commands go on after an error, and none may do so as
 * root. */
_Noreturn void rights_fail(const struct err *err);
/* For a command of root: ERR_REFUSED unless this directory belongs to the user that the command has become. */
int rights_check_owner(const char *directory, struct err *err);

/*
 * Has root perform an operation, and returns its result. `words` ends with NULL. All pointers may be NULL. `ret` gets a
 * zero behind its bytes. ERR_REFUSED if root has not started this command.
 */
int root_ask(enum root_operation operation, const char *const *words, const struct buf *data, struct buf *ret,
             struct err *err);
#define ROOT_WORDS_OF(...) ((const char *const[]){ __VA_ARGS__, NULL })

#endif
