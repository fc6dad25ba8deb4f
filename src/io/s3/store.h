/* SPDX-License-Identifier: MIT
 *
 * store.h: the definition of an S3 store. Nothing in it has a default that leads anywhere: the
 * endpoint and the keys come from the administrator, never from the environment or the machine.
 */
#ifndef PACTFS_IO_S3_STORE_H
#define PACTFS_IO_S3_STORE_H

#include <jansson.h>

#include "core/base/bytes.h"
#include "core/base/err.h"

#define S3_TEXT_MAX   256u /* bytes of each part, with its NUL */
#define S3_FOLDER_MAX (S3_TEXT_MAX + 80u)

struct s3_store {
    char endpoint[S3_TEXT_MAX]; /* http[s]://HOST[:PORT] */
    char bucket[S3_TEXT_MAX];
    char prefix[S3_TEXT_MAX]; /* "", or without a slash at either end */
    char region[S3_TEXT_MAX];
    char key_id[S3_TEXT_MAX], secret[S3_TEXT_MAX];
    char folder[S3_FOLDER_MAX]; /* in front of every key; ends with '/'. Its user sets it */
};

/* Takes the members endpoint, bucket, prefix, region, key_id and secret that the object has, in
 * place of those of *store, and checks the result. USAGE, with a sentence that shows no key. */
enum err s3_store_take(const json_t *object, struct s3_store *store, struct store_error *error);
json_t *s3_store_json(const struct s3_store *store, bool with_keys);
/* Sets `folder` to that of a cell's store with this name. */
void s3_store_set_folder(struct s3_store *store, const uint8_t cell[16], const char *name);

/* Reads key_id and secret from a credentials file of the AWS tools with one profile, or from the
 * same two names as shell variables. USAGE, likewise. */
enum err s3_keys_parse(struct bytes text, struct s3_store *store, struct store_error *error);

#endif
