/* SPDX-License-Identifier: MIT
 *
 * rooms.h: the tests that are in files of their own.
 */
#ifndef PACTFS_TESTS_APART_ROOMS_H
#define PACTFS_TESTS_APART_ROOMS_H

void anything_goes(void **state);           /* random.c */
void named_files_stay_usable(void **state); /* random.c */
void lists_are_merged(void **state);        /* acl_test.c */

#endif
