/*
 * fields.h - the members of a struct as words "name=value", by a table. So another release can read them.
 *
 * Values that are 0 or empty are left out. A program knows all names of earlier releases, and refuses other names.
 */
#ifndef RAFTMGR_CORE_DATA_FIELDS_H
#define RAFTMGR_CORE_DATA_FIELDS_H

#include "base/err.h"

enum field_kind {
    FIELD_NUMBER, /* also a bool or an enum */
    FIELD_TEXT,
    FIELD_BYTES, /* in hexadecimal: an array whose layout never changes */
};

struct field {
    const char *name;
    size_t offset;
    size_t size;
    enum field_kind kind;
};

#define FIELD(type, name, member, kind)                                                                                \
    { (name), offsetof(struct type, member), sizeof(((struct type *)NULL)->member), FIELD_##kind }

void fields_write(const struct field *fields, size_t count, const void *from, void (*put)(void *ctx, const char *word),
                  void *ctx);
/* Takes one word over. ERR_USAGE. */
int fields_read(const struct field *fields, size_t count, void *to, const char *word, struct err *err);
/* Decimal, or hexadecimal after "0x". Returns what follows it; NULL: there is no number. */
const char *fields_read_number(const char *text, uint64_t *ret);

#endif
