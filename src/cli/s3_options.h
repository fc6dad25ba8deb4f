/* SPDX-License-Identifier: MIT
 *
 * s3_options.h: the options that describe an S3 store, in `pactfs s3` and `pactfs backup`.
 */
#ifndef PACTFS_CLI_S3_OPTIONS_H
#define PACTFS_CLI_S3_OPTIONS_H

#include "admin/admin.h"

/* command_s3.c: adds --endpoint, --bucket, --prefix, --region and --keys, where given, as the
 * members that s3_store_take reads. An exit code, after saying what is wrong. */
int s3_options_add(const struct arguments *arguments, json_t *object);

#endif
