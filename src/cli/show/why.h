/* why.h - the answer to `rmctl why` as text. */
#ifndef RAFTMGR_CLI_WHY_H
#define RAFTMGR_CLI_WHY_H

#include "cli/replies.h"
#include "cli/show/page.h"

/* answer: the result of the request `why`. Parts that are missing are left out. */
void why_text_print(const struct why_reply *answer, const struct page *page);

#endif
