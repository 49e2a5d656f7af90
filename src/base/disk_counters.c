/* disk_counters.c - see disk_counters.h. The fields are in Linux's Documentation/block/stat.rst. */
#include "base/disk_counters.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/sysmacros.h>

#include "base/file.h"

#define SECTORS_A_SECOND 128 /* 64 kB */

enum {
    FIELD_READS = 0,
    FIELD_WRITES = 4,
    FIELD_SECTORS = 6,
    FIELD_BUSY_MS = 9,
    FIELD_DISCARDS = 11, /* older kernels lack this field and the next, which then read as 0 */
    FIELD_FLUSHES = 15,
    FIELDS
};

struct disk_counters disk_counters_parse(const char *text, bool switched_on, int64_t now_us)
{
    uint64_t fields[FIELDS];
    char *end = NULL;

    for (size_t i = 0; i < FIELDS; i++, text = end)
        fields[i] = strtoull(text, &end, 10);
    return (struct disk_counters){
        .at_us = now_us,
        .switched_on = switched_on,
        .writes = fields[FIELD_WRITES],
        .sectors = fields[FIELD_SECTORS],
        .busy_ms = fields[FIELD_BUSY_MS],
        .requests = fields[FIELD_READS] + fields[FIELD_WRITES] + fields[FIELD_DISCARDS] + fields[FIELD_FLUSHES],
    };
}

static bool disk_counters_read_file(dev_t device, const char *name, char *text, size_t size)
{
    const struct path path = path_of("/sys/dev/block/%u:%u/%s", major(device), minor(device), name);

    return file_read_start(AT_FDCWD, path.text, text, size) > 0;
}

struct disk_counters disk_counters_read(dev_t device, int64_t now_us)
{
    struct disk_counters counters = { 0 };
    char text[512];
    char flag[8];

    if (disk_counters_read_file(device, "stat", text, sizeof text)) {
        /* A partition has the switch of its whole disk. */
        const bool has_switch = disk_counters_read_file(device, "queue/iostats", flag, sizeof flag) ||
                                disk_counters_read_file(device, "../queue/iostats", flag, sizeof flag);
        counters = disk_counters_parse(text, has_switch && flag[0] == '1', now_us);
    }
    counters.device = device;
    return counters;
}

static bool disk_counters_are_comparable(const struct disk_counters *before, const struct disk_counters *after)
{
    return before->at_us != 0 && after->at_us != 0 && before->device == after->device;
}

enum disk_proof disk_counters_prove(enum disk_proof proof, const struct disk_counters *before,
                                    const struct disk_counters *after)
{
    const bool counted = after->writes != before->writes;

    if (!disk_counters_are_comparable(before, after) || before->switched_on != after->switched_on)
        return proof;
    if (after->switched_on)
        return counted ? DISK_PROOF_WHILE_ON : DISK_PROOF_FAILED;
    /* Requests that were under way when the switch was turned off are still counted, so they prove nothing. */
    if (proof == DISK_PROOF_WHILE_ON || proof == DISK_PROOF_FAILED)
        return proof;
    return counted ? DISK_PROOF_ALWAYS : DISK_PROOF_NONE;
}

bool disk_counters_show_writes(const struct disk_counters *before, const struct disk_counters *after)
{
    if (!disk_counters_are_comparable(before, after) || after->writes <= before->writes)
        return false;
    const uint64_t passed_ms = (uint64_t)(after->at_us - before->at_us) / 1000;
    return (after->sectors - before->sectors) * 1000 >= SECTORS_A_SECOND * passed_ms ||
           (after->busy_ms - before->busy_ms) * 2 >= passed_ms;
}

/* A disk may die before the first proof. Then it is enough that its counters are on, and have counted some write. */
static bool disk_counters_count(enum disk_proof proof, const struct disk_counters *counters)
{
    if (!counters->switched_on)
        return proof == DISK_PROOF_ALWAYS;
    return proof != DISK_PROOF_FAILED && counters->writes > 0;
}

/* A flush without data counts as a write, so the sectors decide. */
bool disk_counters_show_no_write(enum disk_proof proof, const struct disk_counters *before,
                                 const struct disk_counters *after)
{
    return disk_counters_are_comparable(before, after) && disk_counters_count(proof, before) &&
           disk_counters_count(proof, after) && after->sectors == before->sectors;
}

bool disk_counters_show_no_work(enum disk_proof proof, const struct disk_counters *before,
                                const struct disk_counters *after)
{
    return disk_counters_show_no_write(proof, before, after) && after->requests == before->requests;
}
