/* losses.c - see losses.h. */
#include "core/losses.h"

static const struct {
    const char *name;
    bool forced;
} kinds[] = {
#define LOSS(id, name, forced) { name, forced },
#include "core/losses.def"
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
        for (; i < LOSS_KINDS && (strlen(kinds[i].name) != length || memcmp(kinds[i].name, at, length) != 0); i++) {
            (void)text_append(all, sizeof all, i ? ", " : "");
            (void)text_append(all, sizeof all, kinds[i].name);
        }
        if (i == LOSS_KINDS)
            return err_set(err, ERR_USAGE, "--accept does not know '%.*s'. It takes: %s", (int)length, at, all);
        bits |= 1U << i;
    }
    *ret_bits = bits;
    return 0;
}
