/* handover.c - see handover.h. */
#include "container/handover.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/secret.h"
#include "net/cipher.h"
#include "net/sign.h"

#define SEALED_BYTES_MAX (HANDOVER_BYTES_MAX + 64)
#define ANSWER_WAIT_MS 2000
#define TEXT_WAIT_MS 20000 /* the caller may have to ask its cluster for the text */

int handover_begin(struct handover *ret, const char *secret_file, enum handover_purpose purpose, struct err *err)
{
    static const char *const purposes[] = { [HANDOVER_INVITATION] = "raftmgr container invitation",
                                            [HANDOVER_CREATION] = "raftmgr container creation" };
    char secret[SECRET_TEXT_MAX];

    *ret = (struct handover){ 0 };
    int failed = secret_read(secret_file, secret, err);
    if (!failed)
        sign_derive(secret, purposes[purpose], ret->key.bytes, KEY_BYTES);
    secret_wipe(secret, sizeof secret);
    return failed;
}

static bool handover_write(const struct handover *handover, int fd, const void *bytes, size_t length)
{
    AUTO(buf) sealed = { .max = SEALED_BYTES_MAX };
    char line[2 * SEALED_BYTES_MAX + 1];

    cipher_encrypt(&handover->key, cursor_of(handover->last.bytes, KEY_BYTES), cursor_of(bytes, length), &sealed);
    if (sealed.failed)
        return false;
    (void)key_hex(sealed.bytes, sealed.length, line);
    line[2 * sealed.length] = '\n';
    return send(fd, line, 2 * sealed.length + 1, MSG_NOSIGNAL) == (ssize_t)(2 * sealed.length + 1);
}

static int handover_read(const struct handover *handover, int fd, int wait_ms, struct buf *ret, struct err *err)
{
    const int64_t end_us = clock_boot_us() + wait_ms * INT64_C(1000);
    char line[2 * SEALED_BYTES_MAX + 2] = "";
    uint8_t sealed[SEALED_BYTES_MAX];

    for (size_t used = 0; !strchr(line, '\n');) {
        const int left_ms = (int)((end_us - clock_boot_us()) / 1000);
        ssize_t length = left_ms > 0 && poll(&(struct pollfd){ fd, POLLIN, 0 }, 1, left_ms) > 0
                             ? read(fd, line + used, sizeof line - 1 - used)
                             : 0;
        if (length <= 0)
            return err_set(err, ERR_NOT_FOUND, "the other side has sent no line");
        used += (size_t)length;
    }
    const size_t length = key_unhex(line, sealed, sizeof sealed);
    if (length == 0)
        return err_set(err, ERR_NOT_FOUND, "the other side is another program");
    if (!cipher_decrypt(&handover->key, cursor_of(handover->last.bytes, KEY_BYTES), cursor_of(sealed, length), ret))
        return err_set(err, ERR_REFUSED, "the other side has another secret");
    return 0;
}

static bool handover_write_random(struct handover *handover, int fd)
{
    struct key_seed random;

    sign_make_seed(&random);
    const bool written = handover_write(handover, fd, random.bytes, KEY_BYTES);
    handover->last = random;
    return written;
}

static int handover_read_random(struct handover *handover, int fd, struct err *err)
{
    AUTO(buf) random = { .max = KEY_BYTES };

    int failed = handover_read(handover, fd, ANSWER_WAIT_MS, &random, err);
    if (failed || random.length != KEY_BYTES)
        return failed ? failed : err_set(err, ERR_NOT_FOUND, "the other side is another program");
    memcpy(handover->last.bytes, random.bytes, KEY_BYTES);
    return 0;
}

bool handover_offer(struct handover *handover, int fd)
{
    handover->last = (struct key_seed){ { 0 } };
    return handover_write_random(handover, fd) && handover_read_random(handover, fd, NULL) == 0;
}

bool handover_send(const struct handover *handover, int fd, const char *text)
{
    return handover_write(handover, fd, text, strlen(text));
}

int handover_receive(struct handover handover, int fd, struct buf *ret_text, struct err *err)
{
    int failed = handover_read_random(&handover, fd, err);

    if (!failed && !handover_write_random(&handover, fd))
        failed = err_set(err, ERR_NOT_FOUND, "the other side is gone");
    return failed ? failed : handover_read(&handover, fd, TEXT_WAIT_MS, ret_text, err);
}
