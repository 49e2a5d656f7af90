/* fuzz_hot_list.c - a file of the primary's list of hot pages leads to no path but that of a relation. */
#include "fuzz.h"

#include "worker/warm/hot_list.h"

static void make_seeds(void)
{
    AUTO(hot_list) list = { 0 };
    AUTO(buf) bytes = { .max = FUZZ_BYTES_MAX };

    hot_list_add(&list, &(struct relation_file){ 16400, 5, 16384, 1, 2 }, 100, HEAT_BUFFERED);
    hot_file_encode(list.first, &bytes);
    fuzz_seed(bytes.bytes, bytes.length);
}

static void run(const uint8_t *bytes, size_t length)
{
    const struct relations relations = { "/data", { "PG_18_1" }, 8192, 131072 };
    struct cursor from = cursor_of(bytes, length);
    AUTO(hot_list) list = { 0 };

    if (!hot_list_decode(&list, &from))
        return;
    assert(!strstr(relations_path(&relations, &list.first->name).text, ".."));
    for (uint32_t block = 0; block < list.first->blocks; block++)
        hot_file_set(list.first, block, HEAT_NONE);
}

const struct fuzz_target target_hot_list = { make_seeds, run };
