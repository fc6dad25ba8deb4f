/* SPDX-License-Identifier: MIT
 *
 * message_buffer.h: the memory of one large message, which the transport, the log and the window of
 * recent records share. New pages cost more than a copy, so the process reuses these buffers. All
 * functions are for any thread.
 *
 * Invariants
 *   MF1  A message ends at a page boundary. Its payload comes last, so a payload of whole pages is
 *        aligned, and its checksums can be computed without decoding the head.
 *   MF2  The unused buffers have at most MESSAGE_BUFFERS_SPARE bytes.
 */
#ifndef PACTFS_IO_TLS_MESSAGE_BUFFER_H
#define PACTFS_IO_TLS_MESSAGE_BUFFER_H

#include "core/base/bytes.h"

#define MESSAGE_BUFFER_LEAST  (64u << 10) /* bytes; shorter messages are copied */
#define MESSAGE_BUFFERS_SPARE (32u << 20)

/* Points *data at `len` uninitialised bytes. The result has one reference. */
struct shared *message_buffer_new(size_t len, uint8_t **data);
/* The bytes before `end` are final: adds the checksums of their pages (core/base/shared_sums.h).
 * The buffer is not shared yet. */
void message_buffer_sum(struct shared *shared, const uint8_t *end);
/* Returns the buffers to the kernel that have been unused for so long. */
void message_buffers_trim(uint64_t unused_ms);

#endif
