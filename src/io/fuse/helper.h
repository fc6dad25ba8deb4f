/* SPDX-License-Identifier: MIT
 *
 * helper.h: forks the processes that make calls into the mount for it.
 */
#ifndef PACTFS_IO_FUSE_HELPER_H
#define PACTFS_IO_FUSE_HELPER_H

/* Runs serve(ctx) in a process that is not the caller's child, and that ends when `serve` returns.
 * Its command line is `title` and the caller's process ID. It blocks all signals, and still has all
 * descriptors. Returns 0 or an errno. */
int helper_fork(const char *title, void (*serve)(void *ctx), void *ctx);

#endif
