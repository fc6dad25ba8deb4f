/* SPDX-License-Identifier: MIT
 *
 * apart_plain.h: what a volume holds when machines that were apart have come back, by the plainest
 * program that gives the law of core/replica/reconcile/replay.h.
 *
 * Each machine has a tree of its own, as it was when all parted, and changes it. Nobody replays
 * anything: of each file and directory the model looks what each machine has made of it in the end,
 * and says for each part (contents, place, mode, attribute) which machine's value holds. It knows
 * no inodes, stamps, logs or folding; its trees are arrays that it searches from end to end.
 *
 *   R1  Of several values of a part the one that was set last holds. Contents that lose stay
 *       beside, unless they are the same.
 *   R2  What one machine removed stays if another has written or moved it; and with a directory
 *       that another moved, all that was removed together with it.
 *   R3  What stays brings the directories above it back.
 *   R4  Directories of one name become one. Of files of one name the last one keeps it, unless a
 *       directory has it; the others lie beside.
 *   R5  What was appended is all there, in the order in which the machines came back.
 */
#ifndef PACTFS_TESTS_MODEL_APART_PLAIN_H
#define PACTFS_TESTS_MODEL_APART_PLAIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PLAIN_THINGS   96u
#define PLAIN_MACHINES 6u /* 0: what was done in the volume itself */
#define PLAIN_TEXT     64u

struct plain_thing {
    bool there, dir;
    uint32_t above; /* number of its directory */
    char name[32], text[PLAIN_TEXT], attribute[8];
    char added[PLAIN_TEXT]; /* of the text: appended, and never written anew */
    uint32_t mode;
    /* When this machine did that last, since all parted; 0: never. */
    uint32_t made, wrote, moved, set_attribute;
    uint32_t with; /* removed: with this directory; 0: by itself */
};

struct plain_tree {
    struct plain_thing things[PLAIN_THINGS]; /* [0]: the root */
    uint32_t count;
};

struct plain {
    struct plain_tree machines[PLAIN_MACHINES];
    struct plain_tree before; /* when all parted */
    uint32_t count;           /* of machines, with the volume */
    uint32_t now;
};

void plain_begin(struct plain *p, uint32_t machines);
/* They part: each has what the volume has. */
void plain_part(struct plain *p);
/* As `play` of ../unit/reconcile/script.c, for some of its words. */
void plain_play(struct plain *p, uint32_t machine, const char *script);
/* All names with what they stand for, when the machines have come back in this order: the words of
 * print_tree in ../unit/reconcile/machines.h, in another order. "?d/": it may be there, too: that
 * depends on who came back first. */
void plain_meet(const struct plain *p, const uint32_t *order, char *out, size_t size);
/* The path of a thing as the machine has it. */
#define PLAIN_PATH 256u
const char *plain_path(const struct plain_tree *tree, uint32_t thing, char out[PLAIN_PATH]);
/* Puts the words of a text in order. */
void plain_sort(char *words);

#endif
