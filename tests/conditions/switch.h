/*
 * switch.h - lets one build of a source file run without any one of its conditions. `run` wraps each in CONDITION().
 */
#ifndef RAFTMGR_TEST_CONDITIONS_SWITCH_H
#define RAFTMGR_TEST_CONDITIONS_SWITCH_H

#include <stdbool.h>

/* 0: none is removed. */
extern int condition_removed;

/* Returns the value. If it differs from `without`, notes that the condition makes a difference in the running test. */
bool condition_note(int number, bool without, bool value);

/* without: the value that has the same effect as deleting the condition. */
#define CONDITION(number, without, ...)                                                                                \
    (condition_removed == (number) ? (without) : condition_note(number, without, (__VA_ARGS__) ? true : false))

#endif
