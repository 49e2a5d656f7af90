/* main.c - rmctl. */
#include "base/no_core.h"
#include "cli/command.h"

int main(int argc, char **argv)
{
    no_core_begin();
    return cli_main(argc, argv);
}
