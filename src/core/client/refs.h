/* SPDX-License-Identifier: MIT
 *
 * refs.h: how often a kernel knows each inode, 64 bytes an inode.
 *
 * From inode number to a count and a mark: REFS_PARTS open-addressing tables. Inode 0 is the empty
 * place.
 */
#ifndef PACTFS_AGENT_REFS_H
#define PACTFS_AGENT_REFS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* More than one thread, or one that is not known. */
#define REF_SEVERAL UINT32_MAX

/* What a mount notes of an inode for as long as the kernel knows it: see core/client/kernel
 * and io/fuse/places.c. */
struct ref_note {
    uint32_t changed;          /* when the last change of this mount ended, in its own count */
    uint16_t changes : 15;     /* of this mount, under way */
    bool not_executable : 1;   /* as it was told: see io/fuse/programs.c */
    bool attributes : 1;       /* the kernel keeps them */
    bool finished : 1;         /* its contents never change again, as it was told */
    bool shm : 1, wal : 1;     /* it had a name with that suffix: see io/fuse/shm.c */
    bool mixed : 1, paged : 1; /* it was told several versions; it was cached: kernel/pages.c */
    bool name_leased : 1;      /* the kernel has cached a name of it under a lease, ever */
    bool name_inherited : 1;   /* an earlier process had let it: kernel/recalls.c, RE5 */
    uint8_t number;            /* of a directory: how often it got another */
    uint32_t named;   /* until when its name, or one in it, is kept: milliseconds; 0: it is not */
    uint32_t growing; /* when it was told last of a file that was not finished, likewise */
    union {
        uint64_t place;    /* of a directory: the parent that the kernel has it in; 0: not known */
        uint64_t database; /* `shm`, `wal`: a hash of the database's name; 0: it had several */
    };
    int64_t version;     /* the fs_version_tag that the kernel was told last */
    uint32_t version_ms; /* when that was made: the wall clock's low bits */
    uint32_t record;     /* its number in the mount's ledger (io/fuse/ledger.h), or 0 */
};

/* Which file the kernel means by the inode's number: see io/fuse/stale.h. */
struct ref_identity {
    uint32_t birth;  /* its handle_generation; 0: not known */
    uint16_t losses; /* of histories, when it was last seen to be the volume's */
    uint8_t retired; /* how often the kernel was made to take it for another file */
};

struct ref {
    uint64_t ino;        /* 0: empty */
    uint32_t count;      /* references: lookups not yet forgotten */
    uint32_t orphan : 1; /* the inode has no name left */
    uint32_t told : 31;  /* as last told to the kernel: set-id bits, and blocks in use, their low
                            bits */
    union {
        struct {            /* in a mount that is not shared */
            uint32_t asker; /* who was told of its attributes: 0, a thread, or REF_SEVERAL */
            uint32_t loser; /* who took one of several names away and may not know yet; likewise */
        };
        struct ref_identity identity; /* in a shared one */
    };
    struct ref_note note;
};

#define REFS_PARTS 64u /* a power of two */

struct refs {
    struct refs_part {
        struct ref *table;
        uint32_t size; /* places, or 0 */
        uint32_t used;
    } parts[REFS_PARTS];
    uint32_t used;
};

/* The entry of `ino`, or NULL. Valid until the next refs_add or refs_remove. */
struct ref *refs_find(const struct refs *refs, uint64_t ino);
/* The same, made with count 0 when it is not there. Never NULL; a table that cannot grow ends the
 * process. */
struct ref *refs_add(struct refs *refs, uint64_t ino);
/* Takes an entry out. */
void refs_remove(struct refs *refs, struct ref *ref);
/* Each of them, in some order; NULL: the first, or there is no other. */
struct ref *refs_next(const struct refs *refs, const struct ref *ref);
void refs_free(struct refs *refs);
/* Asserts that every entry can be found and that the counts are right; slow; for tests. */
void refs_check(const struct refs *refs);

#endif
