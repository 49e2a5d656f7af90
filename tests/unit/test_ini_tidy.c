/*
 * test_ini_tidy.c - configuration files as people type, paste and save them. Each gives the values of the clean file,
 * or an error that names the line and the character. None gives other values.
 */
#include "base/ini_tidy.h"

#include "base/ini.h"
#include "base/utf8.h"
#include "unit.h"

#define NO_BREAK "\xc2\xa0"
#define BOM "\xef\xbb\xbf"

static char seen[1024];

static int collect(void *context, const struct ini_entry *entry, struct err *err)
{
    size_t used = strlen(seen);

    (void)context;
    (void)err;
    (void)snprintf(seen + used, sizeof seen - used, "%u:%s=%s|", entry->line, entry->name, entry->value);
    return 0;
}

static int read_bytes(const char *text, size_t length, struct err *err)
{
    AUTO(buf) tidy;

    seen[0] = '\0';
    buf_init(&tidy, 2 * length + 2);
    int failed = ini_tidy(text, length, "f", &tidy, err);
    return failed || !tidy.length ? failed : ini_parse((const char *)tidy.bytes, tidy.length, "f", collect, NULL, err);
}

static void clear_meanings(void)
{
    static const char *const rows[][2] = {
        { "", "" },
        { "a = \"east\"", "1:a=east|" },
        { "a=\"it's # here\" # and \"this\" is not", "1:a=it's # here|" },
        { "a = \"say \\\"x\\\"\"", "1:a=say \"x\"|" },
        { "a = ‘east side’\nb = “west”\nc = „nord“\nd = «sud»\ne = ‘mixed'",
          "1:a=east side|2:b=west|3:c=nord|4:d=sud|5:e=mixed|" },
        { "a = “it's”", "1:a=it's|" },
        { NO_BREAK "a" NO_BREAK "=" NO_BREAK "east" NO_BREAK "\n" NO_BREAK "# note", "1:a=east|" },
        { "a=1\rb=2\r\rc=3\r", "1:a=1|2:b=2|4:c=3|" },
        { "a=1\r\r\nb=2\r\n# note\rc=3", "1:a=1|2:b=2|4:c=3|" },
        { BOM "a=1\n" BOM "b=2", "1:a=1|2:b=2|" },
        { "INCLUDE 'x'\nInclude_Dir \"y\"\nPRIORITY=1", "1:include=x|2:include_dir=y|3:PRIORITY=1|" },
        /* Plain syntax stays what it is. */
        { "a 'it''s \\'so\\' \"x\"; L’Aquila'\nb=''\nc=''''\nd=host=h\ne /x:y#z",
          "1:a=it's 'so' \"x\"; L’Aquila|2:b=|3:c='|4:d=host=h|5:e=/x:y|" },
        { "# Gr\xf6\xdf"
          "e; \"\na='\\302\\240'",
          "2:a=" NO_BREAK "|" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct err err = { .text = "" };
        CU_ASSERT_EQUAL(read_bytes(rows[i][0], strlen(rows[i][0]), &err), 0);
        CU_ASSERT_STRING_EQUAL(seen, rows[i][1]);
        if (strcmp(seen, rows[i][1]) != 0)
            printf("\n    row %zu gives %s %s", i, seen, err.text);
    }
}

static void unclear_ones(void)
{
    static const char *const rows[][2] = {
        { "\na = east;", "f:2: the semicolon in column 9" },
        { "a = 'east';", "f:1: the semicolon in column 11" },
        { "; note", "f:1: the semicolon in column 1" },
        { "a: east", "f:1: the colon in column 2" },
        { "a :east", "f:1: the colon in column 3" },
        { "a==east", "f:1: the '=' in column 3" },
        { "[main]", "f:1: the '[' in column 1" },
        { "a = ea\"st", "f:1: the double quote in column 7" },
        { "a = `east`", "f:1: the backquote in column 5" },
        { "a = 'ü’", "f:1: the typographic quote (U+2019) in column 7" },
        { "a = \"east", "f:1: the closing quote is missing" },
        { "a = \"x\" \"y\"", "f:1: the double quote in column 9" },
        { "a = 'host=h" NO_BREAK "user=u'", "f:1: the no-break space (U+00A0) in column 12" },
        { "a = east\b", "f:1: the control character (U+0008) in column 9" },
        { "log-level=INFO", "f:1: \"log-level\" is not a parameter name" },
        { "a =", "f:1: the value is missing" },
    };
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        CU_ASSERT_EQUAL(read_bytes(rows[i][0], strlen(rows[i][0]), &err), -ERR_CONFIG);
        CU_ASSERT_PTR_NOT_NULL(strstr(err.text, rows[i][1]));
        if (!strstr(err.text, rows[i][1]))
            printf("\n    row %zu says %s", i, err.text);
    }
    CU_ASSERT_EQUAL(read_bytes("\xff\xfe#\0\n\0", 6, &err), -ERR_CONFIG);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "is in UTF-16"));
}

static void characters(void)
{
    static const struct {
        const char *text;
        uint32_t code;
    } rows[] = {
        { "a", 'a' },
        { "ü", 0xFC },
        { "東", 0x6771 },
        { "\xf0\x9f\x90\x98", 0x1F418 },
        { "\xfc", UTF8_INVALID },
        { "\xe6\x9d", UTF8_INVALID },
        { "\xc0\xaf", UTF8_INVALID },
        { "\xed\xa0\x80", UTF8_INVALID },
        { "\x80", UTF8_INVALID },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const char *at = rows[i].text;
        const char *end = at + strlen(at);
        CU_ASSERT_EQUAL(utf8_next(&at, end), rows[i].code);
        CU_ASSERT_PTR_EQUAL(at, rows[i].code == UTF8_INVALID ? rows[i].text + 1 : end);
    }
}

static const struct unit_test tests[] = {
    { "quotes, blanks and line ends of all kinds give the values of the clean file", clear_meanings },
    { "what could be misread is an error with its line and character", unclear_ones },
    { "characters of UTF-8, and bytes that are none", characters },
};
const struct unit_suite suite_ini_tidy = UNIT_SUITE("ini_tidy", tests);
