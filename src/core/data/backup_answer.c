/* backup_answer.c - see backup_answer.h. */
#include "core/data/backup_answer.h"

#include "core/data/fields.h"

#define ANSWER(member, kind) FIELD(backup_answer, #member, member, kind)
#define REPOSITORY(at)                                                                                                 \
    ANSWER(repositories[at].number, NUMBER), ANSWER(repositories[at].error, TEXT),                                     \
        ANSWER(repositories[at].last_us, NUMBER), ANSWER(repositories[at].rhythm.last_us, NUMBER),                     \
        ANSWER(repositories[at].rhythm.longest_us, NUMBER), ANSWER(repositories[at].rhythm.scheduled, NUMBER)

static const struct field answer_fields[] = {
    ANSWER(tool, TEXT),      ANSWER(stage, NUMBER), ANSWER(error, TEXT),   ANSWER(repository_count, NUMBER),
    REPOSITORY(0),           REPOSITORY(1),         REPOSITORY(2),         REPOSITORY(3),
    REPOSITORY(4),           REPOSITORY(5),         REPOSITORY(6),         REPOSITORY(7),
    ANSWER(from_us, NUMBER), ANSWER(to_us, NUMBER), ANSWER(reach, NUMBER), ANSWER(missing, TEXT),
};

_Static_assert(REPOSITORIES_MAX == 8, "each repository needs its fields");

void backup_answer_write(const struct backup_answer *answer, void (*put)(void *ctx, const char *word), void *ctx)
{
    fields_write(answer_fields, ARRAY_LEN(answer_fields), answer, put, ctx);
    put(ctx, "");
}

void backup_answer_read(struct backup_answer *answer, const char *line)
{
    (void)fields_read(answer_fields, ARRAY_LEN(answer_fields), answer, line, NULL);
    if (answer->repository_count > REPOSITORIES_MAX)
        answer->repository_count = REPOSITORIES_MAX;
}

int64_t backup_answer_last_us(const struct backup_answer *answer)
{
    int64_t last_us = 0;

    for (uint32_t i = 0; i < answer->repository_count; i++)
        if (answer->repositories[i].last_us > last_us)
            last_us = answer->repositories[i].last_us;
    return last_us;
}

const struct backup_repository *backup_answer_find_unread(const struct backup_answer *answer)
{
    for (uint32_t i = 0; i < answer->repository_count; i++)
        if (answer->repositories[i].error[0])
            return &answer->repositories[i];
    return NULL;
}
