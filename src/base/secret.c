/* secret.c - creates and reads the cluster's secret. See secret.h. */
#include "base/secret.h"

#include "base/file.h"
#include "base/shell.h"
#include "base/text.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECRET_RANDOM_BYTES 32
#define SECRET_BITS_MIN 64
#define USERS_BYTES_MAX (1U << 20)

void secret_wipe(char *text, size_t size)
{
    explicit_bzero(text, size);
}

/* Hexadecimal text of fresh random bytes and a newline; returns its length. */
static size_t random_text(char text[2 * SECRET_RANDOM_BYTES + 2])
{
    uint8_t bytes[SECRET_RANDOM_BYTES];
    size_t have = 0;

    while (have < sizeof bytes) {
        ssize_t got = getrandom(bytes + have, sizeof bytes - have, 0);
        assert(got > 0 || errno == EINTR);
        have += got > 0 ? (size_t)got : 0;
    }
    for (size_t i = 0; i < sizeof bytes; i++)
        (void)snprintf(text + 2 * i, 3, "%02x", bytes[i]);
    text[2 * sizeof bytes] = '\n';
    explicit_bzero(bytes, sizeof bytes);
    return 2 * sizeof bytes + 1;
}

int secret_create(const char *path, struct err *err)
{
    const struct path temporary = path_of("%s.%ld", path, (long)getpid());
    char text[2 * SECRET_RANDOM_BYTES + 2];

    if (file_exists(path))
        return err_set(err, ERR_REFUSED, "'%s' exists already; a secret is never overwritten", path);
    size_t length = random_text(text);
    int failed = file_replace(temporary.text, text, length, 0600, err);
    secret_wipe(text, sizeof text);
    if (failed)
        return err_wrap(err, "could not make secret '%s'", path);

    /* A link, unlike a rename, fails when another process has created the file first. */
    failed = file_link(temporary.text, path, 0, err);
    bool exists = failed && errno == EEXIST;
    (void)file_drop(temporary.text, NULL);
    if (exists)
        return err_set(err, ERR_REFUSED, "'%s' exists already; a secret is never overwritten", path);
    return failed ? err_wrap(err, "could not make secret '%s'", path) : file_sync_parent(path, err);
}

/* A rough estimate. A character does not count if it goes on with a run such as "aaa" or "123", or with an earlier
 * piece of the text. */
bool secret_is_weak(const char *text)
{
    bool seen[UINT8_MAX + 1] = { false };
    unsigned kinds = 0;
    unsigned counted = 0;
    unsigned bits_each = 0;

    for (size_t i = 0; text[i]; i++) {
        int step = i >= 2 ? text[i] - text[i - 1] : 0;
        bool runs = i >= 2 && step >= -1 && step <= 1 && step == text[i - 1] - text[i - 2];
        bool repeats = i >= 3 && memmem(text, i, text + i - 3, 4) != NULL;
        counted += !runs && !repeats;
        kinds += !seen[(uint8_t)text[i]];
        seen[(uint8_t)text[i]] = true;
    }
    while (kinds >> (bits_each + 1))
        bits_each++;
    return counted * bits_each < SECRET_BITS_MIN;
}

/* Returns the name of a local user, or else the number. getpwuid() could wait for a directory server. */
static struct label secret_name_user(uid_t user)
{
    AUTO(buf) users = { 0 };
    const struct label number = label_of("%u", (unsigned)user);
    const struct label field = label_of(":x:%s:", number.text);

    if (file_read_text("/etc/passwd", USERS_BYTES_MAX, &users, NULL) < 0)
        return number;
    const char *text = (const char *)users.bytes;
    const char *end = strstr(text, field.text);
    if (!end)
        return number;
    const char *line = end;
    while (line > text && line[-1] != '\n')
        line--;
    return label_of("%.*s", (int)(end - line), line);
}

/* Returns the command after which this user, and no other, can read the file. */
static struct advice secret_advise_owning(const char *path, const struct stat *found)
{
    uid_t user = geteuid();

    /* Root may only be looking at the file of the daemon's user. */
    if (found->st_uid == user || user == 0)
        return advice_here("chmod 600 %s", shell_word(path).text);
    const struct label name = secret_name_user(user);
    if ((found->st_mode & 0477) == 0400)
        return advice_here("chown %s %s", shell_word(name.text).text, shell_word(path).text);
    return advice_here("chown %s %s && chmod 600 %s", shell_word(name.text).text, shell_word(path).text,
                       shell_word(path).text);
}

int secret_check_access(const char *what, const char *path, struct err *err)
{
    struct stat found;

    if (access(path, R_OK) == 0 || errno != EACCES)
        return 0;
    if (stat(path, &found) < 0)
        return err_set(err, ERR_CONFIG,
                       "could not open %s '%s': Permission denied. The user of raftmgrd must be able to enter each "
                       "directory above it",
                       what, path);
    if (!S_ISREG(found.st_mode))
        return err_set(err, ERR_CONFIG, "%s '%s' is not a regular file", what, path);
    return err_advise(err, ERR_CONFIG, secret_advise_owning(path, &found),
                      "could not open %s '%s': Permission denied; as root, run", what, path);
}

/* Checks that an open file may hold a secret. closed_to: the bits of its mode that are forbidden. */
static int check_file(int fd, const char *what, const char *path, mode_t closed_to, struct err *err)
{
    uid_t user = geteuid();
    struct stat found;

    if (fstat(fd, &found) < 0)
        return err_set_errno(err, errno, "could not look at %s '%s'", what, path);
    if (!S_ISREG(found.st_mode))
        return err_set(err, ERR_CONFIG, "%s '%s' is not a regular file", what, path);
    if (found.st_mode & (found.st_uid == 0 ? closed_to : 077))
        return err_advise(err, ERR_CONFIG, secret_advise_owning(path, &found),
                          "other users can read %s '%s' (mode %04o); %srun", what, path,
                          (unsigned)found.st_mode & 07777, found.st_uid == user ? "" : "as root, ");
    if (found.st_uid != user && found.st_uid != 0)
        return err_set(err, ERR_CONFIG,
                       "%s '%s' belongs to user %u: it must belong to the user of raftmgrd (%u) or to root", what, path,
                       (unsigned)found.st_uid, (unsigned)user);
    return 0;
}

int secret_check_key(const char *path, struct err *err)
{
    AUTO_FD fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    int number = errno;

    if (fd >= 0)
        return check_file(fd, "private key", path, 037, err);
    int failed = secret_check_access("private key", path, err);
    return failed ? failed : err_set_errno(err, number, "could not open private key '%s'", path);
}

struct secret_rules {
    const char *what;
    size_t length_min;
    mode_t closed_to;
    bool any_reader; /* not only the user of raftmgrd reads it */
};

/* Removes blanks from both ends, checks the rest and copies it. */
static int take_text(const struct secret_rules *rules, const char *bytes, size_t length, const char *path,
                     char *ret_text, struct err *err)
{
    if (length >= 3 && !memcmp(bytes, "\xef\xbb\xbf", 3)) { /* an editor's mark of UTF-8 */
        bytes += 3;
        length -= 3;
    }
    while (length > 0 && isspace((unsigned char)bytes[length - 1]))
        length--;
    while (length > 0 && isspace((unsigned char)*bytes)) {
        bytes++;
        length--;
    }
    if (length == 0 && rules->length_min == 0)
        return err_set(err, ERR_CONFIG, "%s '%s' is empty", rules->what, path);
    if (length < rules->length_min)
        return err_set(err, ERR_CONFIG, "%s '%s' is too short: %zu characters, at least %zu are needed", rules->what,
                       path, length, rules->length_min);
    if (length >= SECRET_TEXT_MAX)
        return err_set(err, ERR_CONFIG, "%s '%s' is too long: at most %d characters", rules->what, path,
                       SECRET_TEXT_MAX - 1);
    for (size_t i = 0; i < length; i++)
        if (!isprint((unsigned char)bytes[i]))
            return err_set(err, ERR_CONFIG, "%s '%s' is not one line of printable text", rules->what, path);
    memcpy(ret_text, bytes, length);
    ret_text[length] = '\0';
    return 0;
}

static int read_text(const struct secret_rules *rules, const char *path, char *ret_text, struct err *err)
{
    char bytes[2 * SECRET_TEXT_MAX];
    size_t length = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd < 0) {
        int number = errno;
        struct stat found;
        /* Any user's rmctl may try to read the secret, and must not advise taking it away from the daemon's user. */
        bool of_other = rules->any_reader && (stat(path, &found) < 0 || found.st_uid != 0);
        if (!of_other && secret_check_access(rules->what, path, err) < 0)
            return -(int)ERR_CONFIG;
        (void)err_set_errno(err, number, "could not open %s '%s'", rules->what, path);
        if (err)
            err->code = ERR_CONFIG;
        return -(int)ERR_CONFIG;
    }
    int failed = check_file(fd, rules->what, path, rules->closed_to, err);
    while (!failed && length < sizeof bytes) {
        ssize_t got = read(fd, bytes + length, sizeof bytes - length);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            failed = err_set_errno(err, errno, "could not read %s '%s'", rules->what, path);
        if (got <= 0)
            break;
        length += (size_t)got;
    }
    (void)close(fd);
    if (!failed)
        failed = take_text(rules, bytes, length, path, ret_text, err);
    secret_wipe(bytes, sizeof bytes);
    return failed;
}

int secret_read(const char *path, char *ret_text, struct err *err)
{
    static const struct secret_rules rules = {
        .what = "secret", .length_min = SECRET_TEXT_MIN, .closed_to = 077, .any_reader = true
    };

    return read_text(&rules, path, ret_text, err);
}

int secret_read_password(const char *path, char *ret_text, struct err *err)
{
    static const struct secret_rules rules = { .what = "password file", .closed_to = 037 };

    return read_text(&rules, path, ret_text, err);
}
