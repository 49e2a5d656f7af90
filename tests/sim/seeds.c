/*
 * seeds.c - reads the list of seeds that have once found a bug.
 */
#include "seeds.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SEEDS_FILE "tests/sim/seeds.txt"
#define SEEDS_LINE_MAX 200

/* A line is "seed edition seconds profile what it broke". Empty lines and lines that begin with '#' say nothing. */
static bool seeds_read_line(struct seeds *seeds, const char *line)
{
    struct kept_seed kept;
    char name[32];
    unsigned edition = 0;
    int text_at = 0;

    if (line[0] == '#' || line[0] == '\n')
        return true;
    if (seeds->count == SEEDS_MAX || !strchr(line, '\n'))
        return false;
    if (sscanf(line, "%" SCNu64 " %u %" SCNd64 " %31s %n", &kept.seed, &edition, &kept.seconds, name, &text_at) != 4)
        return false;
    kept.profile = profile_by_name(name);
    kept.edition = (enum edition)edition;
    if (!kept.profile || edition < EDITION_FIRST || edition > EDITION_NEWEST || line[text_at] == '\0')
        return false;
    seeds->kept[seeds->count++] = kept;
    return true;
}

bool seeds_read(struct seeds *seeds)
{
    char line[SEEDS_LINE_MAX];
    uint32_t number = 0;
    bool good = true;

    *seeds = (struct seeds){ 0 };
    FILE *file = fopen(SEEDS_FILE, "re");
    if (!file) {
        (void)fprintf(stderr, "could not open '%s': %s. Run raftmgr-sim in the directory that holds the Makefile\n",
                      SEEDS_FILE, strerror(errno));
        return false;
    }
    while (good && fgets(line, sizeof line, file)) {
        number++;
        good = seeds_read_line(seeds, line);
    }
    if (!good)
        (void)fprintf(stderr,
                      "could not read line %" PRIu32
                      " of '%s': it must be a seed, an edition, seconds, a profile and a short text\n",
                      number, SEEDS_FILE);
    (void)fclose(file);
    return good;
}
