/* manager_begin.c - see manager_begin.h. */
#include "daemon/common/manager_begin.h"

void manager_begin(struct manager *manager, const struct manager_config *config, const struct ports *ports)
{
    char problems[SOURCE_COUNT][TEXT_SIZE];

    for (enum problem_source source = 0; source < SOURCE_COUNT; source++)
        (void)text_copy(problems[source], TEXT_SIZE, manager_problem_text(manager, source));
    manager_init(manager, config, ports);
    for (enum problem_source source = 0; source < SOURCE_COUNT; source++)
        manager_problem(manager, source, problems[source]);
}
