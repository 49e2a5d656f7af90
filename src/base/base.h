/*
 * base.h - the common base of all files: standard headers, automatic release, and a ban of unsafe functions.
 *
 * AUTO(type) declares a struct. Its type##_release() runs on every way out of the scope. Release functions accept
 * zeroed storage.
 */
#ifndef RAFTMGR_BASE_H
#define RAFTMGR_BASE_H

#include <assert.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define AUTO(type) __attribute__((cleanup(type##_release))) struct type
#define ARRAY_LEN(array) (sizeof(array) / sizeof((array)[0]))
#define PRINTF_LIKE(fmt, args) __attribute__((format(printf, fmt, args)))

/*
 * Copies text into storage of the given size, always terminated. Returns false where it had to be cut. A text of
 * several words is then cut after a word, and ends in "...".
 */
static inline bool text_copy(char *to, size_t size, const char *from)
{
    size_t length = strlen(from);
    size_t take = length < size ? length : size - 1;

    assert(size > 0);
    memcpy(to, from, take);
    to[take] = '\0';
    for (size_t end = take; take < length && end > 0; end--)
        if (from[end] == ' ' && end + sizeof "..." <= size) {
            memcpy(to + end, "...", sizeof "...");
            break;
        }
    return take == length;
}

/* Appends text to the text in storage of the given size. Returns false if it had to be cut. */
static inline bool text_append(char *to, size_t size, const char *more)
{
    size_t used = strlen(to);

    assert(used < size);
    return text_copy(to + used, size - used, more);
}

/* Unsafe functions. The compiler refuses them in every file that includes this header. The C library may define some
 * of them as macros, so these are removed first. */
#undef strcpy
#undef strcat
#undef sprintf
#undef vsprintf
#pragma GCC poison strcpy strcat sprintf vsprintf gets strtok

#endif
