/* SPDX-License-Identifier: MIT
 *
 * record.h: a signed statement by a cell's authority of where something is. The subject is the
 * cell itself, or, as a forwarding pointer, a volume that is now in another cell.
 *
 *     "PFRING", version (1 byte), authority's public key (32), subject (16), cell (16),
 *     fingerprint of that cell's authority (32), number (8), expiry (8), name (1 + n),
 *     count of addresses (1), each address (1 + n), signature of all this (64)
 *
 * The authority's key signs certificates, too. They begin with another byte.
 *
 * Invariants
 *   RR1  A record's key is the hash of its authority's public key and its subject. So only that
 *        authority can make a record for the key, and anybody can verify it.
 *   RR2  A struct ring_record is empty, or its signature has been verified.
 *   RR3  Of two records with one key, the higher number wins.
 */
#ifndef PACTFS_CORE_RING_RECORD_H
#define PACTFS_CORE_RING_RECORD_H

#include "core/env/sign.h"
#include "core/registry/records.h"

#define RING_RECORD_MAX 512u /* bytes */
#define RING_ADDRESSES  4u
#define RING_LIFETIME_S (INT64_C(90) * 86400)

struct ring_location {
    uint8_t subject[16], cell[16], fingerprint[32];
    uint64_t number;
    int64_t expires;            /* seconds since 1970 */
    char name[RECORD_NAME_MAX]; /* of the cell */
    uint32_t address_count;     /* at least 1 */
    char addresses[RING_ADDRESSES][RECORD_ADDR_MAX];
};

/* A cell's record also identifies it as a member of the ring. */
struct ring_record {
    uint64_t key, member; /* member: the position of the authority's cell on the ring */
    uint64_t number;
    int64_t expires;
    bool of_cell; /* the subject is the cell */
    uint16_t len; /* 0: empty */
    uint8_t bytes[RING_RECORD_MAX];
};

uint64_t ring_key(struct signer *signer, const uint8_t authority[SIGN_KEY],
                  const uint8_t subject[16]);
uint64_t ring_member(struct signer *signer, const uint8_t authority[SIGN_KEY]);

/* Signs with the authority's key. Addresses are taken while they fit; the first always does. */
void ring_record_sign(struct signer *authority, const struct ring_location *location,
                      struct ring_record *out);
/* DECODE, CERTIFICATE (the signature is wrong): *out is empty. */
enum err ring_record_read(struct signer *signer, struct bytes bytes, struct ring_record *out);
void ring_record_location(const struct ring_record *record, struct ring_location *out);
const uint8_t *ring_record_authority(const struct ring_record *record); /* its public key */

/* With its length in front. An empty record takes two bytes; reading a bad one sets cursor->bad. */
void ring_record_put(struct cursor *cursor, const struct ring_record *record);
void ring_record_get(struct signer *signer, struct cursor *cursor, struct ring_record *out);

/* Is x strictly between a and b, clockwise? If a is b, every other position is. */
static inline bool ring_between(uint64_t a, uint64_t x, uint64_t b)
{
    return x - a - 1 < b - a - 1;
}

#endif
