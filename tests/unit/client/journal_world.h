/* SPDX-License-Identifier: MIT
 *
 * journal_world.h: a client with a journal, a real primary, and a second, scripted client.
 */
#ifndef PACTFS_TESTS_UNIT_CLIENT_JOURNAL_WORLD_H
#define PACTFS_TESTS_UNIT_CLIENT_JOURNAL_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/client/journal/restart.h"
#include "core/client/journal/unsent.h"
#include "core/client/session/remote.h"
#include "core/fs/inode.h"
#include "manager.h"

#define LETTERS 1024u
#define FOREVER UINT64_MAX

extern struct world {
    struct manager m;
    struct remote *remote;
    struct remote_options options;
    struct net net;
    struct unsent_region region;
    uint8_t *memory;
    struct env_iov letters[LETTERS]; /* to the primary */
    uint32_t letter_count;
    uint64_t writes_left; /* 0: the process is dead */
    bool mute, deaf, loses_requests, loses_claims, restarts_late;
    struct request request;
    struct program_id program; /* that makes the calls */
    bool done;
    uint64_t token, serial;
    uint32_t crashes, kept, suspensions;
    enum err reason;
} w;

struct files {
    uint64_t dir, one, two;
};

void step(const struct asked *of_other);
/* What a second client asks. The reply lasts until the next step. */
struct message other(struct fs_op op);
void kill_client(void);
void pass(uint64_t ns);
void set_outage(bool on);
/* Kills the client too, because it shares the primary's clock. */
void fail_over(void);
void start_client(bool restarts, uint32_t calls);
struct fs_op named(enum fs_code code, uint64_t dir, const char *name);
/* Every second time the next process dies, too, while it takes over. */
void restart(void);
/* Sets `done` when it ends. */
void start_call(struct fs_op op);
/* A program's call, which is executed again after a crash. Without a code it is an fsync. */
enum err call(struct fs_op op);
void begin(void (*found)(struct manager *m), struct remote_options options);
int end(void **state);
uint64_t make(enum fs_code code, uint64_t dir, const char *name);
struct fs_op appending(uint64_t ino, const char *text);
void append(uint64_t ino, const char *text);
void move(uint64_t dir, const char *from, const char *to);
struct fs_op locking(uint64_t ino, enum lock_type type);
enum err sync_file(uint64_t ino);
void expect_text(uint64_t dir, const char *name, const char *text);
/* `one` gets "a", whose reply is lost, and then both get "b", which is not sent. */
struct files leave_unsent(uint32_t lock_calls);
void expect_all_made(struct files f);
void without_grace(struct manager *m);

#endif
