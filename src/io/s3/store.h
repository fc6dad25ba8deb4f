/* SPDX-License-Identifier: MIT
 *
 * store.h: the definition of an S3 store. Nothing in it has a default that leads anywhere: the
 * endpoint and the keys come from the administrator, never from the environment or the machine.
 */
#ifndef PACTFS_IO_S3_STORE_H
#define PACTFS_IO_S3_STORE_H

#include <jansson.h>

#include "io/s3/cipher.h"

#define S3_TEXT_MAX      256u /* bytes of each part, with its NUL */
#define S3_FOLDER_MAX    (S3_TEXT_MAX + 80u)
#define S3_REGION_MAX    64u
#define S3_TOKEN_MAX     8192u
#define S3_KEYS_FILE_MAX 16384u /* bytes */

struct s3_store {
    char endpoint[S3_TEXT_MAX]; /* http[s]://HOST[:PORT] */
    char bucket[S3_TEXT_MAX];
    char prefix[S3_TEXT_MAX]; /* "", or without a slash at either end */
    char region[S3_TEXT_MAX];
    char key_id[S3_TEXT_MAX], secret[S3_TEXT_MAX];
    char keys_file[S3_TEXT_MAX]; /* instead of those two: an absolute path on every node; or "" */
    bool encrypted;
    uint8_t encryption_key[S3_KEY_BYTES];
    char folder[S3_FOLDER_MAX]; /* in front of every key; ends with '/'. Its user sets it */
};

bool s3_endpoint_sound(const char *url);
bool s3_region_sound(const char *region);

/* Takes the members endpoint, bucket, prefix, region, key_id, secret and keys_file that the object
 * has, in place of those of *store, and checks the result. USAGE, with a sentence that shows no
 * key. */
enum err s3_store_take(const json_t *object, struct s3_store *store, struct store_error *error);
/* Those members; never the encryption key. */
json_t *s3_store_json(const struct s3_store *store, bool with_keys);
/* Sets `folder` to that of a cell's store with this name. Encrypted objects have their own. */
void s3_store_set_folder(struct s3_store *store, const uint8_t cell[16], const char *name);

/* The value in the registry, with all keys; the caller frees it. */
char *s3_store_encode(const struct s3_store *store);
bool s3_store_decode(struct bytes value, struct s3_store *out);

struct s3_keys {
    char key_id[S3_TEXT_MAX], secret[S3_TEXT_MAX];
    char token[S3_TOKEN_MAX]; /* of a session; or "" */
};
/* Reads a credentials file of the AWS tools with one profile, or the same names as shell variables.
 * USAGE, with a sentence that shows no key. */
enum err s3_keys_parse(struct bytes text, struct s3_keys *keys, struct store_error *error);
/* The same from a regular file. It blocks. */
enum err s3_keys_read(const char *path, struct s3_keys *keys, struct store_error *error);

#endif
