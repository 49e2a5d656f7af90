/* libraries.c - see libraries.h. */
#include "pg/files/libraries.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/background.h"
#include "base/file.h"
#include "base/text.h"

#define SEPARATORS ", \t\n\r"
#define LIST_SIZE 1024

struct library_search {
    struct path bindir;
    char list[LIST_SIZE];
    struct path missing;
};

struct path libraries_directory(const char *bindir)
{
    static const char *const places[] = { "lib", "lib/postgresql", "lib64", "lib64/pgsql", "lib64/postgresql" };

    for (size_t i = 0; i < ARRAY_LEN(places); i++)
        if (file_exists(path_of("%s/../%s/" LIBRARY_PLPGSQL, bindir, places[i]).text))
            return path_of("%s/../%s", bindir, places[i]);
    return (struct path){ "" };
}

static bool libraries_lack(const char *directory, const char *name, const char *suffix)
{
    return access(path_of("%s/%s%s", directory, name, suffix).text, F_OK) < 0 && errno == ENOENT;
}

static struct path libraries_find_missing(const char *bindir, const char *list)
{
    const struct path directory = libraries_directory(bindir);

    for (const char *at = list; directory.text[0] && *(at += strspn(at, SEPARATORS)); at += strcspn(at, SEPARATORS)) {
        const struct path name = text_of("%.*s", (int)strcspn(at, SEPARATORS), at);
        if (!strchr(name.text, '/') && libraries_lack(directory.text, name.text, "") &&
            libraries_lack(directory.text, name.text, ".so"))
            return name;
    }
    return (struct path){ "" };
}

static void libraries_run_search(void *job)
{
    struct library_search *search = job;

    search->missing = libraries_find_missing(search->bindir.text, search->list);
}

bool libraries_search(struct library_search **job, const char *bindir, const char *list, char missing[NAME_SIZE])
{
    const bool judged = list[0] && !strchr(list, '"') && strlen(list) < LIST_SIZE;
    const bool begins = judged && !*job;

    if (!judged || !strstr(list, missing))
        missing[0] = '\0';
    if (begins) {
        *job = background_new(sizeof **job, NULL);
        (*job)->bindir = path_of("%s", bindir);
        (void)text_copy((*job)->list, LIST_SIZE, list);
        background_start(*job, libraries_run_search);
    }
    if (!*job || !background_await(*job, begins ? BACKGROUND_GLANCE_US : 0))
        return !*job;
    const bool current = strcmp((*job)->list, list) == 0;
    if (current)
        (void)text_print(missing, NAME_SIZE, "%s", (*job)->missing.text);
    background_drop(*job);
    *job = NULL;
    return current;
}
