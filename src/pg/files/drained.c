/* drained.c - see drained.h. */
#include "pg/files/drained.h"

#include "base/path.h"
#include "base/state_file.h"

#define NOTE "%s/change/upgrade-drained"

void drained_write(const char *state_directory, const struct drained *drained)
{
    const struct path text = text_of("end %" PRIx64 "\ntook %" PRIx64 "\nslots ,%s\n", drained->end.at,
                                     (uint64_t)drained->took_us, drained->slots);

    (void)state_file_write(path_of(NOTE, state_directory).text, text.text, NULL, NULL);
}

void drained_read(const char *state_directory, struct lsn end, struct drained *ret)
{
    AUTO(buf) text = { 0 };
    uint64_t took = 0;

    if (state_file_read(path_of(NOTE, state_directory).text, &text, NULL) == 0 &&
        state_file_number(&text, "end", &ret->end.at) && ret->end.at == end.at &&
        state_file_number(&text, "took", &took) && state_file_text(&text, "slots", ret->slots, sizeof ret->slots))
        ret->took_us = (int64_t)took;
    else
        *ret = (struct drained){ 0 };
}
