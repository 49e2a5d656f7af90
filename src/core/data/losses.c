/* losses.c - see losses.h. */
#include "core/data/losses.h"

#include "base/text_list.h"

static const struct {
    const char *name;
    bool forced;
} kinds[] = {
#define LOSS(id, name, forced) { name, forced },
#include "core/data/losses.def"
#undef LOSS
};

const char *loss_name(enum loss kind)
{
    return kinds[kind].name;
}

bool loss_is_forced(enum loss kind)
{
    return kinds[kind].forced;
}

bool loss_is_accepted(const struct change_wish *wish, enum loss kind)
{
    return (wish->accepted >> kind & 1U) != 0 || (wish->force && loss_is_forced(kind));
}

int losses_read(const char *names, uint32_t *ret_bits, struct err *err)
{
    uint32_t bits = 0;

    for (const char *at = names; *at; at += strcspn(at, ","), at += *at == ',') {
        size_t length = strcspn(at, ",");
        char all[TEXT_SIZE] = "";
        size_t i = 0;
        for (; i < LOSS_KINDS && (strlen(kinds[i].name) != length || memcmp(kinds[i].name, at, length) != 0); i++)
            text_list_add(all, sizeof all, "%s", kinds[i].name);
        if (i == LOSS_KINDS)
            return err_set(err, ERR_USAGE, "--accept does not know '%.*s'. It takes: %s", (int)length, at, all);
        bits |= 1U << i;
    }
    *ret_bits = bits;
    return 0;
}

int losses_read_of_switchover(const char *names, uint32_t *ret_bits, struct err *err)
{
    const uint32_t possible = 1U << LOSS_UNLOGGED | 1U << LOSS_SLOTS;
    uint32_t bits = 0;

    if (!text_is_same(names, "none") && (losses_read(names, &bits, NULL) < 0 || bits & ~possible))
        return err_set(err, ERR_USAGE, "a switchover can lose unlogged and slots: name these with commas, or none");
    *ret_bits = bits;
    return 0;
}

struct label losses_text(uint32_t bits)
{
    struct label names = { "" };

    for (size_t i = 0; i < LOSS_KINDS; i++)
        if (bits >> i & 1U)
            text_add(names.text, sizeof names.text, ",", "%s", kinds[i].name);
    return bits ? names : label_of("none");
}

/* A value that this release cannot read accepts nothing. */
uint32_t losses_accepted_in(const struct shared_parameters *shared)
{
    struct shared_parameter row;
    uint32_t bits = 0;

    return shared_find(shared, ACCEPTED_LOSSES_PARAMETER, &row) &&
                   losses_read_of_switchover(row.value, &bits, NULL) == 0
               ? bits
               : 0;
}
