/* SPDX-License-Identifier: MIT
 *
 * notifying.h: a mount's two parts in the change feed. Every mount reports the files that its
 * programs close. With the option notify it also raises inotify events (io/fuse/replay/replay.h).
 */
#ifndef PACTFS_NODE_MOUNT_NOTIFYING_H
#define PACTFS_NODE_MOUNT_NOTIFYING_H

#include "io/fuse/mount.h"

struct mounting;

bool notifying_is_asked(const struct mounting *mounting);
/* Completes the options before mount_open. NOTSUP, with a sentence in connection.error: this mount
 * cannot raise the events that it was asked for. */
enum err notifying_prepare(struct mounting *mounting, struct mount_options *options);
/* Once the mount is at its place. */
void notifying_begin(struct mounting *mounting);
/* OK: the mount may be announced. AGAIN: a change made now might raise no event yet. Otherwise it
 * never will, and connection.error says why. */
enum err notifying_state(struct mounting *mounting);

#endif
