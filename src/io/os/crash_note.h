/* SPDX-License-Identifier: MIT
 *
 * crash_note.h: a trace of each crash, also of a process whose exit status nobody sees.
 */
#ifndef PACTFS_IO_OS_CRASH_NOTE_H
#define PACTFS_IO_OS_CRASH_NOTE_H

/* If $PACTFS_CRASH_DIR names a directory, a fatal signal or a broken invariant from now on writes
 * the file crash.PID there: the command line, the end of the log and a backtrace. The process then
 * dies as it would have. A signal that has a handler already, such as a sanitizer's, keeps it. */
void crash_note_install(void);

#endif
