/* invitation.h - the word that tells a new proxy which cluster to follow: a small map, in hexadecimal. */
#ifndef RAFTMGR_CORE_PROXY_INVITATION_H
#define RAFTMGR_CORE_PROXY_INVITATION_H

#include "base/err.h"
#include "core/proxy/news.h"

#define PROXY_INVITATION_PREFIX "raftmgr-proxy:"
#define PROXY_INVITATION_SIZE 4096

/* scratch: an empty buffer for PROXY_NEWS_BYTES_MAX. */
void proxy_invitation_write(const struct proxy_map *map, struct buf *scratch, char ret_word[PROXY_INVITATION_SIZE]);
/* ERR_CONFIG. Its message never quotes the word, which may be a member's invitation or a password. */
int proxy_invitation_read(const char *word, struct proxy_map *ret_map, struct err *err);

#endif
