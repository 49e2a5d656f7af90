/*
 * aside.h - keeps files out of the way while this server is the source of a rewind or a clone.
 *
 * pg_rewind and pg_basebackup fail at a file that the source may not read. pg_rewind also fails at a socket, and waits
 * for ever at a pipe. No option leaves a file out, but both skip what is in pg_stat_tmp. So such files lie there
 * meanwhile, under a name that says where they belong: whichever daemon runs next can put them back.
 */
#ifndef RAFTMGR_PG_FILES_ASIDE_H
#define RAFTMGR_PG_FILES_ASIDE_H

#include "pg/files/own_files.h"

/* rewind: sockets and pipes go too. A file that cannot be moved stays, and the error of the program names it. */
void aside_move(const char *data_directory, const struct own_files *files, bool rewind);
void aside_put_back(const char *data_directory);

#endif
