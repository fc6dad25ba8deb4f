/* SPDX-License-Identifier: MIT
 *
 * ldif.h: attribute lines of the LDAP Data Interchange Format (RFC 2849).
 *
 * Invariant
 *   LF1  A value is one line of printable ASCII, and is read back unchanged. So no value can add
 *        an attribute or an entry, or name a file.
 */
#ifndef PACTFS_CORE_LABELS_LDIF_H
#define PACTFS_CORE_LABELS_LDIF_H

#include "core/base/bytes.h"
#include "core/base/text.h"

/* Adds "NAME: VALUE", or "NAME:: BASE64" where the format needs that. */
void ldif_add(struct text *ldif, const char *name, const char *value);

/* Set `rest`, and zero the other fields. */
struct ldif_reader {
    struct bytes rest;
    struct text name, value; /* of the last attribute; "dn" begins an entry */
};
/* Reads the next attribute, and skips comments and malformed lines. False: the input has ended,
 * and the reader's memory is freed. */
bool ldif_next(struct ldif_reader *reader);

/* strcmp without regard to the case of ASCII letters, as LDAP compares names. */
int ldif_compare(const char *a, const char *b);

#endif
