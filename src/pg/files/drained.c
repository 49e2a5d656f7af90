/* drained.c - see drained.h. */
#include "pg/files/drained.h"

#include "base/path.h"
#include "base/state_file.h"

#define NOTE "%s/change/upgrade-drained"

void drained_write(const char *state_directory, const struct drained *drained)
{
    AUTO(buf) text = { .max = 2 * DRAINED_BYTES_MAX };

    if (drained->slots.failed)
        return;
    buf_print(&text, "end %" PRIx64 "\ntook %" PRIx64 "\nslots ,", drained->end.at, (uint64_t)drained->took_us);
    buf_add(&text, (const char *)drained->slots.bytes);
    buf_put(&text, "\n", sizeof "\n");
    if (!text.failed)
        (void)state_file_write(path_of(NOTE, state_directory).text, (const char *)text.bytes, NULL, NULL);
}

void drained_release(struct drained *drained)
{
    buf_release(&drained->slots);
}

void drained_read(const char *state_directory, struct lsn end, struct drained *ret)
{
    AUTO(buf) text = { 0 };
    uint64_t took = 0;

    *ret = (struct drained){ .slots.max = 2 * DRAINED_BYTES_MAX };
    if (state_file_read(path_of(NOTE, state_directory).text, &text, NULL) < 0)
        return;
    buf_put(&ret->slots, text.bytes, text.length); /* the line of the slots fits into this room */
    if (!ret->slots.failed && state_file_number(&text, "end", &ret->end.at) && ret->end.at == end.at &&
        state_file_number(&text, "took", &took) &&
        state_file_text(&text, "slots", (char *)ret->slots.bytes, ret->slots.length))
        ret->took_us = (int64_t)took;
    else
        buf_release(&ret->slots);
}
