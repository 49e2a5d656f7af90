/*
 * parcel_stream.h - the bytes of a parcel between two workers.
 *
 * The receiver sends a request. The answer is one LZ4 frame, with a checksum for each block and for the whole. It holds
 * records: a kind (u8), a length (u32), and so many bytes. All folders come first, then SIZE, the files, and END.
 */
#ifndef RAFTMGR_WORKER_PARCEL_STREAM_H
#define RAFTMGR_WORKER_PARCEL_STREAM_H

#include "base/buf.h"
#include "base/err.h"

#define PARCEL_MAGIC 0x31435250U /* "PRC1" */
#define PARCEL_REQUEST_BYTES 20  /* the magic (u32), the parcel's id (u64), the files that have arrived (u64) */
#define PARCEL_RECORD_BYTES_MAX (256U << 10)

enum parcel_record {
    PARCEL_FOLDER = 1, /* mode (u16), name, and where it leads if it is a link (texts) */
    PARCEL_SIZE = 2,   /* the number of all files, and their bytes (u64) */
    PARCEL_FILE = 3,   /* mode (u16), name (text) */
    PARCEL_DATA = 4,   /* the next bytes of that file */
    PARCEL_END = 5,
    PARCEL_FAILED = 6, /* at any point: why the sender gives up, as a plain text */
};

/* One direction of a stream. It does not close its socket. */
struct parcel_stream {
    int fd;
    struct LZ4F_cctx_s *packer;
    struct LZ4F_dctx_s *unpacker;
    uint8_t *packed, *record;
    size_t packed_size, packed_at, packed_end;
    bool ended; /* the frame was read to its end */
};

/* A read or write that makes no progress for some minutes fails. parcel_stream_open() does this too. */
void parcel_stream_limit_silence(int fd);
void parcel_stream_open(struct parcel_stream *stream, int fd);
void parcel_stream_release(struct parcel_stream *stream);

/* Exactly so many bytes, outside the frame. ERR_UNKNOWN: the stream has broken, here and below. */
int parcel_stream_write(int fd, const void *bytes, size_t length, struct err *err);
int parcel_stream_read(int fd, void *ret_bytes, size_t length, struct err *err);
/* Reads the line of net_relay(). The error is why the other node was not reached. */
int parcel_stream_await_relay(int fd, struct err *err);

/* END and FAILED end the frame. */
int parcel_stream_put(struct parcel_stream *stream, enum parcel_record kind, const void *bytes, size_t length,
                      struct err *err);
/* Returns the kind of the next record, whose bytes are borrowed until the next call. END comes only when the checksum
 * of the whole is right. ERR_CORRUPT. */
int parcel_stream_get(struct parcel_stream *stream, struct cursor *ret_bytes, struct err *err);

/* Only such an entry may be a link: "pg_wal" and "pg_tblspc/OID". */
bool parcel_may_link(const char *name);

#endif
