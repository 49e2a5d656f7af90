/* state_aside.c - see state_aside.h. The file holds "log" or "all"; rmctl's is empty. */
#include "daemon/membership/state_aside.h"

#include <time.h>

#include "base/file.h"
#include "base/our_file.h"
#include "core/messages/control_protocol.h"

#define WISH_BYTES_MAX 16

static struct path state_aside_path(const char *directory)
{
    return path_of("%s/" JOIN_ANEW_FILE, directory);
}

int state_aside_ask(const char *directory, bool with_identity, struct err *err)
{
    return file_replace(state_aside_path(directory).text, with_identity ? "all" : "log", strlen("all"), 0600, err);
}

int state_aside_carry_out(const char *directory, struct err *err)
{
    const struct path path = state_aside_path(directory);
    struct path aside;
    AUTO(buf) wish = { 0 };

    if (file_read_text(path.text, WISH_BYTES_MAX, &wish, NULL) < 0 || !wish.bytes[0])
        return 0;
    bool all = strcmp((const char *)wish.bytes, "all") == 0;
    long long number = time(NULL);
    do
        aside = our_file_numbered(OUR_FILE_LEFT, directory, number++);
    while (file_exists(aside.text));
    int failed = file_make_directory(aside.text, 0700, err);
    for (enum our_file file = 0; file < OUR_FILE_COUNT && !failed; file++) {
        const struct our_file_row *row = our_file_row(file);
        if (row->leaving == LEAVING_LOG || (all && row->leaving == LEAVING_JOIN))
            failed = file_rename(our_file_path(file, directory).text, our_file_path(file, aside.text).text,
                                 FILE_SYNC | FILE_IF_THERE, err);
    }
    return failed ? failed : file_remove(path.text, err);
}

bool state_aside_after_start(const char *directory, bool lost)
{
    if (!file_exists(state_aside_path(directory).text))
        return false;
    if (!lost)
        (void)file_remove(state_aside_path(directory).text, NULL);
    return lost && state_aside_ask(directory, true, NULL) == 0;
}
