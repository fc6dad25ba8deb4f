/* SPDX-License-Identifier: MIT
 *
 * volume_keys.h: the verbs of pactfs key.
 */
#ifndef PACTFS_CLI_VOLUME_KEYS_H
#define PACTFS_CLI_VOLUME_KEYS_H

#include "admin/admin.h"

int key_list(const struct arguments *arguments);
int key_show(const struct arguments *arguments);
int key_create(const struct arguments *arguments);
int key_revoke(const struct arguments *arguments);
int key_rotate(const struct arguments *arguments);

#endif
