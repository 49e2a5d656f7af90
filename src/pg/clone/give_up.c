/* give_up.c - see give_up.h. */
#include "pg/clone/give_up.h"

#include "base/file.h"
#include "base/our_file.h"
#include "base/state_file.h"
#include "pg/clone/clone_connection.h"
#include "pg/connections/conninfo.h"
#include "pg/files/unfinished.h"

#define DOUBTS_BYTES_MAX (32U << 10)

static struct path give_up_doubts_path(const struct pg_config *config)
{
    return our_file_path(OUR_FILE_LACKING, config->state_directory);
}

/* Each line of the text follows a line feed. It has no terminator yet. */
static void give_up_read_doubts(const struct pg_config *config, struct buf *ret_text)
{
    AUTO(buf) file = { 0 };

    buf_init(ret_text, SIZE_MAX / 2);
    buf_add(ret_text, "\n");
    if (state_file_read(give_up_doubts_path(config).text, &file, NULL) == 0)
        buf_put(ret_text, file.bytes, strcspn((const char *)file.bytes, "#"));
}

void give_up_note_doubts(struct giving_up *step, const struct pg_config *config, struct compare_order order)
{
    AUTO(buf) text = { 0 };

    give_up_read_doubts(config, &text);
    order.scope = COMPARE_SIZES;
    order.ret_lost = &text;
    order.tick = step->tick;
    order.ctx = step->ctx;
    if (compare_copies(&order, &step->loss, NULL) < 0 || step->loss.state != LOSS_FOUND) {
        step->loss = (struct data_loss){ 0 };
        return;
    }
    /* So many lost relations leave other traces too. */
    while (text.length > DOUBTS_BYTES_MAX || text.bytes[text.length - 1] != '\n')
        text.length--;
    buf_put_u8(&text, 0);
    (void)state_file_write(give_up_doubts_path(config).text, (const char *)text.bytes + 1, NULL, NULL);
}

int give_up_forget_doubts(const struct pg_config *config, struct err *err)
{
    const struct path path = give_up_doubts_path(config);

    return file_exists(path.text) ? file_remove(path.text, err) : 0;
}

static int give_up_ask_gate(struct giving_up *step, const char *data, struct err *err)
{
    if (data_loss_permits(&step->loss, step->accepted)) {
        step->loss = (struct data_loss){ .state = LOSS_NONE };
        return 0;
    }
    return err_set(err, ERR_REFUSED, "its %s %s", data, step->loss.text);
}

int give_up_data(struct giving_up *step, struct compare_order order, struct err *err)
{
    order.tick = step->tick;
    order.ctx = step->ctx;
    step->loss = (struct data_loss){ 0 };
    int failed = step->accepted == LOSS_ANY ? 0 : compare_copies(&order, &step->loss, err);
    return failed ? failed : give_up_ask_gate(step, "data", err);
}

static PGconn *give_up_connect(const struct pg_config *config, const char *conninfo, struct err *err)
{
    struct clone_options options = { 0 };

    (void)text_copy(options.source_conninfo, sizeof options.source_conninfo, conninfo);
    conninfo_take_own_files(options.source_conninfo, config->conninfo);
    conninfo_take_own(options.source_conninfo, "", "passfile");
    clone_options_take(&options, config);
    return clone_connect(&options, CLONE_LOGIN_USER, err);
}

/* A copy that has never been started lacks the changes that were made while it was copied. */
static bool give_up_has_own_data(const struct pg_config *config)
{
    const char *data = config->data_directory;
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    return !unfinished_read(config, what, &token) && file_exists(path_of("%s/global/pg_control", data).text) &&
           !file_exists(path_of("%s/backup_label", data).text);
}

static int give_up_compare_old(struct giving_up *step, const struct pg_config *config, struct compare_order order,
                               struct data_loss *ret_loss, struct err *err)
{
    const bool asks_primary = !give_up_has_own_data(config) && step->primary && step->primary[0];
    AUTO_CONNECTION primary = asks_primary ? give_up_connect(config, step->primary, err) : NULL;

    if (asks_primary && !primary)
        return -ERR_DB_CONN;
    order.server = primary;
    order.directory = give_up_has_own_data(config) && !primary ? config->data_directory : NULL;
    order.keeper_name = primary ? "the primary's data" : "its present data";
    order.tick = step->tick;
    order.ctx = step->ctx;
    return compare_copies(&order, ret_loss, err);
}

int give_up_old_data(struct giving_up *step, const struct pg_config *config, const char *const *paths, unsigned count,
                     bool replaced, struct err *err)
{
    AUTO(buf) doubts = { 0 };
    struct data_loss found;

    give_up_read_doubts(config, &doubts);
    buf_put_u8(&doubts, 0);
    step->loss = (struct data_loss){ .state = LOSS_NONE };
    for (unsigned i = 0; i < count && step->accepted != LOSS_ANY; i++) {
        const struct compare_order order = {
            .own = paths[i], .scope = COMPARE_ALL, .replaced = replaced, .doubted = (const char *)doubts.bytes
        };
        if (!compare_has_pages(paths[i]))
            continue;
        int failed = give_up_compare_old(step, config, order, &found, err);
        if (failed) {
            step->loss.state = LOSS_UNEXAMINED;
            return failed;
        }
        data_loss_add(&step->loss, &found);
    }
    return give_up_ask_gate(step, "old data", err);
}
