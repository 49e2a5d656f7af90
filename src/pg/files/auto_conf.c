/* auto_conf.c - see auto_conf.h. */
#include "pg/files/auto_conf.h"

#include "base/file.h"
#include "base/memory.h"
#include "base/path.h"
#include "pg/files/restore_filter.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define PIN_BEGIN "raftmgr.pin_begin = 'on'\n"
#define PIN_END "raftmgr.pin_end = 'on'\n"
#define PIN_SHARED "include_if_exists '" SHARED_FILE "'\n"
#define PIN_SETTINGS "include_if_exists '" SETTINGS_FILE "'\n"
#define RESTORE "restore_command"
#define TRIES_MAX 5

static bool auto_conf_removes(const void *ctx, const char *name)
{
    struct auto_conf_edit *edit = *(struct auto_conf_edit *const *)ctx;
    bool matches = edit->matches && edit->matches(edit->ctx, name);

    if (edit->keeps_restore && strcmp(name, RESTORE) == 0)
        return edit->restore_rewritten;
    if (matches && !edit->removed[0])
        (void)text_copy(edit->removed, sizeof edit->removed, name);
    return matches || strcmp(name, "raftmgr.pin_begin") == 0 || strcmp(name, "raftmgr.pin_end") == 0;
}

/* Decides on the restore_command of this text, and fills the buffer with the value that it should have. */
static void auto_conf_plan_restore(const char *text, struct auto_conf_edit *edit, struct buf *ret_value)
{
    const size_t size = strlen(text) + 1;
    AUTO_TEXT present = memory_new(size);
    AUTO_TEXT plain = memory_new(size);

    settings_text_find(text, RESTORE, present, size);
    (void)restore_filter_unwrap(present, plain, size);
    if (edit->restore == AUTO_RESTORE_UNWRAP)
        buf_add(ret_value, plain);
    else
        restore_filter_wrap(plain, ret_value);
    buf_put_u8(ret_value, 0);
    /* A value that cannot be read looks empty here, and must not stay without its wrapper. */
    bool is_read = present[0] || strstr(text, "\n" RESTORE " = ''\n");
    edit->keeps_restore = is_read && !ret_value->failed && edit->restore != AUTO_RESTORE_AS_OTHERS &&
                          (edit->restore != AUTO_RESTORE_IF_WRAPPED || restore_filter_is_wrapped(present));
    edit->restore_rewritten = edit->keeps_restore && strcmp(present, (const char *)ret_value->bytes) != 0;
}

bool auto_conf_edit_text(const char *text, bool shared, struct auto_conf_edit *edit, struct buf *ret)
{
    const char *pin = shared ? PIN_BEGIN PIN_SHARED PIN_SETTINGS PIN_END : PIN_BEGIN PIN_SETTINGS PIN_END;
    const char *begin = strstr(text, PIN_BEGIN);
    const char *end = begin ? strstr(begin, PIN_END) : NULL;
    bool pinned = edit->pin == PIN_PUT || (edit->pin == PIN_KEEP && begin);
    AUTO(buf) rest = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) restore = { .max = SETTINGS_BYTES_MAX };

    buf_put(&rest, text, end ? (size_t)(begin - text) : 0);
    const char *behind = end ? end + strlen(PIN_END) : text;
    buf_put(&rest, behind, strlen(behind) + 1);
    buf_put(ret, pin, pinned ? strlen(pin) : 0);
    edit->removed[0] = '\0';
    edit->pin_added = pinned && !end;
    ret->failed = ret->failed || rest.failed;
    if (rest.failed)
        return true;
    auto_conf_plan_restore((const char *)rest.bytes, edit, &restore);
    bool removes = settings_text_remove((const char *)rest.bytes, auto_conf_removes, &edit, ret) > 0;
    if (edit->restore_rewritten) {
        buf_add(ret, ret->length > 0 && ret->bytes[ret->length - 1] != '\n' ? "\n" : "");
        settings_text_put_setting(ret, RESTORE, (const char *)restore.bytes);
    }
    if (removes)
        return true;
    return pinned ? strncmp(text, pin, strlen(pin)) != 0 : end != NULL;
}

static int auto_conf_edit_once(const char *data_directory, struct auto_conf_edit *edit, struct err *err)
{
    const struct path path = path_of("%s/postgresql.auto.conf", data_directory);
    bool shared = file_exists(path_of("%s/" SHARED_FILE, data_directory).text);
    AUTO(buf) old = { 0 };
    AUTO(buf) new = { .max = SETTINGS_BYTES_MAX };

    int failed = file_exists(path.text) ? file_read_text(path.text, SETTINGS_BYTES_MAX, &old, err) : 0;
    if (failed || !auto_conf_edit_text(old.bytes ? (const char *)old.bytes : "", shared, edit, &new))
        return failed;
    if (!old.bytes)
        return data_directory_write(data_directory, path.text, new.bytes, new.length, err);
    return settings_file_swap(path.text, (const char *)old.bytes, &new, err);
}

int auto_conf_edit(const char *data_directory, struct auto_conf_edit *edit, struct err *err)
{
    struct err last = { 0 };
    int failed = -ERR_REFUSED;

    for (unsigned i = 0; i < TRIES_MAX && failed == -ERR_REFUSED; i++) {
        last = (struct err){ 0 };
        failed = auto_conf_edit_once(data_directory, edit, &last);
    }
    if (failed && err)
        *err = last;
    return failed;
}
