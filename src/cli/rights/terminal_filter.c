/* terminal_filter.c - see terminal_filter.h. */
#include "cli/rights/terminal_filter.h"

#define ESCAPE 0x1b
#define C1_LEAD 0xc2 /* in UTF-8, the control characters from 0x80 to C1_LAST begin with this byte */
#define C1_LAST 0x9f

enum verdict { VERDICT_INCOMPLETE, VERDICT_PASSES, VERDICT_REFUSED };

static bool filter_is_among(uint8_t byte, const char *bytes)
{
    return byte != 0 && strchr(bytes, byte) != NULL;
}

static enum verdict filter_pass_if(bool harmless)
{
    return harmless ? VERDICT_PASSES : VERDICT_REFUSED;
}

/* Judges the held bytes, followed by this one. */
static enum verdict filter_judge(const struct terminal_filter *filter, uint8_t byte)
{
    const uint8_t *held = filter->held;

    if (held[0] == C1_LEAD)
        return filter_pass_if(byte > C1_LAST && byte < 0xc0);
    if (filter->count == 1)
        return filter_is_among(byte, "[(") ? VERDICT_INCOMPLETE : filter_pass_if(filter_is_among(byte, "=>M78"));
    if (held[1] == '(')
        return filter_pass_if(byte == 'B');
    if (filter_is_among(byte, filter->count == 2 ? "0123456789;?" : "0123456789;"))
        return filter->count < sizeof filter->held ? VERDICT_INCOMPLETE : VERDICT_REFUSED;
    if (byte == 't') /* of these, only the saving and restoring of the title gets no answer */
        return filter_pass_if(filter->count > 4 &&
                              (memcmp(held + 2, "22;", 3) == 0 || memcmp(held + 2, "23;", 3) == 0));
    return filter_pass_if(filter_is_among(byte, filter->count > 2 && held[2] == '?' ? "hl" : "@ABCDGHJKLMPhlmr"));
}

static void filter_put_plain(struct terminal_filter *filter, uint8_t byte, struct buf *out)
{
    bool continues = filter->missing > 0 && byte >= 0x80 && byte < 0xc0;
    bool is_control = byte < ' ' ? !filter_is_among(byte, "\n\r\t\b\a\x0f") : byte >= 0x80 && byte <= C1_LAST;

    filter->missing = continues ? filter->missing - 1 : byte >= 0xf0 ? 3 : byte >= 0xe0 ? 2 : byte > C1_LEAD;
    if (byte == ESCAPE || byte == C1_LEAD)
        filter->held[filter->count++] = byte;
    else
        buf_put_u8(out, is_control && !continues ? '?' : byte);
}

static void filter_put_byte(struct terminal_filter *filter, uint8_t byte, struct buf *out)
{
    if (filter->count > 0) {
        enum verdict verdict = filter_judge(filter, byte);
        if (verdict == VERDICT_INCOMPLETE) {
            filter->held[filter->count++] = byte;
            return;
        }
        if (verdict == VERDICT_REFUSED)
            filter->held[0] = '?'; /* the rest is then ordinary text */
        buf_put(out, filter->held, filter->count);
        filter->count = 0;
        if (verdict == VERDICT_PASSES) {
            buf_put_u8(out, byte);
            return;
        }
    }
    filter_put_plain(filter, byte, out);
}

void terminal_filter_put(struct terminal_filter *filter, const uint8_t *bytes, size_t length, struct buf *out)
{
    for (size_t i = 0; i < length; i++)
        filter_put_byte(filter, bytes[i], out);
}
