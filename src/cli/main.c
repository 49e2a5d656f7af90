/* main.c - rmctl. */
#include "base/no_core.h"
#include "cli/command.h"
#include "cli/root/operations.h"

int main(int argc, char **argv)
{
    no_core_begin();
    rights_enable(&root_operations);
    return cli_main(argc, argv);
}
