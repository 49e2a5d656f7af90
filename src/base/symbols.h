/* symbols.h - reads the names of the dynamic symbols of an ELF program or library of this architecture. */
#ifndef RAFTMGR_BASE_SYMBOLS_H
#define RAFTMGR_BASE_SYMBOLS_H

#include "base/base.h"

enum symbols_kind {
    SYMBOLS_DEFINED, /* the file provides them */
    SYMBOLS_NEEDED,  /* it cannot be loaded without them */
};

struct symbols {
    char *strings;
    const char **names; /* sorted; they point into `strings` */
    size_t count;
};

/* The list is empty if the file is missing, incomplete or of another kind. */
struct symbols symbols_read(const char *path, enum symbols_kind kind);
bool symbols_contain(const struct symbols *symbols, const char *name);
void symbols_release(struct symbols *symbols);

#endif
