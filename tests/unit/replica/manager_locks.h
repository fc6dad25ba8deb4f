/* SPDX-License-Identifier: MIT
 *
 * manager_locks.h: schedules by hand for the laws of core/replica/clients/locks.c; run by
 * manager_test.c.
 */
#ifndef PACTFS_TESTS_UNIT_REPLICA_MANAGER_LOCKS_H
#define PACTFS_TESTS_UNIT_REPLICA_MANAGER_LOCKS_H

void locks_outlive_a_reign(void **state);
void locks_wait_for_the_end_of_their_holder(void **state);
void locks_of_one_that_is_silent(void **state);
void locks_last_as_long_as_a_long_lease(void **state);
void locks_asked_for_long_ago(void **state);
void locks_that_are_waited_for(void **state);
void locks_on_a_store_that_has_stopped(void **state);

#endif
