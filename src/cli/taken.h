/* SPDX-License-Identifier: MIT
 *
 * taken.h: what this machine has taken along of its cell's volumes, for the commands that say so.
 *
 *     {"volume": NAME, "uuid": UUID, "dir": where it is mounted,
 *      "state": "copying", "together", "silent" (out of reach, and nobody has asked for anything),
 *               "alone", "returning", "opening", "ending" or "unmounted",
 *      "whole": the copy has all of one moment, "safe": nothing is missing in it, nor in the cell,
 *      "bytes": of the copy, "tentative": changes that only the copy has, or null: not known,
 *      "paths": [{"ino", "path"}], of which alone it has the contents; missing: of all files; with
 *               "now" where somebody has looked (paths_now.h),
 *      "full": true: the disk has no room for them,
 *      "seconds": in this state, "waits": why the cell does not take them, though it is in reach,
 *      "trouble": why the copy is no good}
 */
#ifndef PACTFS_CLI_TAKEN_H
#define PACTFS_CLI_TAKEN_H

#include "admin/mounts.h"

/* Of every volume of which there is a copy, by name. The caller's. */
json_t *taken_all(const char *home);
/* Of one, by name or UUID; NULL: this machine has not taken it along. */
json_t *taken_find(const char *home, const char *volume);
/* The same, as the process of its mount says; NULL: that has no copy, or does not answer. */
json_t *taken_ask(const char *home, const struct mount_entry *entry);
/* Why no mount of this home can send a hoard's changes, and the way out; NULL: a mount can. */
const char *taken_obstacle(const char *home);
/* "safe to unplug", or a sentence on what is not as it should be; returns buf. */
const char *taken_words(const json_t *taken, char *buf, size_t size);

#endif
