/*
 * fuzz.h - what a fuzz target includes. The file tests/fuzz/fuzz_NAME.c defines `target_NAME`, and the Makefile finds
 * it.
 *
 * A target opens no connection, runs no command and reads no file that its input names. It aborts when a parser breaks
 * a promise of its header. The sanitizers find the rest.
 */
#ifndef RAFTMGR_TESTS_FUZZ_H
#define RAFTMGR_TESTS_FUZZ_H

#include "base/buf.h"

#define FUZZ_BYTES_MAX (1u << 20)

struct fuzz_target {
    /* Makes the first inputs by the project's encoders, with fuzz_seed(). */
    void (*seeds)(void);
    void (*run)(const uint8_t *bytes, size_t length);
};

/* Adds an input to the corpus. */
void fuzz_seed(const void *bytes, size_t length);
/* The same behind one byte that chooses among the parsers of a target. */
void fuzz_seed_for(unsigned choice, const void *bytes, size_t length);
/* Appends a file of the source tree, which is the working directory. */
void fuzz_read(const char *path, struct buf *ret);

/* A copy that ends with a zero, in memory of exactly that size. The caller frees it. */
char *fuzz_text(const uint8_t *bytes, size_t length);
/* Holds that the buffer has exactly these bytes. */
void fuzz_expect_same(const struct buf *buf, const uint8_t *bytes, size_t length);

/* Visits the steps that a release has recorded in its format: a state, and the entry that was applied to it. */
void fuzz_each_step(uint32_t format, void (*visit)(const struct buf *state, const struct buf *entry));

#endif
