/*
 * codec_walk.h - one description of a struct's bytes for both directions. Only the codecs use it (codec.h).
 *
 * A walk_x() function names the fields of x once, in the order of their bytes. The same function writes the fields into
 * a buffer and reads them from a cursor. So decoding always gives the encoded value back, and a new field is one line.
 *
 * Reading starts from zeroed storage, and fails for good at the first wrong byte. It is a bug to write a value that the
 * reader would refuse.
 */
#ifndef RAFTMGR_CORE_LOG_CODEC_WALK_H
#define RAFTMGR_CORE_LOG_CODEC_WALK_H

#include "base/buf.h"
#include "base/err.h"
#include "core/log/cluster.h"

struct walk {
    uint32_t format;    /* of the bytes */
    struct buf *to;     /* written to; NULL when reading */
    struct cursor from; /* read from */
    const char *why;    /* reading: the first error, for people */
};

/* Begins with the format: writes it, or reads it and refuses those that this program does not have. */
struct walk walk_writer(struct buf *to, uint32_t format);
struct walk walk_reader(const uint8_t *bytes, size_t length);
/* Reading: notes that the bytes are invalid, and why. Only the first reason is kept. */
void walk_fail(struct walk *walk, const char *why);
/* After reading: 0 if all bytes were read without an error, or -ERR_CORRUPT. `what` is for the error: "command". */
int walk_end(const struct walk *walk, const char *what, struct err *err);

void walk_bool(struct walk *walk, bool *value);
void walk_u32(struct walk *walk, uint32_t *value);
void walk_u64(struct walk *walk, uint64_t *value);
void walk_i32(struct walk *walk, int32_t *value);
void walk_i64(struct walk *walk, int64_t *value);
/* One byte from 0 to max, which is below 256: counts of array elements, enums kept as numbers. */
void walk_small(struct walk *walk, uint32_t *value, uint32_t max);
void walk_text(struct walk *walk, char *text, size_t size);
/* A length up to max, and as many bytes. A value that was read lives as long as the encoding. */
void walk_borrowed(struct walk *walk, struct borrowed *value, size_t max);
/* Likewise the text of the shared parameters. */
void walk_shared(struct walk *walk, struct borrowed *text);

/* An enum whose greatest value is `last`. */
#define WALK_ENUM(walk, field, last)                                                                                   \
    do {                                                                                                               \
        uint32_t number_ = (uint32_t) * (field);                                                                       \
        walk_small(walk, &number_, (uint32_t)(last));                                                                  \
        *(field) = (__typeof__(*(field)))number_;                                                                      \
    } while (0)

/* Types that occur in more than one encoding. */
void walk_token(struct walk *walk, struct token *token);
void walk_lsn(struct walk *walk, struct lsn *lsn);
void walk_timeline(struct walk *walk, struct timeline *timeline);
void walk_directory(struct walk *walk, struct directory_id *directory);
void walk_key(struct walk *walk, struct key *key);
void walk_seed(struct walk *walk, struct key_seed *seed);
void walk_log_key(struct walk *walk, struct log_key *key);
void walk_pass(struct walk *walk, struct pass *pass);
void walk_permit(struct walk *walk, struct permit *permit);
void walk_policy(struct walk *walk, struct policy *policy);
void walk_values(struct walk *walk, struct member_values *values);
void walk_left(struct walk *walk, struct left_nodes *left);
void walk_common(struct walk *walk, struct common_settings *common);
void walk_password_change(struct walk *walk, struct password_change *change);
/* failover=manual, and how the node replicates. */
/* A set of enum member_setting, of which `all` may occur. */
void walk_member_settings(struct walk *walk, uint32_t *which, uint32_t all);
void walk_replication(struct walk *walk, bool *manual, struct replication *replication);
void walk_profile(struct walk *walk, struct node_profile *profile);
void walk_reinit(struct walk *walk, struct reinit *order);
void walk_part(struct walk *walk, struct part *part);
void walk_change(struct walk *walk, struct change *change);
void walk_generation(struct walk *walk, struct generation *generation);
void walk_member(struct walk *walk, struct member *member);
void walk_requirement(struct walk *walk, struct requirement *requirement);
/* The length of a list of slots, which format 8 writes in four bytes. */
void walk_slot_count(struct walk *walk, uint32_t *count, uint32_t max);
void walk_slot_list(struct walk *walk, struct slot_list *list);
void walk_job(struct walk *walk, struct job *job);
void walk_source_link(struct walk *walk, struct source_link *link);
void walk_following(struct walk *walk, struct following *following);
void walk_records(struct walk *walk, struct cluster *cluster);

#endif
