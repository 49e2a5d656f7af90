/*
 * code_names.h - names the function at an address of the running daemon. Allocates nothing, so that it works after a
 * crash.
 *
 * The dynamic loader knows only exported functions. So the program's own are looked up in the symbol table of its file,
 * which each package keeps.
 */
#ifndef RAFTMGR_DAEMON_CODE_NAMES_H
#define RAFTMGR_DAEMON_CODE_NAMES_H

#include "base/text.h"

#define CODE_NAME_UNKNOWN "unknown"

struct code_name {
    struct label function; /* "lease_renew+0x1c", or CODE_NAME_UNKNOWN */
    struct label place;    /* "raftmgrd+0x4f21c": the file, and the address that addr2line takes */
};

struct code_name code_names_find(const void *address);
/* The program's build ID in hexadecimal, or CODE_NAME_UNKNOWN. */
struct label code_names_build_id(void);

#endif
