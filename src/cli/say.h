/* say.h - messages for people on stderr, in repmgr's form: "LEVEL: text". Commands print results on stdout. */
#ifndef RAFTMGR_CLI_SAY_H
#define RAFTMGR_CLI_SAY_H

#include "base/advice.h"

/* DETAIL and HINT belong to the message before them. They are hidden if that message is hidden. */
enum say_level { SAY_DEBUG, SAY_INFO, SAY_NOTICE, SAY_WARNING, SAY_ERROR, SAY_DETAIL, SAY_HINT };

/* least: the lowest level to show. terse: hides DETAIL and HINT. */
void say_configure(enum say_level least, bool terse);

/* Sets and tells whether checks are printed that pass. Those that fail always are. */
void say_show_checks(bool shown);
bool say_shows_checks(void);

/* While a command only tries what another run will do, errors are warnings, and less than a warning is a passed check.
 */
void say_rehearse(bool on);

/* Meanwhile, less than a warning is printed only where passed checks are. */
void say_be_brief(bool on);
bool say_is_brief(void);

void say(enum say_level level, const char *format, ...) PRINTF_LIKE(2, 3);

/* The same, with the next step on a line of its own. The format ends with the word "run". */
void say_advice(enum say_level level, struct advice advice, const char *format, ...) PRINTF_LIKE(3, 4);

/* Prints a finished text. If it ends with this advice, which may be NULL, the command gets a line of its own. */
void say_text(enum say_level level, const char *text, const struct advice *advice);

/* Returns the lines that say_text() prints, for the caller to free. NULL: out of memory. */
char *say_format(enum say_level level, const char *text, const struct advice *advice);

/* From now on, ADVICE_HERE is printed as this node. */
void say_name_node(const char *node_name);

/* Finds a level by its name, such as "NOTICE", in upper or lower case. False: there is none. */
bool say_level_of(const char *name, enum say_level *ret_level);

#endif
