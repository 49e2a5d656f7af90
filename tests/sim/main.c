/*
 * main.c - raftmgr-sim: runs the daemon's manager on virtual time and searches for broken guarantees.
 *
 * It runs one seed, replayed exactly, with a trace if wanted; or many seeds, in one process for each processor; or the
 * proof that each checker can fail. The last line of output is the result. The exit status is 1 if a guarantee was
 * broken.
 */
#include "seeds.h"
#include "story.h"

#include <getopt.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define WORKERS_MAX 64
#define FAILURES_SHOWN 40
#define PLANT_SEEDS 2000

struct options {
    uint64_t seed, from, many;
    int64_t seconds;
    uint32_t jobs;
    enum edition edition;
    bool trace, self_test, reasons;
    enum plant plant;
    const struct named_profile *profile; /* NULL: that of the planted bug, or "all" */
    struct seeds seeds;                  /* run before all others */
    const char *story;
};

/* Shared by all processes. Runs are numbered from 0: first the kept seeds, then the new ones. */
struct tally {
    uint64_t next, done, failed, acks, writes, promotions, restarts, faults, moments, cranks;
    uint64_t commands[COMMAND_COUNT], node_why[WHY_COUNT], leader_why[WHY_COUNT];
    uint64_t gaps[GAP_COUNT], gap_runs[GAP_COUNT], gap_kept[GAP_COUNT], reached[REACHED_COUNT];
    uint64_t running[WORKERS_MAX]; /* a run's number + 1 */
    uint64_t silent;               /* plants: losses that the second line of defence has missed */
    char found[16];                /* plants: the checker that failed first */
};

static struct world *new_world(void)
{
    struct world *world = mmap(NULL, sizeof *world, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (world == MAP_FAILED)
        abort();
    return world;
}

static void tally_add(uint64_t *to, uint64_t count)
{
    (void)__atomic_add_fetch(to, count, __ATOMIC_RELAXED);
}

static void tally_count_run(struct tally *tally, const struct check *check, bool kept)
{
    tally_add(&tally->acks, check->acks);
    tally_add(&tally->writes, check->writes);
    tally_add(&tally->promotions, check->promotions);
    tally_add(&tally->restarts, check->restarts);
    tally_add(&tally->faults, check->faults);
    tally_add(&tally->moments, check->moments);
    tally_add(&tally->cranks, check->cranks);
    for (uint32_t i = 0; i < GAP_COUNT; i++) {
        tally_add(&tally->gaps[i], check->gaps[i]);
        tally_add(&tally->gap_runs[i], check->gaps[i] > 0);
        tally_add(&tally->gap_kept[i], kept && check->gaps[i] > 0);
    }
    for (uint32_t i = 0; i < REACHED_COUNT; i++)
        tally_add(&tally->reached[i], check->reached[i]);
    for (uint32_t i = 0; i < COMMAND_COUNT; i++)
        tally_add(&tally->commands[i], check->commands[i]);
    for (uint32_t i = 0; i < WHY_COUNT; i++) {
        tally_add(&tally->node_why[i], check->node_why[i]);
        tally_add(&tally->leader_why[i], check->leader_why[i]);
    }
}

static const struct named_profile *run_profile(const struct options *options)
{
    return options->profile ? options->profile : plant_profile(options->plant);
}

static struct kept_seed run_seed(const struct options *options, uint64_t run)
{
    if (run < options->seeds.count)
        return options->seeds.kept[run];
    return (struct kept_seed){ options->from + run - options->seeds.count, options->seconds, run_profile(options),
                               options->edition };
}

static void print_replay(struct kept_seed run, enum plant plant)
{
    printf("  replay: build/bin/raftmgr-sim --seed %" PRIu64 " --edition %d --seconds %" PRId64
           " --profile %s --trace%s%s\n",
           run.seed, run.edition, run.seconds, run.profile->name, plant ? " --plant " : "",
           plant ? plant_name(plant) : "");
}

static void print_failure(const struct world *world, int64_t seconds, enum plant plant)
{
    const struct check *check = &world->check;

    printf("seed %" PRIu64 ": %s at %" PRId64 ".%06" PRId64 " s: %s\n", world->seed, check->name, check->at_us / SEC,
           check->at_us % SEC, check->text);
    print_replay((struct kept_seed){ world->seed, seconds, world->named, world->edition }, plant);
}

static void print_excuses(const struct world *world)
{
    for (enum gap gap = 0; gap < GAP_COUNT; gap++)
        if (world->check.gaps[gap] > 0)
            printf("seed %" PRIu64 ": excused %" PRIu64 " times: %s\n", world->seed, world->check.gaps[gap],
                   check_gap_name(gap));
    (void)fflush(stdout);
}

/* A planted bug also breaks other guarantees on the way. But a loss that it causes must never be silent. */
static void tally_note_finder(struct tally *tally, const struct world *world, int64_t seconds)
{
    const struct check *check = &world->check;

    if (plant_is_found_by(world->plant, check->name)) {
        if (check->alarm.aftermath || !plant_is_caught(world->plant))
            (void)text_copy(tally->found, sizeof tally->found, check->name);
    } else if (strcmp(check->name, "ALARM") == 0) {
        tally_add(&tally->silent, 1);
        print_failure(world, seconds, world->plant);
    }
}

static void run_worker(struct tally *tally, uint32_t number, const struct options *options)
{
    struct world *world = new_world();

    world->plant = options->plant;
    for (;;) {
        uint64_t run = __atomic_fetch_add(&tally->next, 1, __ATOMIC_RELAXED);
        if (run >= options->seeds.count + options->many || (options->plant && tally->found[0]))
            break;
        tally->running[number] = run + 1;
        struct kept_seed next = run_seed(options, run);
        world->named = next.profile;
        world->edition = next.edition;
        world_run(world, next.seed, next.seconds);
        if (!options->plant)
            print_excuses(world);
        tally_count_run(tally, &world->check, run < options->seeds.count);
        tally_add(&tally->done, 1);
        if (!world->check.failed)
            continue;
        if (options->plant) {
            tally_note_finder(tally, world, next.seconds);
        } else if (__atomic_fetch_add(&tally->failed, 1, __ATOMIC_RELAXED) < FAILURES_SHOWN)
            print_failure(world, next.seconds, options->plant);
        (void)fflush(stdout);
    }
    tally->running[number] = 0;
    _exit(0);
}

static pid_t start_worker(struct tally *tally, uint32_t number, const struct options *options)
{
    (void)fflush(stdout);
    pid_t pid = fork();
    if (pid < 0)
        abort();
    if (pid == 0)
        run_worker(tally, number, options);
    return pid;
}

/* A process that dies loses only its own seed: a failed assertion of the product is a finding like any other. */
static void run_many(struct tally *tally, const struct options *options)
{
    pid_t pids[WORKERS_MAX];
    uint32_t running = options->jobs;
    int status;

    for (uint32_t i = 0; i < options->jobs; i++)
        pids[i] = start_worker(tally, i, options);
    while (running > 0) {
        pid_t pid = wait(&status);
        uint32_t number = 0;
        while (number < options->jobs && pids[number] != pid)
            number++;
        if (pid < 0 || number == options->jobs)
            continue;
        running--;
        if (!WIFSIGNALED(status) || tally->running[number] == 0)
            continue;
        struct kept_seed died = run_seed(options, tally->running[number] - 1);
        tally_add(&tally->failed, 1);
        tally_add(&tally->done, 1);
        pids[number] = start_worker(tally, number, options);
        running++;
        if (options->plant)
            continue;
        printf("seed %" PRIu64 ": CRASH: %s\n", died.seed, strsignal(WTERMSIG(status)));
        print_replay(died, PLANT_NONE);
    }
}

static struct tally *new_tally(void)
{
    struct tally *tally = mmap(NULL, sizeof *tally, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (tally == MAP_FAILED)
        abort();
    return tally;
}

static void print_reasons(const struct tally *tally)
{
    printf("reason                    node     leader\n");
    for (enum why why = 0; why < WHY_COUNT; why++)
        printf("%-22s %8" PRIu64 " %8" PRIu64 "\n", why_name(why), tally->node_why[why], tally->leader_why[why]);
    for (enum command_kind kind = COMMAND_FOUND; kind < COMMAND_COUNT; kind++)
        printf("command %-14s %8" PRIu64 "\n", command_name(kind), tally->commands[kind]);
}

static void print_reached(const struct tally *tally)
{
    static const char *const names[REACHED_COUNT] = {
        [REACHED_SLOT_KEPT] = "a logical slot has survived a change of the primary",
        [REACHED_SLOT_LOST] = "a new primary lacks a logical slot",
        [REACHED_SLOT_AHEAD] = "a consumer is ahead of a new primary",
        [REACHED_COPYING_STOPS] = "a slot stops a standby's copying",
        [REACHED_SLOT_ADVANCED] = "raftmgrd advances an unused slot",
        [REACHED_FRAGILE] = "a standby is fragile",
        [REACHED_MENDED] = "a fragile standby has got its WAL back",
        [REACHED_FORKED] = "a standby keeps forked WAL",
        [REACHED_LAST_WAL] = "no clone, because the primary could not recover",
        [REACHED_REWIND_HELD] = "no rewind, because the primary lacks a table",
        [REACHED_ORDER_HELD] = "an order would delete the only sound table, and is refused",
        [REACHED_LOSS_CONFIRMED] = "an operator has given the only sound table up",
    };

    for (enum reached what = 0; what < REACHED_COUNT; what++)
        printf("reached %" PRIu64 " times: %s\n", tally->reached[what], names[what]);
}

static void print_unreached(const struct tally *tally)
{
    printf("reasons never given:");
    for (enum why why = 0; why < WHY_COUNT; why++)
        if (tally->node_why[why] == 0 && tally->leader_why[why] == 0)
            printf(" %s", why_name(why));
    printf("\n");
}

/* Prints the use of each excuse. A kept seed adds to the ceiling, because it may have been kept for its excuse. */
static uint32_t count_exceeded_ceilings(const struct tally *tally, const struct options *options)
{
    uint32_t exceeded = 0;

    for (enum gap gap = 0; gap < GAP_COUNT; gap++) {
        uint64_t ceiling = check_gap_ceiling(gap, run_profile(options), options->many) + tally->gap_kept[gap];
        bool over = tally->gap_runs[gap] > ceiling && !options->plant;
        printf("excused %" PRIu64 " times in %" PRIu64 " seeds, at most %" PRIu64 ": %s%s\n", tally->gaps[gap],
               tally->gap_runs[gap], ceiling, check_gap_name(gap), over ? "  <- TOO MANY" : "");
        exceeded += over;
    }
    return exceeded;
}

static int run_many_seeds(const struct options *options)
{
    struct tally *tally = new_tally();

    run_many(tally, options);
    if (options->reasons)
        print_reasons(tally);
    print_unreached(tally);
    print_reached(tally);
    uint32_t exceeded = count_exceeded_ceilings(tally, options);
    printf("sim: %" PRIu64 " seeds of %" PRId64 " s, %" PRIu64 " faults, %" PRIu64 " promotions, %" PRIu64
           " starts in place, %" PRIu64 " commits acknowledged, %" PRIu64 " turns of the crank\n",
           tally->done, options->seconds, tally->faults, tally->promotions, tally->restarts, tally->acks,
           tally->cranks);
    printf("sim: %" PRIu64 " passed, %" PRIu64 " failed\n", tally->done - tally->failed, tally->failed + exceeded);
    return tally->failed + exceeded > 0 || tally->done == 0;
}

/* A bug that other checkers may find as well proves nothing about this one. */
static uint32_t count_unproven_checkers(const bool found[PLANT_COUNT])
{
    static const char *const checkers[] = { CHECKERS };
    uint32_t unproven = 0;

    for (size_t i = 0; i < ARRAY_LEN(checkers); i++) {
        bool proven = false;
        for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
            proven = proven || (found[plant] && strcmp(plant_finders(plant), checkers[i]) == 0);
        if (!proven)
            printf("checker %s has found no planted bug of its own  <- WRONG\n", checkers[i]);
        unproven += !proven;
    }
    return unproven;
}

static int self_test(struct options *options)
{
    bool found[PLANT_COUNT] = { false };
    uint32_t bad = 0;

    options->many = PLANT_SEEDS;
    for (options->plant = PLANT_NONE + 1; options->plant < PLANT_COUNT; options->plant++) {
        struct tally *tally = new_tally();
        run_many(tally, options);
        found[options->plant] = tally->found[0] != '\0' && tally->silent == 0;
        printf("plant %-26s wanted %-8s found %-8s after %3" PRIu64 " seeds of %s%s\n", plant_name(options->plant),
               plant_finders(options->plant), tally->found[0] ? tally->found : "nothing", tally->done,
               run_profile(options)->name, found[options->plant] ? "" : "  <- WRONG");
        bad += !found[options->plant];
        (void)munmap(tally, sizeof *tally);
    }
    uint32_t unproven = count_unproven_checkers(found);
    printf("sim: %u planted bugs found, %u not; %u checkers without one\n", PLANT_COUNT - 1u - bad, bad, unproven);
    return bad + unproven > 0;
}

static int run_one_seed(const struct options *options)
{
    struct world *world = new_world();

    world->plant = options->plant;
    world->trace = options->trace;
    world->edition = options->edition;
    world->named = run_profile(options);
    world_run(world, options->seed, options->seconds);
    print_excuses(world);
    const struct profile *profile = &world->profile;
    printf("seed %" PRIu64 ": %u hosts, %u with data, %s, synchronous_count %u, lease %u ms, failure %u ms, %" PRIu64
           " faults, %" PRIu64 " promotions, %" PRIu64 " acknowledged, %" PRIu64 " moments, %" PRIu64
           " cranks, %" PRIu64 " messages\n",
           world->seed, profile->hosts, profile->data,
           profile->policy.durability == DURABILITY_STRICT  ? "strict"
           : profile->policy.durability == DURABILITY_ASYNC ? "async"
                                                            : "quorum",
           profile->policy.synchronous_count, profile->policy.lease_ttl_ms, profile->policy.failure_timeout_ms,
           world->check.faults, world->check.promotions, world->check.acks, world->check.moments, world->check.cranks,
           world->check.messages);
    if (world->check.failed) {
        picture(world);
        print_failure(world, options->seconds, options->plant);
    } else {
        printf("sim: passed\n");
    }
    return world->check.failed;
}

static int run_story(const struct options *options)
{
    struct world *world = new_world();

    world->plant = options->plant;
    world->trace = options->trace;
    world->edition = options->edition;
    return story_run(world, options->story);
}

static int print_usage(void)
{
    (void)fputs(
        "usage: raftmgr-sim --seed N [--edition N] [--profile all] [--seconds 60] [--trace] [--plant NAME]\n"
        "       raftmgr-sim --many N [--from K] [--profile all] [--seconds 60] [--jobs N] [--reasons] [--plant NAME]\n"
        "       raftmgr-sim --self-test [--from K]\n"
        "       raftmgr-sim --story FILE [--trace] [--plant NAME]\n"
        "plants:",
        stderr);
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        (void)fprintf(stderr, " %s", plant_name(plant));
    (void)fputs("\nprofiles:\n", stderr);
    profile_print_names(stderr);
    return 2;
}

static const struct option known[] = {
    { "seed", required_argument, NULL, 's' },
    { "many", required_argument, NULL, 'm' },
    { "from", required_argument, NULL, 'f' },
    { "seconds", required_argument, NULL, 'l' },
    { "jobs", required_argument, NULL, 'j' },
    { "plant", required_argument, NULL, 'p' },
    { "profile", required_argument, NULL, 'o' },
    { "trace", no_argument, NULL, 't' },
    { "self-test", no_argument, NULL, 'x' },
    { "reasons", no_argument, NULL, 'r' },
    { "story", required_argument, NULL, 'y' },
    { "edition", required_argument, NULL, 'e' },
    { NULL, 0, NULL, 0 },
};

static bool parse_options(int argc, char *argv[], struct options *options)
{
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    int option;

    *options = (struct options){ .from = 1, .seconds = 60, .jobs = processors > 0 ? (uint32_t)processors : 1 };
    options->edition = EDITION_NEWEST;
    while ((option = getopt_long(argc, argv, "", known, NULL)) >= 0) {
        uint64_t number = optarg ? strtoull(optarg, NULL, 10) : 0;
        switch (option) {
        case 's':
            options->seed = number;
            break;
        case 'm':
            options->many = number;
            break;
        case 'f':
            options->from = number;
            break;
        case 'l':
            options->seconds = (int64_t)number;
            break;
        case 'e':
            options->edition = (enum edition)number;
            break;
        case 'j':
            options->jobs = (uint32_t)number;
            break;
        case 'p':
            options->plant = plant_by_name(optarg);
            if (options->plant == PLANT_NONE)
                return false;
            break;
        case 'o':
            options->profile = profile_by_name(optarg);
            if (!options->profile)
                return false;
            break;
        case 't':
            options->trace = true;
            break;
        case 'x':
            options->self_test = true;
            break;
        case 'y':
            options->story = optarg;
            break;
        case 'r':
            options->reasons = true;
            break;
        default:
            return false;
        }
    }
    if (options->jobs < 1 || options->jobs > WORKERS_MAX || options->seconds < 25 || options->edition < EDITION_FIRST ||
        options->edition > EDITION_NEWEST)
        return false;
    return optind == argc &&
           (options->seed != 0) + (options->many != 0) + options->self_test + (options->story != NULL) == 1;
}

int main(int argc, char *argv[])
{
    struct options options;

    if (!parse_options(argc, argv, &options))
        return print_usage();
    if (options.story)
        return run_story(&options);
    if (options.self_test)
        return self_test(&options);
    if (options.many && !options.plant && !options.profile && !seeds_read(&options.seeds))
        return 2;
    return options.many ? run_many_seeds(&options) : run_one_seed(&options);
}
