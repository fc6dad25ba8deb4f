/* SPDX-License-Identifier: MIT
 *
 * packet.h: the requests of a chunk server, and its answers. Any of them may be lost, repeated or
 * late, so every request is idempotent.
 *
 * Pages travel and are stored as *frames*: the bytes, then a checksum that is seeded with the
 * volume, the chunk and the page's number there. The writer computes it. Servers and readers verify
 * it, so a page that is damaged, misplaced or never written is not taken for data.
 */
#ifndef PACTFS_CHUNK_PACKET_H
#define PACTFS_CHUNK_PACKET_H

#include "core/fs/extent.h"
#include "core/wire/message.h"

#define CHUNK_FRAME     (PAGE_BYTES + 4u)
#define CHUNK_IO_PAGES  257u   /* of one request: 1 MiB at any offset */
#define CHUNK_SHARDS    256u   /* directories of a volume's copies on one disk */
#define CHUNK_NAMES_MAX 32768u /* copies in one request or answer */
#define CHUNK_DISKS_MAX 64u    /* of a node, beside its home */

/* A set of the pages of one request. */
struct chunk_page_set {
    uint8_t bits[(CHUNK_IO_PAGES + 7) / 8];
};

static inline bool chunk_page_set_has(const struct chunk_page_set *set, uint32_t page)
{
    return set->bits[page / 8] >> page % 8 & 1;
}

enum chunk_op {
    CHUNK_SPACE = 1, /* -> disks; and the disk's size and state, which every answer has */
    CHUNK_APPEND,    /* chunk, copy, ino, page, pages, payload, chain; answered when durable */
    CHUNK_READ,      /* chunk, copy, page, pages -> payload. NOENT, CORRUPT, IO */
    CHUNK_DELETE,    /* names; OK also for those that are not there */
    CHUNK_LIST,      /* shard -> names of some shards from there on; shard: the next, 0: none */
    CHUNK_PULL,      /* as APPEND, but the server reads the frames from `source` */
    CHUNK_VERIFY,    /* as READ, without the payload */
    CHUNK_CHECK,     /* names -> those that are missing */
    /* of clients, to the primary: direct.h */
    CHUNK_LEND,   /* ino; source: a node that has failed -> chunk, capacity, chain */
    CHUNK_RETURN, /* chunk: the client writes no more to it. No answer */
    CHUNK_REPORT, /* chunk, source: that copy has given the message's error. No answer */
    /* servers of release 0.3 answer NOTSUP */
    CHUNK_QUARANTINE, /* as DELETE, but a READ, VERIFY or CHECK brings the copy back */
    CHUNK_FIND, /* chunk, copy, names to skip -> name and form of its next copy by id. NOENT */
    CHUNK_READ_OBJECT, /* as READ, from `store`: to a node of the origin (origin.h) */
};

enum chunk_disk_state {
    CHUNK_DISK_IN_USE,
    CHUNK_DISK_DRAINING, /* its copies shall move elsewhere */
    CHUNK_DISK_UNKNOWN,  /* the node has no such disk */
};

struct chunk_name {
    uint64_t chunk, copy;
};

struct chunk_disk_condition {
    bool read_only; /* it refuses writes */
    bool ahead;     /* its generation is later than the home's, so the metadata may be outdated */
    bool unchecked; /* that is not known yet, so deletions get AGAIN. Not sent */
};

/* The part of a chunk that a copy holds. */
struct chunk_form {
    uint32_t pages;    /* of the chunk */
    uint32_t data;     /* data fragments of the code; 0: the copy is a replica */
    uint32_t fragment; /* its index */
};

static inline bool chunk_form_is_sound(struct chunk_form form)
{
    return form.pages <= CHUNK_PAGES_MAX && form.data < CHUNK_COPIES_MAX &&
           form.fragment < CHUNK_COPIES_MAX && form.fragment < form.data + COLD_PARITY_MAX;
}

struct chunk_packet {
    uint32_t op; /* enum chunk_op, or one of a later version */
    uint32_t disk;
    struct chunk_name name;
    uint64_t ino;
    uint32_t page, pages;           /* in the copy; its first page is chunk_copy_base */
    struct chunk_page_set unwanted; /* of a read. Servers of release 0.5 send them all the same */
    uint32_t shard;
    const struct chunk_name *names;
    uint32_t name_count;
    uint64_t total, available; /* bytes that the disk has for chunks; total 0: not known */
    struct chunk_copy source;
    uint32_t wait_ms;      /* for the source, or the next copy of the chain */
    bool source_failed;    /* the answer's error is the source's; of an append, `source` names it */
    uint32_t disk_state;   /* enum chunk_disk_state */
    uint64_t incarnation;  /* another number after each start of the server */
    const uint32_t *disks; /* the node's, beside its home */
    uint32_t disk_count;
    const struct chunk_copy *chain; /* at most CHUNK_COPIES_MAX */
    uint32_t chain_count;
    uint32_t capacity; /* pages */
    struct chunk_disk_condition condition;
    struct chunk_form form; /* of an append: zero unless it writes a fragment */
    const char *store;      /* NULL, or a sound name */
    struct bytes payload;   /* `pages` frames, or nothing */
    struct shared *owner;   /* of the payload, or NULL; never sent */
};

struct bytes chunk_packet_encode(const struct chunk_packet *packet, struct arena *arena);
/* DECODE: no packet, or one that breaks a limit. Its lists lie in the arena. */
enum err chunk_packet_decode(struct bytes body, struct bytes payload, struct arena *arena,
                             struct chunk_packet *out);
/* `message` has kind, volume, serial and err. Resets the arena. As net_ops.send. */
enum err chunk_packet_send(struct net *net, uint32_t to, struct message *message,
                           const struct chunk_packet *packet, struct arena *arena);

/* Where frames belong: the first is page `page` of that chunk. */
struct chunk_place {
    const uint8_t *volume; /* 16 bytes */
    uint64_t chunk;
    uint32_t page;
};
/* Turns `pages` pages at the start of `buffer` into frames, for which it has the room. */
void chunk_frames_make(const struct chunk_place *place, uint8_t *buffer, uint32_t pages);
bool chunk_frames_verify(const struct chunk_place *place, struct bytes frames);

/* The pages that have these bytes of a chunk; length > 0. */
static inline uint32_t chunk_pages_over(uint32_t offset, uint32_t length)
{
    return (offset + length - 1) / PAGE_BYTES - offset / PAGE_BYTES + 1;
}
/* Copies these bytes out of the frames of those pages. CORRUPT: the frames are not those. */
enum err chunk_frames_take(const struct chunk_place *place, struct bytes frames, uint32_t offset,
                           uint32_t length, uint8_t *into);

/* Each link of a chain waits less than the one before, so the answer names the silent copy. */
static inline uint32_t chunk_next_wait_ms(uint64_t wait_ms)
{
    return (uint32_t)(wait_ms - wait_ms / 4) + !wait_ms;
}

#endif
