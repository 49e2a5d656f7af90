/* absent.c - takes the place of server.c in a build without libmicrohttpd (make HTTP=no). */
#include "http/server.h"

int http_server_open(struct http_server **ret_server, uv_loop_t *loop, const struct http_config *config,
                     struct err *err)
{
    (void)ret_server;
    (void)loop;
    return err_set(err, ERR_CONFIG, "could not listen on '%s': this raftmgrd was built without HTTP", config->listen);
}

void http_server_turn(struct http_server *server)
{
    (void)server;
}

void http_server_keep_up(struct http_server *server)
{
    (void)server;
}

void http_server_close(struct http_server *server)
{
    (void)server;
}
