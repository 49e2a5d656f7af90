/* fields.c - see fields.h. */
#include "core/data/fields.h"

#include "base/text.h"
#include "core/settings/settings.h"

static const char digits[] = "0123456789abcdef";

static uint64_t field_number(const struct field *field, const char *value)
{
    uint64_t large = 0;
    uint32_t small = 0;

    if (field->size == sizeof(bool))
        return *value != 0;
    memcpy(field->size == sizeof large ? (void *)&large : (void *)&small, value, field->size);
    return large | small;
}

static void field_set_number(const struct field *field, char *value, uint64_t large)
{
    uint32_t small = (uint32_t)large;

    if (field->size == sizeof(bool))
        *value = (char)(large != 0);
    else
        memcpy(value, field->size == sizeof large ? (const void *)&large : (const void *)&small, field->size);
}

const char *fields_read_number(const char *text, uint64_t *ret)
{
    size_t radix = strncmp(text, "0x", 2) == 0 ? 16 : 10;
    const char *first = text + (radix == 16 ? 2 : 0);
    const char *at = first;

    *ret = 0;
    for (const char *digit; (digit = memchr(digits, text_lower_letter(*at), radix)); at++)
        *ret = *ret * radix + (uint64_t)(digit - digits);
    return at > first ? at : NULL;
}

static void field_put_bytes(const struct field *field, const char *value, char *word)
{
    size_t length = field->size;

    assert(2 * length < SETTING_TEXT_SIZE);
    while (length > 0 && value[length - 1] == 0)
        length--;
    for (size_t i = 0; i < length; i++) {
        *word++ = digits[(unsigned char)value[i] >> 4];
        *word++ = digits[value[i] & 15];
    }
    *word = '\0';
}

static bool field_set_bytes(const struct field *field, char *value, const char *text)
{
    size_t length = strlen(text);

    for (size_t i = 0; i < length; i++) {
        const char *digit = memchr(digits, text[i], sizeof digits);
        if (!digit || i / 2 >= field->size)
            return false;
        value[i / 2] = (char)(i % 2 ? value[i / 2] | (digit - digits) : (digit - digits) << 4);
    }
    return length % 2 == 0;
}

void fields_write(const struct field *fields, size_t count, const void *from, void (*put)(void *ctx, const char *word),
                  void *ctx)
{
    char word[NAME_SIZE + SETTING_TEXT_SIZE];

    for (const struct field *field = fields; field < fields + count; field++) {
        const char *value = (const char *)from + field->offset;
        char *text = word + text_print(word, NAME_SIZE, "%s=", field->name);
        if (field->kind == FIELD_TEXT)
            (void)text_copy(text, SETTING_TEXT_SIZE, value);
        else if (field->kind == FIELD_BYTES)
            field_put_bytes(field, value, text);
        else if (field_number(field, value) != 0)
            (void)text_print(text, SETTING_TEXT_SIZE, "%" PRIu64, field_number(field, value));
        if (text[0])
            put(ctx, word);
    }
}

int fields_read(const struct field *fields, size_t count, void *to, const char *word, struct err *err)
{
    size_t length = strcspn(word, "=");

    for (const struct field *field = fields; field < fields + count && word[length]; field++) {
        char *value = (char *)to + field->offset;
        uint64_t number;
        if (strlen(field->name) != length || strncmp(field->name, word, length) != 0)
            continue;
        const char *text = word + length + 1;
        if ((field->kind == FIELD_TEXT && text_copy(value, field->size, text)) ||
            (field->kind == FIELD_BYTES && field_set_bytes(field, value, text)))
            return 0;
        const char *rest = field->kind == FIELD_NUMBER ? fields_read_number(text, &number) : NULL;
        if (!rest || *rest)
            break;
        field_set_number(field, value, number);
        return 0;
    }
    return err_set(err, ERR_USAGE, "'%s' has an unknown name or a wrong value", word);
}
