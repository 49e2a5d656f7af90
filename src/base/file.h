/*
 * file.h - the one layer for files: no other code asks the kernel to change one (`make one-way`). tree.h has the verbs
 * for whole directories.
 *
 * Each verb sets a complete error text, and after a failure errno has the reason. `how` is a mode, such as 0600, or-ed
 * with options.
 *
 * Durability: a change outlasts a power cut only if the verb says "durably", or with FILE_SYNC. A name is durable when
 * its directory is synced, so a rename needs both directories. With FILE_SYNC a verb also syncs if it finds its work
 * done: an earlier process may have died just before the sync.
 *
 * Links: only the writes in place and the verbs that set a mode or a time follow a link at the end of their path.
 *
 * Mount points: a rename never becomes a copy. It fails with EXDEV between file systems, and with EBUSY for a mount
 * point. tree_move() moves what is in one.
 */
#ifndef RAFTMGR_FILE_H
#define RAFTMGR_FILE_H

#include "base/buf.h"
#include "base/path.h"

#define FILE_DRAFT ".raftmgr-new"          /* ends the name of a file that is not complete yet */
#define FILE_LINK_DRAFT "raftmgr-link.tmp" /* a symbolic link that is about to replace one beside it */
#define FILE_WHOLE UINT64_MAX

enum file_how {
    FILE_MODE = 07777, /* the next four bits are ignored: st_mode has the kind of a file there */
    FILE_SYNC = 1 << 16,
    FILE_IF_THERE = 1 << 17, /* a missing source is no error */
    FILE_NEW = 1 << 18,      /* a target that exists is an error, EEXIST */
    FILE_APPEND = 1 << 19,
    FILE_PARENTS = 1 << 20, /* makes the missing directories above */
    FILE_EXACT = 1 << 21,   /* a new directory gets its mode whatever the umask is, as a new file always does */
    FILE_TIMES = 1 << 22,   /* a copy gets the times of its source */
    FILE_LINK = 1 << 23,    /* a second name will do for a copy, where the file system can give one */
    FILE_SYSTEM = 1 << 24,  /* the whole file system */
    FILE_SPARSE = 1 << 25,  /* zeroes that take no room, so a full disk allows them */
    FILE_LAST_OPTION = FILE_SPARSE,
};

/* AUTO_FD fd = open(...): it is closed on every way out of the scope, and errno stays. */
#define AUTO_FD __attribute__((cleanup(file_close))) int
void file_close(const int *fd);

/* --- reading --- */

/* Appends the whole file to *ret_text (initialised by the caller with a maximum). ERR_NOT_FOUND when there is none. */
int file_read(const char *path, struct buf *ret_text, struct err *err);
/* Reads a text of at most max - 1 bytes and ends it with a zero. The caller releases *ret_text, also after a failure.
 */
int file_read_text(const char *path, size_t max, struct buf *ret_text, struct err *err);
/* Reads the first size - 1 bytes of a file into text, and ends them with a zero. The path is relative to an open
 * directory, or to AT_FDCWD. Returns the length; -1 with errno when the file cannot be read. */
ssize_t file_read_start(int directory, const char *path, char *text, size_t size);
/* The same for the last bytes, but none before `from`, unless the file has become shorter than that. */
ssize_t file_read_end(const char *path, int64_t from, char *text, size_t size);
/* Reads exactly so many bytes. ERR_NOT_FOUND, ERR_CORRUPT if the file is too short, ERR_SYSTEM. */
int file_read_at(const char *path, uint64_t at, void *bytes, size_t length, struct err *err);
/* What a symbolic link has. "": it is none. */
struct path file_read_link(const char *path);

/* True when something exists at path. */
bool file_exists(const char *path);
/* Returns whether no file at all can be opened now, so that a read that has just failed says nothing. */
bool file_host_is_short(void);
/* These follow links. */
bool file_is_directory(const char *path);
int64_t file_size(const char *path); /* -1: there is no such file */
/* Returns the wall clock of a file's last change, or 0 if that is not known. */
int64_t file_changed_us(const char *path);
/* The two paths have the same text, or lead to the same file. */
bool file_is_same(const char *left, const char *right);
/* Also a second mount of the same file system, but no subvolume: that can be renamed and removed. */
bool file_is_mount_point(const char *path);
/* It is on another device than its parent, as a subvolume is too. */
bool file_begins_device(const char *path);
/* The bytes that this user may still write on the file system of `path`, or else `unknown`. */
uint64_t file_room(const char *path, uint64_t unknown);

/* --- writing --- */

/* Replaces the content of the file, durably and atomically. If this fails, the old file stays. The one exception is a
 * failed sync of the directory: then the new file is in place, and after a crash either of the two may be there. */
int file_replace(const char *path, const void *bytes, size_t length, unsigned mode, struct err *err);
/* Gives a draft, whose content is synced, its name durably. If `failed` is not 0, or this fails, the draft goes. */
int file_commit(const char *draft, const char *path, int failed, struct err *err);

/* Returns a descriptor for writing. With a mode, a missing file is made. FILE_NEW, FILE_APPEND. */
int file_open(const char *path, unsigned how, struct err *err);
/* Gives a file this content, or appends it, in place. As file_open(); FILE_SYNC is for the content alone. */
int file_write(const char *path, const void *bytes, size_t length, unsigned how, struct err *err);
/* Changes some bytes of a file, durably. */
int file_write_at(const char *path, uint64_t at, const void *bytes, size_t length, struct err *err);
/* Keeps the first bytes, or FILE_WHOLE, and gives the file zeroes with room on the disk up to `size`. FILE_SPARSE; as
 * file_write().
 */
int file_fill(const char *path, uint64_t keep, uint64_t size, unsigned how, struct err *err);

/* Is called during a long copy after every few megabytes. Its failure ends the copy. */
struct file_watch {
    int (*step)(void *ctx, struct err *err);
    void *ctx;
};

/*
 * Makes `to` a new file with the content of what `from` leads to. FILE_IF_THERE, FILE_TIMES, FILE_LINK; with FILE_SYNC
 * it is as file_replace(). Without a mode the copy gets that of the source, but 0600 if that is another user's and
 * closed to the public: PostgreSQL lets the group read a private key only if that is root's. No part of a copy stays.
 */
int file_copy(const char *from, const char *to, unsigned how, struct err *err);
/* The same for the first bytes, or FILE_WHOLE. watch may be NULL. */
int file_copy_part(const char *from, const char *to, uint64_t bytes, unsigned how, const struct file_watch *watch,
                   struct err *err);

/* --- names --- */

/* Replaces what is at `to`, atomically. FILE_SYNC, FILE_IF_THERE, FILE_NEW. */
int file_rename(const char *from, const char *to, unsigned how, struct err *err);
/* Gives a file a second name, which must be new. FILE_SYNC, FILE_IF_THERE. */
int file_link(const char *from, const char *to, unsigned how, struct err *err);
/* Makes a symbolic link, atomically in place of a file or link that is there. FILE_SYNC, FILE_NEW. */
int file_symlink(const char *target, const char *path, unsigned how, struct err *err);

/* Removes the file durably. It need not be there. */
int file_remove(const char *path, struct err *err);
/* The same without the sync: a power cut may bring it back. */
int file_drop(const char *path, struct err *err);
/* Removes a directory only if it is empty, without a sync. */
int file_drop_directory(const char *path, struct err *err);

/* Makes a directory, unless it exists already. FILE_SYNC, FILE_NEW, FILE_PARENTS, FILE_EXACT. */
int file_make_directory(const char *path, unsigned how, struct err *err);
/* Makes the missing directories above path. */
int file_make_parents(const char *path, unsigned how, struct err *err);
int file_set_mode(const char *path, unsigned mode, struct err *err);
/* Sets when a file was last changed. */
int file_set_time(const char *path, int64_t seconds, struct err *err);

/* Syncs the content of a file, or the names in a directory. FILE_IF_THERE, FILE_SYSTEM. */
int file_sync(const char *path, unsigned how, struct err *err);
int file_sync_dir(const char *path, struct err *err);
/* The directory that holds path. */
int file_sync_parent(const char *path, struct err *err);

#endif
