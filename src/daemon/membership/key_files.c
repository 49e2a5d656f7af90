/* key_files.c - see key_files.h. */
#include "daemon/membership/key_files.h"

#include "base/path.h"
#include "base/state_file.h"

static struct path key_files_path(const struct settings *settings, const char *name)
{
    return path_of("%s/%s", settings->state_directory, name);
}

/* What follows this beginning of a line; NULL: no line begins so. */
static const char *key_files_find(const struct buf *text, const char *start)
{
    for (const char *line = (const char *)text->bytes; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, start, strlen(start)) == 0)
            return line + strlen(start);
    }
    return NULL;
}

const char *key_files_chain_text(const struct key_chain *chain, char ret_text[CHAIN_TEXT_SIZE])
{
    AUTO(buf) bytes = { .max = KEY_CHAIN_BYTES_MAX };

    key_chain_encode(chain, &bytes);
    assert(!bytes.failed);
    return key_hex(bytes.bytes, bytes.length, ret_text);
}

const char *key_files_ring_text(const struct keyring *ring, char ret_text[KEYRING_TEXT_SIZE])
{
    AUTO(buf) bytes = { .max = KEYRING_BYTES_MAX };

    keyring_encode(ring, &bytes);
    assert(!bytes.failed);
    return key_hex(bytes.bytes, bytes.length, ret_text);
}

void key_files_take_chain(const char *text, struct key_chain *ret_chain)
{
    uint8_t bytes[KEY_CHAIN_BYTES_MAX];
    struct cursor from = cursor_of(bytes, key_unhex(text, bytes, sizeof bytes));

    key_chain_decode(&from, ret_chain);
}

void key_files_take_ring(const char *text, struct keyring *ret_ring)
{
    uint8_t bytes[KEYRING_BYTES_MAX];

    (void)keyring_decode(bytes, key_unhex(text, bytes, sizeof bytes), ret_ring);
}

int key_files_read_own(const struct settings *settings, struct own_key *ret_own, struct err *err)
{
    const struct path path = key_files_path(settings, "key");
    AUTO(buf) text = { 0 };
    uint64_t node_id = 0;

    int failed = state_file_read(path.text, &text, err);
    if (failed)
        return failed;
    bool whole = key_unhex(key_files_find(&text, "private "), ret_own->seed.bytes, KEY_BYTES) == KEY_BYTES &&
                 state_file_number(&text, "node", &node_id);
    ret_own->node_id = (int32_t)node_id;
    key_files_take_chain(key_files_find(&text, "chain "), &ret_own->chain);
    explicit_bzero(text.bytes, text.length);
    if (!whole)
        return err_set(err, ERR_CORRUPT, "this node's key in '%s' is damaged", path.text);
    return 0;
}

int key_files_write_own(const struct settings *settings, const struct own_key *own, struct err *err)
{
    char seed[KEY_TEXT_SIZE];
    char chain[CHAIN_TEXT_SIZE];
    char text[sizeof seed + sizeof chain + 64];

    (void)snprintf(text, sizeof text, "private %s\nnode %" PRIx32 "\nchain %s\n",
                   key_hex(own->seed.bytes, KEY_BYTES, seed), (uint32_t)own->node_id,
                   key_files_chain_text(&own->chain, chain));
    int failed = state_file_write(key_files_path(settings, "key").text, text, NULL, err);
    explicit_bzero(seed, sizeof seed);
    explicit_bzero(text, sizeof text);
    return failed ? err_wrap(err, "could not write this node's key") : 0;
}

void key_files_read_ring(const struct settings *settings, struct keyring *ret_ring)
{
    AUTO(buf) text = { 0 };
    bool found = state_file_read(key_files_path(settings, "keyring").text, &text, NULL) == 0;

    key_files_take_ring(found ? key_files_find(&text, "keys ") : NULL, ret_ring);
}

int key_files_write_ring(const struct settings *settings, const struct keyring *ring, struct err *err)
{
    char keys[KEYRING_TEXT_SIZE];
    char text[sizeof keys + 16];

    (void)snprintf(text, sizeof text, "keys %s\n", key_files_ring_text(ring, keys));
    return state_file_write(key_files_path(settings, "keyring").text, text, NULL, err);
}
