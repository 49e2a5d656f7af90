/* say.h - messages for people on stderr, in repmgr's form: "LEVEL: text". Commands print results on stdout. */
#ifndef RAFTMGR_CLI_SAY_H
#define RAFTMGR_CLI_SAY_H

#include "base/base.h"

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

void say(enum say_level level, const char *format, ...) PRINTF_LIKE(2, 3);

/* Finds a level by its name, such as "NOTICE", in upper or lower case. False: there is none. */
bool say_level_of(const char *name, enum say_level *ret_level);

#endif
