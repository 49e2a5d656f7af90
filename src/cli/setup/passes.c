/* passes.c - see passes.h. */
#include "cli/setup/passes.h"

#include "cli/rights/rights.h"
#include "net/sign.h"

#define ASK_MS 1000

int passes_begin(struct cli *cli, struct err *err)
{
    int failed = cli_load_settings(cli, err);

    if (!failed && !cli->settings.secret_file[0])
        failed = err_set(err, ERR_CONFIG, "this cluster has no secret: give the new node a certificate instead");
    if (!failed)
        failed = rights_check_owner(cli->settings.state_directory, err);
    return failed;
}

void passes_make_secret(const char *prefix, char ret_secret[SECRET_TEXT_MAX])
{
    struct key_seed random;

    sign_make_seed(&random);
    (void)text_copy(ret_secret, SECRET_TEXT_MAX - KEY_TEXT_SIZE, prefix);
    (void)key_hex(random.bytes, KEY_BYTES, ret_secret + strlen(ret_secret));
    explicit_bzero(&random, sizeof random);
}

json_t *passes_arguments(const char *secret)
{
    const struct pass pass = sign_derive_pass(secret, NULL);
    char key[KEY_TEXT_SIZE];
    char answer[KEY_TEXT_SIZE];

    return json_pack("{s:s, s:s}", "key", key_hex(pass.key.bytes, KEY_BYTES, key), "answer",
                     key_hex(pass.answer.bytes, KEY_BYTES, answer));
}

bool passes_is_outdated(const struct cli *cli, const char *secret)
{
    const struct pass pass = sign_derive_pass(secret, NULL);
    struct err err = { 0 };
    char hint[HINT_SIZE] = "";
    json_auto_t *result = NULL;

    (void)control_ask(cli->settings.control_socket, "member_keys", json_pack("{s:i}", "timeout_ms", ASK_MS), 2 * ASK_MS,
                      &result, hint, &err);
    bool outdated = result_has(result, "secret") && strcmp(result_text(result, "secret"), key_id(&pass.key).text) != 0;
    return outdated;
}
