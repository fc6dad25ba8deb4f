/* SPDX-License-Identifier: MIT
 *
 * answer.h: the headers of a server's answer, and the meaning of a refusal.
 */
#ifndef PACTFS_IO_S3_ANSWER_H
#define PACTFS_IO_S3_ANSWER_H

#include "io/s3/store.h"
#include "io/s3/xml.h"

#define S3_VERSION_MAX 1025u /* bytes of a version ID, with its NUL */

/* Zero it to begin. A text is "" if the answer lacks it, or has a malformed one. */
struct s3_answer {
    long status;
    char origin[S3_TEXT_MAX];   /* of Location: http[s]://HOST[:PORT] */
    char region[S3_REGION_MAX]; /* of the bucket */
    char version[S3_VERSION_MAX];
    bool delete_marker;     /* that version is one */
    uint64_t range_start;   /* of Content-Range; 0 without it */
    uint64_t retry_after_s; /* of Retry-After; 0 without it */
    struct s3_error error;
};

/* One line of the head, with or without its line end. */
void s3_answer_take_header(struct s3_answer *answer, struct bytes line);
/* The body of a refusal; `keys` have signed the request. */
void s3_answer_take_error(struct s3_answer *answer, struct bytes body, const struct s3_keys *keys);

bool s3_answer_is(const struct s3_answer *answer, const char *code);
/* May the same request succeed later? Or one with newer keys? */
bool s3_answer_may_pass(const struct s3_answer *answer);
bool s3_answer_blames_keys(const struct s3_answer *answer);
/* Is the bucket, or its quota, full? */
bool s3_answer_is_full(const struct s3_answer *answer);
/* Returns `err`. The sentence has the server's message and a remedy, and no key. */
enum err s3_answer_explain(const struct s3_answer *answer, enum err err, struct store_error *why);

#endif
