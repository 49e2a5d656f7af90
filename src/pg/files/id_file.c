/* id_file.c - see id_file.h. */
#include "pg/files/id_file.h"

#include "base/our_file.h"
#include "base/state_file.h"
#include "pg/files/data_directory.h"
#include "pg/files/restored.h"

int id_file_write(const char *data_directory, uint64_t cluster_id, int32_t node_id, struct directory_id directory,
                  struct err *err)
{
    const struct path text =
        text_of("cluster %" PRIx64 "\nnode %" PRIx64 "\ndirectory %" PRIx64 "\nlabel %" PRIx64 "\n", cluster_id,
                (uint64_t)node_id, directory.no, restored_hash_label(data_directory));

    int failed = state_file_write(our_file_path(OUR_FILE_ID, data_directory).text, text.text, NULL, err);
    data_directory_adapt_modes(data_directory);
    return failed;
}
