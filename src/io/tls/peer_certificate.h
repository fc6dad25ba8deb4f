/* SPDX-License-Identifier: MIT
 *
 * peer_certificate.h: the certificate that a moved node's etcd member shows to its peers, which
 * check it against the address that they know.
 */
#ifndef PACTFS_IO_TLS_PEER_CERTIFICATE_H
#define PACTFS_IO_TLS_PEER_CERTIFICATE_H

#include "core/base/err.h"

#define PEER_CERTIFICATE "peer.crt"

/* Makes DIR/peer.crt a copy of DIR/node.crt that is also valid for `hosts`, which end with NULL.
 * It has the same serial, so one revocation covers both. Needs DIR/ca.key. With a sentence. */
enum err peer_certificate_write(const char *dir, const char *const *hosts,
                                struct store_error *error);

#endif
