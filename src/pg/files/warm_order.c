/* warm_order.c - see warm_order.h. */
#include "pg/files/warm_order.h"

#include "core/data/fields.h"

#define ORDER(member, kind) FIELD(warm_order, #member, member, kind)
#define ROUND(member) FIELD(warm_round, #member, member, NUMBER)

static const struct field order_fields[] = {
    ORDER(config.node_id, NUMBER),
    ORDER(config.data_directory, TEXT),
    ORDER(config.state_directory, TEXT),
    ORDER(config.runtime_directory, TEXT),
    ORDER(config.conninfo, TEXT),
    ORDER(config.passfile, TEXT),
    ORDER(primary_id, NUMBER),
    ORDER(hurried, NUMBER),
    ORDER(refreshes, NUMBER),
};

static const struct field round_fields[] = {
    ROUND(state),      ROUND(busy),   ROUND(hot_bytes),  ROUND(warm_bytes), ROUND(due_bytes),
    ROUND(read_bytes), ROUND(own_us), ROUND(primary_us), ROUND(refresh_us),
};

static void put_line(void *ctx, const char *word)
{
    buf_print(ctx, "%s\n", word);
}

void warm_order_write(const struct warm_order *order, struct buf *ret)
{
    fields_write(order_fields, ARRAY_LEN(order_fields), order, put_line, ret);
}

void warm_round_write(const struct warm_round *round, struct buf *ret)
{
    fields_write(round_fields, ARRAY_LEN(round_fields), round, put_line, ret);
    buf_add(ret, "\n");
}

int warm_order_read(struct warm_order *order, const char *line)
{
    return fields_read(order_fields, ARRAY_LEN(order_fields), order, line, NULL);
}

int warm_round_read(struct warm_round *round, const char *line)
{
    const int failed = fields_read(round_fields, ARRAY_LEN(round_fields), round, line, NULL);

    if (round->state > WARM_DONE)
        round->state = WARM_UNKNOWN;
    return failed;
}
