/* test_background.c - a job that hangs holds up nobody, and is freed exactly once. */
#include "unit.h"

#include <semaphore.h>

#include "base/background.h"

#define PATIENCE_US INT64_C(30000000)

static sem_t disk_answers, released;

static void count(void *job)
{
    (void)sem_wait(&disk_answers);
    ++*(int *)job;
}

static void release(void *job)
{
    (void)job;
    (void)sem_post(&released);
}

static int *begin(void)
{
    int *job = background_new(sizeof *job, release);

    (void)sem_init(&disk_answers, 0, 0);
    (void)sem_init(&released, 0, 0);
    background_start(job, count);
    return job;
}

static void a_late_result_is_taken_later(void)
{
    int *job = begin();

    CU_ASSERT_FALSE(background_await(job, BACKGROUND_GLANCE_US));
    (void)sem_post(&disk_answers);
    CU_ASSERT(background_await(job, PATIENCE_US) && background_await(job, 0) && *job == 1);
    (void)sem_post(&disk_answers);
    background_start(job, count);
    CU_ASSERT(background_await(job, PATIENCE_US) && *job == 2);
    background_drop(job);
    CU_ASSERT_EQUAL(sem_wait(&released), 0);
}

static void a_job_that_is_given_up_frees_itself(void)
{
    background_drop(begin());
    CU_ASSERT(sem_trywait(&released) < 0);
    (void)sem_post(&disk_answers);
    CU_ASSERT(sem_wait(&released) == 0 && sem_trywait(&released) < 0);
}

static const struct unit_test tests[] = {
    { "a late result is taken later", a_late_result_is_taken_later },
    { "a job that is given up frees itself", a_job_that_is_given_up_frees_itself },
};
const struct unit_suite suite_background = UNIT_SUITE("background", tests);
