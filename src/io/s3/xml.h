/* SPDX-License-Identifier: MIT
 *
 * xml.h: the documents with which S3 answers, read by Expat.
 */
#ifndef PACTFS_IO_S3_XML_H
#define PACTFS_IO_S3_XML_H

#include "core/base/bytes.h"
#include "core/base/text.h"

#define S3_CODE_MAX    64u
#define S3_MESSAGE_MAX 160u

/* Zero it to begin. */
struct s3_page {
    struct text keys; /* each with a NUL */
    struct text next; /* the continuation token; empty: this is the last page */
};

/* A page of ListObjectsV2. Takes the keys that begin with `folder`, without that. False: the
 * document is not whole, is no listing, or does not say whether and where it goes on. */
bool s3_page_parse(struct bytes xml, const char *folder, struct s3_page *page);
void s3_page_free(struct s3_page *page);

/* A member is "" if the document lacks it, or is not whole. */
struct s3_error {
    char code[S3_CODE_MAX], region[S3_CODE_MAX]; /* words */
    char message[S3_MESSAGE_MAX];                /* its start, in printable ASCII */
};
/* Servers quote keys, so the message has "[key]" for each of `secrets`, which ends with NULL. */
void s3_error_parse(struct bytes xml, const char *const *secrets, struct s3_error *out);

#endif
