/* ip.c - see ip.h. */
#include "base/ip.h"

#include <arpa/inet.h>
#include <stdlib.h>

#define SEPARATORS ", \t"
#define WORD_SIZE 128

bool ip_is_in(const struct ip *ip, const uint8_t *other, unsigned prefix)
{
    for (unsigned bit = 0; bit < prefix && bit < 8 * ip_length(ip); bit++)
        if ((ip->bytes[bit / 8] ^ other[bit / 8]) & (0x80U >> bit % 8))
            return false;
    return true;
}

/* Not 0.0.0.0 or ::, no loopback address, and none for many hosts. */
static bool ip_is_of_a_host(const struct ip *ip)
{
    static const uint8_t zeros[16];

    if (ip->is_v6)
        return ip->bytes[0] != 0xff && !ip_is_in(ip, zeros, 96);
    return ip->bytes[0] != 0 && ip->bytes[0] != 127 && ip->bytes[0] < 224;
}

/* Cuts the part behind `mark` out of the word. NULL: there is none. */
static const char *ip_cut(char *at)
{
    if (!at)
        return NULL;
    *at = '\0';
    return at + 1;
}

static int ip_read(char *word, struct ip *ret, struct err *err)
{
    char *slash = strchr(word, '/');
    const char *interface = ip_cut(strchr(word, '%'));
    const char *prefix = ip_cut(slash);
    char *end = NULL;

    *ret = (struct ip){ .is_v6 = strchr(word, ':') != NULL };
    int family = ret->is_v6 ? AF_INET6 : AF_INET;
    if (inet_pton(family, word, ret->bytes) != 1 || !inet_ntop(family, ret->bytes, ret->text, sizeof ret->text))
        return err_set(err, ERR_CONFIG, "'%s' is not an IP address: write it without a port, as 10.0.0.100", word);
    if (!ip_is_of_a_host(ret))
        return err_set(err, ERR_CONFIG, "'%s' is not an address by which other hosts reach one host", word);
    unsigned long bits = prefix ? strtoul(prefix, &end, 10) : 8 * ip_length(ret);
    if ((end && *end) || bits == 0 || bits > 8 * ip_length(ret))
        return err_set(err, ERR_CONFIG, "the prefix of '%s' must be a number from 1 to %zu", word, 8 * ip_length(ret));
    ret->prefix = (uint8_t)bits;
    if (interface && (!interface[0] || !text_copy(ret->interface, sizeof ret->interface, interface)))
        return err_set(err, ERR_CONFIG, "'%s' is not the name of a network interface", interface);
    return 0;
}

int ip_list_read(const char *text, struct ip_list *ret, struct err *err)
{
    char word[WORD_SIZE];

    *ret = (struct ip_list){ 0 };
    for (text += strspn(text, SEPARATORS); *text; text += strspn(text, SEPARATORS)) {
        size_t length = strcspn(text, SEPARATORS);
        if (ret->count == IP_LIST_MAX)
            return err_set(err, ERR_CONFIG, "there are more than %d addresses", IP_LIST_MAX);
        if (length >= sizeof word)
            return err_set(err, ERR_CONFIG, "'%.20s...' is not an IP address", text);
        memcpy(word, text, length);
        word[length] = '\0';
        text += length;
        struct ip *ip = &ret->at[ret->count];
        int failed = ip_read(word, ip, err);
        if (failed)
            return failed;
        for (size_t i = 0; i < ret->count; i++)
            if (strcmp(ret->at[i].text, ip->text) == 0)
                return err_set(err, ERR_CONFIG, "'%s' is named twice", ip->text);
        ret->count++;
    }
    return 0;
}
