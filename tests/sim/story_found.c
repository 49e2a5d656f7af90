/*
 * story_found.c - the cluster of a story: "db1, db2 at north, witness w; lease_ttl = 2s". Data nodes first; db1 is
 * founder.
 */
#include "base/text.h"
#include "core/settings/settings.h"
#include "story.h"

#include <ctype.h>

#define SETTLES_US (3 * SEC) /* from complete to second 0: until the last changes have taken effect */
#define STORY_SEED 1
#define STORY_SECONDS 3600

static char *found_trim(char *text)
{
    while (isspace((unsigned char)*text))
        text++;
    for (size_t length = strlen(text); length > 0 && isspace((unsigned char)text[length - 1]); length--)
        text[length - 1] = '\0';
    return text;
}

static bool found_name_nodes(struct story *story, char *list, char names[][NAME_SIZE])
{
    static const char witness[] = "witness ", at[] = " at ";
    struct profile *profile = &story->profile;
    char *rest = list;

    for (char *part; (part = strsep(&rest, ",")) != NULL; profile->hosts++) {
        char *name = found_trim(part);
        char *location = strstr(name, at);
        bool data = strncmp(name, witness, strlen(witness)) != 0;
        if (profile->hosts == HOSTS_MAX - 1 || (data && profile->data < profile->hosts))
            return story_fail(story, "up to %d nodes, those with data first", HOSTS_MAX - 1);
        if (location) {
            (void)text_copy(profile->locations[profile->hosts], NAME_SIZE, location + strlen(at));
            *location = '\0';
        }
        profile->data += data;
        (void)text_copy(names[profile->hosts], NAME_SIZE, data ? name : name + strlen(witness));
    }
    return profile->data > 0 || story_fail(story, "a cluster needs a node with data");
}

static bool found_set(struct story *story, char *list)
{
    struct err err = { 0 };
    char *rest = list;

    for (char *part; (part = strsep(&rest, ",")) != NULL;) {
        char *value = part;
        const char *name = found_trim(strsep(&value, "="));
        if (settings_policy_set(&story->profile.policy, name, value ? found_trim(value) : "", &err) < 0)
            return story_fail(story, "%s", err.text);
    }
    return true;
}

static void found_name_host(struct host *host, const char *name)
{
    (void)text_copy(host->name, sizeof host->name, name);
    if (host->data)
        (void)text_print(host->conninfo, sizeof host->conninfo, "host=%s", name);
    host->rate_ppm = 0;
}

bool story_found(struct story *story, const char *text)
{
    struct world *world = story->world;
    char names[HOSTS_MAX][NAME_SIZE];
    char line[TEXT_SIZE];

    (void)text_copy(line, sizeof line, text);
    char *settings = line;
    char *nodes = strsep(&settings, ";");
    story->profile = (struct profile){ .rejoin = REJOIN_REWIND, .attended = true, .snapshot_every = 100 };
    settings_policy_init(&story->profile.policy);
    if (!found_name_nodes(story, nodes, names) || (settings && !found_set(story, settings)))
        return false;
    world->story = &story->profile;
    world_begin(world, STORY_SEED, STORY_SECONDS);
    for (uint32_t i = 0; i < story->profile.hosts; i++)
        found_name_host(&world->hosts[i], names[i]);
    while (!world->complete && world_next(world, INT64_MAX))
        continue;
    story->zero_us = world->now_us + SETTLES_US;
    while (world_next(world, story->zero_us))
        continue;
    world->now_us = story->zero_us;
    story_watch_begin(story);
    return !world->check.failed;
}
