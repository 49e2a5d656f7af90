/* libraries.c - see libraries.h. */
#include "pg/files/libraries.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"

#define SEPARATORS ", \t\n\r"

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

struct path libraries_find_missing(const char *bindir, const char *list)
{
    const struct path directory = list[0] && !strchr(list, '"') ? libraries_directory(bindir) : (struct path){ "" };

    for (const char *at = list; directory.text[0] && *(at += strspn(at, SEPARATORS)); at += strcspn(at, SEPARATORS)) {
        const struct path name = text_of("%.*s", (int)strcspn(at, SEPARATORS), at);
        if (!strchr(name.text, '/') && libraries_lack(directory.text, name.text, "") &&
            libraries_lack(directory.text, name.text, ".so"))
            return name;
    }
    return (struct path){ "" };
}
