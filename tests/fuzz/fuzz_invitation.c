/* fuzz_invitation.c - an invitation as people paste it, and the password in it. */
#include "fuzz.h"

#include <stdlib.h>

#include "base/key.h"
#include "cli/setup/invitation.h"

#define SECRET "9f2c41d07be5a3866c1e0d4f7a92b35e"
#define PASSFILE_START "*:*:*:repmgr:"

static struct invitation invitation;

/* The caller frees the line. */
static char *print(const struct invitation *printed)
{
    char *line = NULL;
    size_t length;
    FILE *real = stdout;

    stdout = open_memstream(&line, &length);
    assert(stdout && invitation_print(printed, NULL, NULL) == 0 && fclose(stdout) == 0);
    stdout = real;
    return line;
}

static void make_seeds(void)
{
    static const char *const secrets[] = { SECRET, KEY_INVITATION_PREFIX SECRET };

    for (size_t i = 0; i < 2 * ARRAY_LEN(secrets); i++) {
        invitation = (struct invitation){ .join = "db1:7654", .host = "db1", .user = "repmgr", .dbname = "repmgr" };
        (void)text_copy(invitation.secret, sizeof invitation.secret, secrets[i / 2]);
        (void)text_copy(invitation.passfile, sizeof invitation.passfile, i % 2 ? PASSFILE_START "a\\:\xc3\xa4\n" : "");
        char *line = print(&invitation);
        fuzz_seed(line, strlen(line));
        char *check = strstr(line, ",\"check\"");
        fuzz_seed(line, (size_t)(stpcpy(check, "\r\n}") - line)); /* as the first releases print it, and broken */
        free(line);
    }
}

/* What is accepted can be printed and read again, and its names need no quotes. */
static void run(const uint8_t *bytes, size_t length)
{
    static struct invitation again;
    char command[INVITED_COMMAND_SIZE];
    char password[NAME_SIZE];
    char *text = fuzz_text(bytes, length);
    FILE *in = length > 0 ? fmemopen(text, length, "r") : NULL;
    struct err err;

    (void)invitation_find_password(text, PASSFILE_START, password, sizeof password);
    if (in && invitation_receive(in, &invitation, &err) == 0) {
        assert(!strpbrk(invitation.user, " '\"\\\n,#") && !strpbrk(invitation.dbname, " '\"\\\n,#"));
        (void)invitation_clone_command(&invitation, command);
        (void)invitation_find_password(invitation.passfile, PASSFILE_START, password, sizeof password);
        char *line = print(&invitation);
        assert(invitation_read(line, &again, &err) == 0 && strcmp(again.secret, invitation.secret) == 0 &&
               strcmp(again.passfile, invitation.passfile) == 0);
        free(line);
    }
    if (in)
        (void)fclose(in);
    free(text);
}

const struct fuzz_target target_invitation = { make_seeds, run };
