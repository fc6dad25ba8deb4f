/* SPDX-License-Identifier: MIT
 *
 * chunk.h: the message kinds of chunk servers. `body` is a packet of core/chunk/packet.h. An answer
 * has the `serial` of its request, and `err`.
 */
#ifndef PACTFS_WIRE_CHUNK_H
#define PACTFS_WIRE_CHUNK_H

#define MESSAGE_CHUNK_REQUEST 114u
#define MESSAGE_CHUNK_ANSWER  115u
/* Likewise between a client and the primary, about the chunks that it writes and reads. */
#define MESSAGE_CHUNK_LOAN 116u
#define MESSAGE_CHUNK_LENT 117u

#endif
