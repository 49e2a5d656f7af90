/* record.c - see record.h. */
#include "proxy/record.h"

#include "base/crc.h"
#include "base/file.h"
#include "base/log.h"
#include "core/proxy/defaults.h"

#define FILE_MAP "map"
#define AGAIN_MS 10000

static void record_encode(const struct record_state *state, struct buf *to)
{
    buf_put_u32(to, state->invitation_sum);
    proxy_map_encode(&state->map, to);
    buf_put_u32(to, crc_of(to->bytes, to->length));
}

bool record_read(const char *directory, struct proxy_map *ret_map, uint32_t *ret_invitation_sum)
{
    AUTO(buf) bytes = { .max = PROXY_NEWS_BYTES_MAX };

    if (file_read(path_in(directory, FILE_MAP).text, &bytes, NULL) < 0)
        return false;
    struct cursor from = cursor_of(bytes.bytes, bytes.length);
    *ret_invitation_sum = cursor_u32(&from);
    if (!proxy_map_decode(&from, ret_map))
        return false;
    const uint32_t sum = crc_of(bytes.bytes, from.at);
    return cursor_u32(&from) == sum && !from.failed;
}

/* Each command of the log raises the version, which alone is not worth a write. */
static uint32_t record_sum_map(const struct record_state *state)
{
    AUTO(buf) bytes = { .max = PROXY_NEWS_BYTES_MAX };
    struct proxy_map map = state->map;

    map.version = 0;
    proxy_map_encode(&map, &bytes);
    return crc_add(state->invitation_sum, bytes.bytes, bytes.length);
}

static uint32_t record_sum_status(const struct record_state *state)
{
    return crc_add(state->ready, (const uint8_t *)state->status, strlen(state->status));
}

static int record_write_status(const char *directory, const struct record_state *state, struct err *err)
{
    const struct path ready = path_in(directory, PROXY_FILE_READY);
    char line[RECORD_STATUS_SIZE + 1];

    const int length = snprintf(line, sizeof line, "%s\n", state->status);
    const int failed = state->ready ? 0 : file_drop(ready.text, err);
    if (failed || file_write(path_in(directory, PROXY_FILE_STATUS).text, line, (size_t)length, 0644, err) < 0)
        return -(int)err->code;
    return state->ready ? file_write(ready.text, "", 0, 0644, err) : 0;
}

static void record_work(uv_work_t *work)
{
    struct record_keeper *keeper = work->data;
    const struct record_state *state = &keeper->state;
    AUTO(buf) bytes = { .max = PROXY_NEWS_BYTES_MAX };

    keeper->err = (struct err){ 0 };
    if (keeper->status_sum != record_sum_status(state) &&
        record_write_status(keeper->directory, state, &keeper->err) == 0)
        keeper->status_sum = record_sum_status(state);
    record_encode(state, &bytes);
    if (state->map.phase == PROXY_INVITED || keeper->map_sum == record_sum_map(state) ||
        file_replace(path_in(keeper->directory, FILE_MAP).text, bytes.bytes, bytes.length, 0600, &keeper->err) == 0)
        keeper->map_sum = record_sum_map(state);
}

static void record_done(uv_work_t *work, int status)
{
    struct record_keeper *keeper = work->data;

    (void)status;
    keeper->busy = false;
    if (!keeper->err.code)
        return;
    log_line(LOG_WARN, "proxy.state_failed", "error=%s", log_quoted(keeper->err.text).text);
    keeper->next_ms = uv_now(keeper->loop) + AGAIN_MS;
}

void record_turn(struct record_keeper *keeper, const struct record_state *state)
{
    if (keeper->busy || uv_now(keeper->loop) < keeper->next_ms ||
        (keeper->status_sum == record_sum_status(state) && keeper->map_sum == record_sum_map(state)))
        return;
    keeper->state = *state;
    keeper->work.data = keeper;
    keeper->busy = uv_queue_work(keeper->loop, &keeper->work, record_work, record_done) == 0;
}
