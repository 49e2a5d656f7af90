/* password_store.c - see password_store.h. */
#include "daemon/keepers/password_store.h"

#include <jansson.h>

#include "base/file.h"

#define FILE_NAME "%s/password"

bool password_store_is_open(const struct password_store *store)
{
    return store->passwords.list[PASSWORD_ROLE][0] || store->passwords.list[PASSWORD_REPLICATION][0];
}

void password_store_remember(struct password_store *store, const char *password)
{
    char (*list)[PASSWORD_SIZE] = store->passwords.list;

    for (size_t i = PASSWORD_FORMER; i < PASSWORDS_MAX; i++)
        if (!password[0] || strcmp(list[i], password) == 0)
            return;
    memmove(list + PASSWORD_FORMER + 1, list + PASSWORD_FORMER, (PASSWORDS_MAX - PASSWORD_FORMER - 1) * sizeof list[0]);
    (void)text_copy(list[PASSWORD_FORMER], PASSWORD_SIZE, password);
}

void password_store_want(struct password_store *store, const char *user, const char *password)
{
    for (enum password_login which = 0; which < PASSWORD_LOGINS; which++) {
        if (!password[0] || strcmp(store->passwords.users[which], user) != 0)
            continue;
        password_store_remember(store, store->passwords.list[which]);
        (void)text_copy(store->passwords.list[which], PASSWORD_SIZE, password);
    }
}

static int password_store_put(const char *bytes, size_t length, void *text)
{
    buf_put(text, bytes, length);
    return 0;
}

/* A former password that is not UTF-8 is left out. */
void password_store_write(const struct password_store *store, struct buf *text)
{
    const struct passwords *passwords = &store->passwords;
    json_t *list = json_array();

    for (size_t i = 0; i < PASSWORDS_MAX; i++) {
        json_t *password = json_string(passwords->list[i]);
        (void)json_array_append_new(list, password ? password : json_string(""));
    }
    json_t *object =
        json_pack("{s:I, s:I, s:s, s:[s, s], s:o}", "offered", (json_int_t)store->offered, "current",
                  (json_int_t)store->current, "offered_user", store->offered_user, "users",
                  passwords->users[PASSWORD_ROLE], passwords->users[PASSWORD_REPLICATION], "passwords", list);
    (void)json_dump_callback(object, password_store_put, text, JSON_COMPACT);
    json_decref(object);
}

/* Each goes into a line of the password file. */
static bool password_store_take(const json_t *value, char *to, size_t size)
{
    const char *text = json_string_value(value);

    return text && !strpbrk(text, "\r\n") && text_copy(to, size, text);
}

bool password_store_read(const uint8_t *bytes, size_t length, struct password_store *ret)
{
    json_auto_t *object = json_loadb((const char *)bytes, length, 0, NULL);

    *ret = (struct password_store){ .offered = (uint64_t)json_integer_value(json_object_get(object, "offered")),
                                    .current = (uint64_t)json_integer_value(json_object_get(object, "current")) };
    bool valid = password_store_take(json_object_get(object, "offered_user"), ret->offered_user, NAME_SIZE);
    for (size_t i = 0; i < PASSWORD_LOGINS && valid; i++)
        valid = password_store_take(json_array_get(json_object_get(object, "users"), i), ret->passwords.users[i],
                                    NAME_SIZE);
    for (size_t i = 0; i < PASSWORDS_MAX && valid; i++)
        valid = password_store_take(json_array_get(json_object_get(object, "passwords"), i), ret->passwords.list[i],
                                    PASSWORD_SIZE);
    return valid;
}

/* A damaged file is as none: the other members have the passwords. */
void password_store_load(const char *state_directory, struct password_store *store)
{
    AUTO(buf) text = { .max = PASSWORD_STORE_BYTES_MAX };
    struct password_store found;

    if (file_read(path_of(FILE_NAME, state_directory).text, &text, NULL) == 0 &&
        password_store_read(text.bytes, text.length, &found))
        *store = found;
    explicit_bzero(&found, sizeof found);
}

int password_store_save(const char *state_directory, const struct password_store *store, struct err *err)
{
    AUTO(buf) text = { .max = PASSWORD_STORE_BYTES_MAX };

    password_store_write(store, &text);
    return file_replace(path_of(FILE_NAME, state_directory).text, text.bytes, text.length, 0600, err);
}
