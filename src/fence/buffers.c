/*
 * buffers.c - lists the pages in shared buffers, so that a standby can keep them in memory too.
 *
 * The list is only a hint, so no lock is taken: a header that changes meanwhile at worst names a page that is not hot.
 * It comes in pieces, which limits the memory and the time of one statement.
 */
#include "fence/parts.h"

#include <miscadmin.h>
#include <storage/buf_internals.h>
#include <utils/builtins.h>
#include <utils/guc.h>
#include <utils/memutils.h>

#include <limits.h>

#define BUFFER_TAG_MAJOR 160000 /* from here on, a tag has no RelFileNode */

static int from_setting;
static char *buffers_setting;

static bool describe_buffer(int index, struct fence_buffer *ret)
{
    const BufferDesc *header = GetBufferDescriptor(index);
    const uint64 state = header->state.value;
    const BufferTag tag = header->tag;

    if (!(state & BM_VALID) || !(state & BM_PERMANENT))
        return false;
#if PG_VERSION_NUM >= BUFFER_TAG_MAJOR
    *ret = (struct fence_buffer){ .space = tag.spcOid, .database = tag.dbOid, .relation = tag.relNumber };
#else
    *ret = (struct fence_buffer){ .space = tag.rnode.spcNode,
                                  .database = tag.rnode.dbNode,
                                  .relation = tag.rnode.relNode };
#endif
    ret->block = tag.blockNum;
    ret->fork = (uint16)tag.forkNum;
    ret->usage = (uint16)BUF_STATE_GET_USAGECOUNT(state);
    return true;
}

static const char *show_buffers(void)
{
    static char *text;
    const int count = Min(NBuffers - from_setting, FENCE_BUFFERS_AT_ONCE);
    size_t used = 0;

    if (!IsUnderPostmaster || count <= 0)
        return FENCE_BUFFERS_END;
    if (!text)
        text = MemoryContextAlloc(TopMemoryContext, sizeof(struct fence_buffer) * 2 * FENCE_BUFFERS_AT_ONCE + 1);
    for (int i = 0; i < count; i++) {
        struct fence_buffer buffer;
        if (describe_buffer(from_setting + i, &buffer))
            used += hex_encode((const char *)&buffer, sizeof buffer, text + used);
    }
    text[used] = '\0';
    return text;
}

void fence_buffers_begin(void)
{
    const int flags = GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL;

    DefineCustomIntVariable(FENCE_BUFFERS_FROM_SETTING, "The first buffer that " FENCE_BUFFERS_SETTING " lists.", NULL,
                            &from_setting, 0, 0, INT_MAX, PGC_USERSET, flags, NULL, NULL, NULL);
    DefineCustomStringVariable(FENCE_BUFFERS_SETTING, "Pages in shared buffers.", NULL, &buffers_setting, "",
                               PGC_INTERNAL, flags | GUC_SUPERUSER_ONLY, NULL, NULL, show_buffers);
}
