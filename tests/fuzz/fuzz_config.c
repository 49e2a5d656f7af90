/* fuzz_config.c - raftmgr.conf and repmgr.conf, and connection strings. No included file is opened. */
#include "fuzz.h"

#include <stdlib.h>

#include "base/ini_tidy.h"
#include "core/settings/settings.h"
#include "pg/connections/conninfo.h"
#include "pg/files/settings_text.h"

#define NODE "node_id = 1\nnode_name = db1\ndata_directory = '/data'\nconninfo = 'host=db1'\nsecret_file = '/s'\n"

enum form { FORM_FILE, FORM_LITERAL_FILE, FORM_CONNINFO, FORMS };

static struct settings settings;
static struct settings_reader reader;

static void seed_setting(const char *name, const char *value)
{
    AUTO(buf) text = { .max = FUZZ_BYTES_MAX };

    buf_put(&text, NODE, strlen(NODE));
    buf_put(&text, name, strlen(name));
    buf_put(&text, " = ", 3);
    settings_text_put_quoted(&text, value);
    fuzz_seed_for(text.length % 4 ? FORM_FILE : FORM_LITERAL_FILE, text.bytes, text.length);
}

static void make_seeds(void)
{
    static const char typed[] = "\xef\xbb\xbf" NODE "location\xc2\xa0= \xe2\x80\x9cone\xe2\x80\x9d # a\r\n"
                                "join = \"db2, [::1]:7000\"\rINCLUDE 'more.conf'\nlog_file 'a\\101''\\n'\n";
    static const char uri[] = "postgresql://repmgr:x@db1:5433,[::1]/repmgr?sslrootcert=a%0Db&options=-c%20x%3Dy";
    const struct setting *row;
    const char *name;
    const char *why;
    char value[INI_VALUE_SIZE];
    AUTO(buf) conninfo = { .max = FUZZ_BYTES_MAX };

    settings_init(&settings);
    for (size_t i = 0; (row = settings_row(i)); i++) {
        settings_get(&settings, row, value, sizeof value);
        seed_setting(row->name, value[0] ? value : "/a=/b");
    }
    for (size_t i = 0; (name = settings_repmgr_row(i, &why)); i++)
        seed_setting(name, "1");
    fuzz_seed_for(FORM_FILE, typed, strlen(typed));
    fuzz_seed_for(FORM_CONNINFO, uri, strlen(uri));
    if (conninfo_for_upstream("host=db1 user=repmgr", "db 2", "", "/it's", CONNINFO_DBNAME_MAJOR, &conninfo, NULL) == 0)
        fuzz_seed_for(FORM_CONNINFO, conninfo.bytes, conninfo.length);
}

static void read_file(const char *text, size_t length, bool literal)
{
    AUTO(buf) tidy = { .max = 2 * length + 2 };
    char value[INI_VALUE_SIZE];
    const struct setting *row;
    struct err err;

    if (!literal && ini_tidy(text, length, "file", &tidy, &err) < 0)
        return;
    assert(!tidy.failed);
    settings_begin(&reader, &settings);
    reader.literal = literal;
    if (ini_parse(tidy.bytes ? (const char *)tidy.bytes : text, literal ? length : tidy.length, "file", settings_accept,
                  &reader, &err) < 0 ||
        settings_finish(&reader, &err) < 0)
        return;
    for (size_t i = 0; (row = settings_row(i)); i++)
        settings_get(&settings, row, value, sizeof value);
}

/* No value can bring another key into the string that is made of it. */
static void read_conninfo(const char *text)
{
    struct conninfo_facts before;
    struct conninfo_facts after;
    AUTO(buf) again = { .max = FUZZ_BYTES_MAX };

    memset(&before, 0, sizeof before);
    memset(&after, 0, sizeof after);
    if (conninfo_read(text, &before, NULL) < 0 || conninfo_change(text, NULL, 0, &again, NULL) < 0)
        return;
    buf_put_u8(&again, 0);
    assert(conninfo_read((const char *)again.bytes, &after, NULL) == 0);
    assert(!strcmp(before.host, after.host) && !strcmp(before.hostaddr, after.hostaddr) &&
           !strcmp(before.port, after.port) && !strcmp(before.user, after.user) &&
           !strcmp(before.dbname, after.dbname) && !strcmp(before.password, after.password));
}

static void run(const uint8_t *bytes, size_t length)
{
    if (length-- == 0)
        return;
    enum form form = *bytes++ % FORMS;
    char *text = fuzz_text(bytes, length);
    if (form == FORM_CONNINFO)
        read_conninfo(text);
    else
        read_file((const char *)bytes, length, form == FORM_LITERAL_FILE);
    free(text);
}

const struct fuzz_target target_config = { make_seeds, run };
