/* SPDX-License-Identifier: MIT
 *
 * library.c: a program that uses libpactfs as others would: only its header, and what it promises.
 *
 *   library HOME VOLUME [immutable | dies | decided | undecided | parted | refused | beside OTHER]
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "pactfs/pactfs.h"

#define MUCH      (3u * 1024u * 1024u + 17u)
#define MANY      300u
#define ACCOUNTS  5
#define THREADS   4
#define TRANSFERS 25

#define CHECK(condition)                                                              \
    do {                                                                              \
        if (!(condition)) {                                                           \
            fprintf(stderr, "%s:%d: not true: %s\n", __FILE__, __LINE__, #condition); \
            exit(1);                                                                  \
        }                                                                             \
    } while (0)
#define IS(value, expected)                                                                        \
    do {                                                                                           \
        long long is_ = (long long)(value), wanted_ = (long long)(expected);                       \
        if (is_ != wanted_) {                                                                      \
            fprintf(stderr, "%s:%d: %s is %lld (%s), not %lld\n", __FILE__, __LINE__, #value, is_, \
                    is_ < 0 ? strerror((int)-is_) : "", wanted_);                                  \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

static struct pactfs *volume;

static int64_t do_op(enum pactfs_op op, const char *path, const char *path2, int flags)
{
    struct pactfs_call call = {
        .op = op, .path = path, .path2 = path2, .flags = flags, .mode = 0755};
    return pactfs_do(volume, &call);
}

static void holds(struct pactfs_txn *txn, const char *path, const char *text)
{
    char buf[64];
    IS(pactfs_read(volume, txn, path, buf, sizeof buf), strlen(text));
    CHECK(memcmp(buf, text, strlen(text)) == 0);
}

/* --- files and names --- */

static void names(void)
{
    struct stat st;
    char target[10];
    IS(pactfs_mkdir(volume, NULL, "d", 0755), 0);
    IS(pactfs_mkdir(volume, NULL, "/d/e/", 0700), 0);
    IS(pactfs_mkdir(volume, NULL, "d", 0755), -EEXIST);
    IS(do_op(PACTFS_MKDIR, "decided", NULL, PACTFS_FORCED), -EOPNOTSUPP);
    IS(pactfs_write(volume, NULL, "d/e/f", "text", 4), 0);
    IS(pactfs_write(volume, NULL, "no/f", "text", 4), -ENOENT);
    IS(pactfs_write(volume, NULL, "d/e/f/g", "text", 4), -ENOTDIR);
    IS(do_op(PACTFS_SYMLINK, "s", "d/e", 0), 0);
    IS(do_op(PACTFS_SYMLINK, "d/abs", "/s/f", 0), 0);
    IS(do_op(PACTFS_SYMLINK, "round", "round", 0), 0);
    holds(NULL, "s/../e/./f", "text");
    holds(NULL, "d/abs", "text");
    IS(pactfs_stat(volume, NULL, "round", &st), -ELOOP);
    struct pactfs_call link = {
        .op = PACTFS_READLINK, .path = "s", .buf = target, .size = sizeof target};
    IS(pactfs_do(volume, &link), 3);
    IS(pactfs_stat(volume, NULL, "s/f", &st), 0);
    CHECK(S_ISREG(st.st_mode) && st.st_size == 4 && st.st_nlink == 1 &&
          st.st_mtim.tv_sec > 1000000000);
    IS(do_op(PACTFS_LINK, "s/f", "hard", 0), 0);
    IS(pactfs_rename(volume, NULL, "d/e/f", "moved"), 0);
    IS(pactfs_stat(volume, NULL, "d/e/f", &st), -ENOENT);
    IS(pactfs_stat(volume, NULL, "moved", &st), 0);
    IS(st.st_nlink, 2);
    IS(do_op(PACTFS_RMDIR, "d", NULL, 0), -ENOTEMPTY);
    IS(pactfs_unlink(volume, NULL, "d"), -EISDIR);
    IS(do_op(PACTFS_OPEN, "moved", NULL, O_CREAT | O_EXCL), -EEXIST);
    IS(do_op((enum pactfs_op)99, "moved", NULL, 0), -EINVAL);
    IS(do_op(PACTFS_STAT, NULL, NULL, 0), -EINVAL);
}

static void listing(void)
{
    struct pactfs_entry entries[7];
    struct pactfs_call list = {
        .op = PACTFS_LIST, .path = "many", .buf = entries, .size = sizeof entries};
    char path[32], seen[40] = {0};
    int64_t count;
    int all = 0;
    IS(pactfs_mkdir(volume, NULL, "many", 0755), 0);
    for (int i = 0; i < 40; i++) {
        snprintf(path, sizeof path, "many/%d", i);
        IS(pactfs_write(volume, NULL, path, "", 0), 0);
    }
    while ((count = pactfs_do(volume, &list)) > 0)
        for (int64_t i = 0; i < count; i++) {
            CHECK(S_ISREG(entries[i].type) && seen[strtol(entries[i].name, NULL, 10)]++ == 0);
            all++;
        }
    IS(count, 0);
    IS(all, 40);
}

static void much(void)
{
    char *bytes = malloc(MUCH), *back = malloc(MUCH + 10);
    CHECK(bytes && back);
    for (size_t i = 0; i < MUCH; i++)
        bytes[i] = (char)(i * 2654435761u >> 13);
    struct pactfs_call open = {.op = PACTFS_OPEN, .path = "much", .flags = O_CREAT, .mode = 0600};
    IS(pactfs_do(volume, &open), 0);
    struct pactfs_call call = {
        .op = PACTFS_WRITE, .file = open.file, .buf = bytes, .size = MUCH, .offset = 5};
    IS(pactfs_do(volume, &call), MUCH);
    IS(pactfs_unlink(volume, NULL, "much"), 0); /* it stays until it is closed */
    call.op = PACTFS_READ;
    call.buf = back;
    call.size = MUCH + 10;
    IS(pactfs_do(volume, &call), MUCH);
    CHECK(memcmp(bytes, back, MUCH) == 0);
    call.op = PACTFS_CLOSE;
    IS(pactfs_do(volume, &call), 0);
    free(bytes);
    free(back);
}

/* --- many at once --- */

static void submitted(void)
{
    static struct pactfs_call calls[MANY];
    static char paths[MANY][16];
    struct pollfd ready = {.fd = pactfs_fd(volume), .events = POLLIN};
    for (uint32_t i = 0; i < MANY; i++) {
        snprintf(paths[i], sizeof paths[i], "many/a%u", i);
        calls[i] = (struct pactfs_call){.op = PACTFS_WRITE,
                                        .path = paths[i],
                                        .buf = paths[i],
                                        .size = strlen(paths[i]),
                                        .flags = O_CREAT,
                                        .mode = 0644,
                                        .ctx = &calls[i]};
        pactfs_submit(volume, &calls[i]);
    }
    for (uint32_t ended = 0; ended < MANY;) {
        struct pactfs_call *call = pactfs_next(volume);
        if (!call) {
            IS(poll(&ready, 1, 60000), 1);
            continue;
        }
        IS(call->result, strlen(call->path));
        CHECK(call->ctx == call);
        call->ctx = NULL;
        ended++;
    }
    CHECK(!pactfs_next(volume) && poll(&ready, 1, 0) == 0);
    holds(NULL, "many/a299", "many/a299");
}

/* --- transactions --- */

static void transactions(void)
{
    struct pactfs_txn *txn = NULL;
    struct stat st;
    IS(pactfs_begin(volume, 0, &txn), 0);
    IS(pactfs_mkdir(volume, txn, "t", 0755), 0);
    IS(pactfs_write(volume, txn, "t/f", "inside", 6), 0);
    holds(txn, "t/f", "inside");
    IS(pactfs_stat(volume, NULL, "t", &st), -ENOENT);
    IS(pactfs_commit(volume, txn), 0);
    holds(NULL, "t/f", "inside");
    IS(pactfs_begin(volume, 0, &txn), 0);
    IS(pactfs_unlink(volume, txn, "t/f"), 0);
    IS(pactfs_rollback(volume, txn), 0);
    holds(NULL, "t/f", "inside");
}

/* --- the volume as it was --- */

static uint64_t now(void)
{
    struct timespec ts;
    IS(do_op(PACTFS_SYNC, NULL, NULL, 0), 0);
    clock_gettime(CLOCK_REALTIME, &ts);
    return (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
}

static void earlier(void)
{
    struct pactfs_txn *then = NULL;
    struct pactfs_entry entries[4];
    struct pactfs_call list = {
        .op = PACTFS_LIST, .path = "past", .buf = entries, .size = sizeof entries};
    struct pactfs_call first = {.op = PACTFS_BEGIN, .flags = PACTFS_AT};
    struct stat st;
    IS(pactfs_mkdir(volume, NULL, "past", 0755), 0);
    IS(pactfs_write(volume, NULL, "past/f", "old", 3), 0);
    uint64_t when = now();
    IS(pactfs_write(volume, NULL, "past/f", "newer", 5), 0);
    IS(pactfs_write(volume, NULL, "past/g", "", 0), 0);
    IS(pactfs_unlink(volume, NULL, "past/f"), 0);
    IS(pactfs_begin_at(volume, now() + UINT64_C(60000000000), &then), -EINVAL);
    IS(pactfs_begin_at(volume, 1, &then), -ESTALE);
    IS(pactfs_begin_at(volume, when, &then), 0);
    holds(then, "past/f", "old");
    list.txn = then;
    IS(pactfs_do(volume, &list), 1);
    CHECK(strcmp(entries[0].name, "f") == 0);
    IS(pactfs_stat(volume, then, "past/g", &st), -ENOENT);
    IS(pactfs_write(volume, then, "past/f", "no", 2), -EROFS);
    IS(pactfs_mkdir(volume, then, "past/d", 0755), -EROFS);
    IS(pactfs_rollback(volume, then), 0);
    IS(pactfs_do(volume, &first), 0);
    CHECK(first.offset > 0 && first.offset < when);
    IS(pactfs_commit(volume, first.txn), 0);
    IS(pactfs_stat(volume, NULL, "past/f", &st), -ENOENT);
}

/* Many calls of a transaction at once; they share the names on their way. */
static void together(void)
{
    struct pactfs_call calls[MANY];
    struct pactfs_txn *txn;
    static char paths[MANY][32];
    struct stat st;
    IS(pactfs_mkdir(volume, NULL, "together", 0755), 0);
    IS(pactfs_mkdir(volume, NULL, "together/in", 0755), 0);
    IS(pactfs_begin(volume, 0, &txn), 0);
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(paths[i], sizeof paths[i], i == 7 ? "together/no/%u" : "together/in/%u", i);
        calls[i] = (struct pactfs_call){.op = PACTFS_WRITE,
                                        .txn = txn,
                                        .path = paths[i],
                                        .buf = paths[i],
                                        .size = strlen(paths[i]),
                                        .flags = O_CREAT,
                                        .mode = 0644};
    }
    IS(pactfs_do_all(volume, calls, MANY), -ENOENT);
    for (unsigned i = 0; i < MANY; i++)
        IS(calls[i].result, i == 7 ? -ENOENT : (int64_t)strlen(paths[i]));
    IS(pactfs_stat(volume, NULL, paths[0], &st), -ENOENT);
    IS(pactfs_do_all(volume, calls, 7), 0);
    IS(pactfs_do_all(volume, NULL, 0), 0);
    IS(pactfs_commit(volume, txn), 0);
    for (unsigned i = 0; i < MANY; i++)
        if (i != 7)
            holds(NULL, paths[i], paths[i]);
}

static int64_t balance(struct pactfs_txn *txn, int account, int change)
{
    char path[32], text[32];
    snprintf(path, sizeof path, "account%d", account);
    int64_t len = pactfs_read(volume, txn, path, text, sizeof text - 1);
    if (len < 0)
        return len;
    text[len] = 0;
    int value = (int)strtol(text, NULL, 10) + change;
    if (change) {
        len = pactfs_write(volume, txn, path, text,
                           (size_t)snprintf(text, sizeof text, "%d\n", value));
        if (len < 0)
            return len;
    }
    return value;
}

/* Tried again until it has happened: how often. */
static int transfer(int from, int to)
{
    for (int tries = 1;; tries++) {
        struct pactfs_txn *txn = NULL;
        int64_t result = pactfs_begin(volume, tries > 4 ? PACTFS_LOST : 0, &txn);
        CHECK(result == 0);
        result = balance(txn, from, -1);
        if (result >= 0)
            result = balance(txn, to, 1);
        if (result >= 0)
            result = pactfs_commit(volume, txn);
        else
            IS(pactfs_rollback(volume, txn), 0);
        if (result == 0)
            return tries;
        IS(result, -EAGAIN);
    }
}

static void *move_money(void *ctx)
{
    int me = *(int *)ctx;
    for (int i = 0; i < TRANSFERS; i++)
        transfer((me + i) % ACCOUNTS, (me * 3 + i + 1) % ACCOUNTS == (me + i) % ACCOUNTS
                                          ? (me + i + 1) % ACCOUNTS
                                          : (me * 3 + i + 1) % ACCOUNTS);
    return NULL;
}

static void money(void)
{
    pthread_t threads[THREADS];
    int numbers[THREADS], sum = 0;
    char path[32];
    for (int i = 0; i < ACCOUNTS; i++) {
        snprintf(path, sizeof path, "account%d", i);
        IS(pactfs_write(volume, NULL, path, "1000\n", 5), 0);
    }
    for (int i = 0; i < THREADS; i++) {
        numbers[i] = i;
        CHECK(pthread_create(&threads[i], NULL, move_money, &numbers[i]) == 0);
    }
    for (int i = 0; i < THREADS; i++)
        CHECK(pthread_join(threads[i], NULL) == 0);
    for (int i = 0; i < ACCOUNTS; i++)
        sum += (int)balance(NULL, i, 0);
    IS(sum, ACCOUNTS * 1000);
}

/* --- a volume with share = immutable --- */

static int64_t write_to(struct pactfs_file *file, const char *text)
{
    struct pactfs_call call = {
        .op = PACTFS_WRITE, .file = file, .buf = (void *)(uintptr_t)text, .size = strlen(text)};
    return pactfs_do(volume, &call);
}

static void files_never_change(void)
{
    struct pactfs_call call = {.op = PACTFS_OPEN, .path = "opened", .flags = O_CREAT, .mode = 0644};
    struct pactfs_txn *txn;
    IS(pactfs_write(volume, NULL, "whole", "text", 4), 0);
    IS(pactfs_write(volume, NULL, "whole", "x", 1), -EPERM);
    IS(pactfs_do(volume, &call), 0);
    IS(write_to(call.file, "first"), 5);
    IS(write_to(call.file, "again"), 5);
    call.op = PACTFS_CLOSE;
    IS(pactfs_do(volume, &call), 0);
    call = (struct pactfs_call){.op = PACTFS_OPEN, .path = "opened"};
    IS(pactfs_do(volume, &call), 0);
    IS(write_to(call.file, "later"), -EPERM);
    IS(pactfs_begin(volume, 0, &txn), 0);
    IS(pactfs_write(volume, txn, "whole", "x", 1), -EPERM);
    IS(pactfs_write(volume, txn, "made", "x", 1), 0);
    IS(pactfs_write(volume, txn, "made", "yz", 2), 0);
    IS(pactfs_commit(volume, txn), 0);
    IS(pactfs_begin(volume, 0, &txn), 0);
    IS(pactfs_write(volume, txn, "made", "x", 1), -EPERM);
    IS(pactfs_rollback(volume, txn), 0);
    holds(NULL, "whole", "text");
    holds(NULL, "opened", "again");
    holds(NULL, "made", "yz");
}

/* --- O_SYNC: what was acknowledged outlives the program --- */

static void write_and_die(const char *home, const char *name)
{
    struct pactfs_call call = {.op = PACTFS_OPEN, .path = "a", .flags = O_CREAT | O_SYNC};
    IS(pactfs_connect(home, name, &volume, NULL), 0);
    IS(pactfs_write(volume, NULL, "b", "text", 4), 0);
    IS(do_op(PACTFS_SYNC, NULL, NULL, 0), 0);
    call.mode = 0644;
    IS(pactfs_do(volume, &call), 0);
    IS(write_to(call.file, "opened"), 6);
    call = (struct pactfs_call){.op = PACTFS_TRUNCATE, .path = "b", .size = 2, .flags = O_DSYNC};
    IS(pactfs_do(volume, &call), 0);
    _exit(0);
}

static void outlives(const char *home, const char *name)
{
    int status;
    pid_t child = fork();
    CHECK(child >= 0);
    if (child == 0)
        write_and_die(home, name);
    CHECK(waitpid(child, &status, 0) == child && status == 0);
    IS(pactfs_connect(home, name, &volume, NULL), 0);
    holds(NULL, "a", "opened");
    holds(NULL, "b", "te");
    pactfs_disconnect(volume);
}

/* --- transactions over two volumes --- */

static struct pactfs *other;

static void both_or_none(void)
{
    struct pactfs_txn *txn, *alone;
    struct stat st;
    IS(pactfs_begin(volume, PACTFS_ALL, &txn), 0);
    IS(pactfs_mkdir(volume, txn, "d", 0755), 0);
    IS(pactfs_write(volume, txn, "d/f", "here", 4), 0);
    IS(pactfs_mkdir(other, txn, "d", 0755), 0);
    IS(pactfs_stat(other, txn, "d/f", &st), -ENOENT); /* the names of one are not the other's */
    IS(pactfs_write(other, txn, "d/g", "there", 5), 0);
    IS(pactfs_stat(other, NULL, "d", &st), -ENOENT);
    IS(pactfs_commit(other, txn), 0);
    holds(NULL, "d/f", "here");
    IS(pactfs_stat(other, NULL, "d/g", &st), 0);
    IS(pactfs_begin(other, PACTFS_ALL, &txn), 0);
    IS(pactfs_unlink(volume, txn, "d/f"), 0);
    IS(pactfs_unlink(other, txn, "d/g"), 0);
    IS(pactfs_rollback(volume, txn), 0);
    IS(pactfs_stat(other, NULL, "d/g", &st), 0);
    IS(pactfs_begin(volume, 0, &alone), 0);
    IS(pactfs_mkdir(other, alone, "e", 0755), -EINVAL);
    IS(pactfs_commit(other, alone), -EINVAL);
    IS(pactfs_commit(volume, alone), 0);
}

/* A number in each volume; what one loses the other gets. */
static void *move_between(void *ctx)
{
    struct pactfs *from = ctx, *to = ctx == volume ? other : volume;
    for (int i = 0, tries = 0; i < TRANSFERS; tries++) {
        struct pactfs *places[] = {from, to};
        struct pactfs_txn *txn;
        int64_t result = 0;
        IS(pactfs_begin(from, PACTFS_ALL | (tries > 4 ? PACTFS_LOST : 0), &txn), 0);
        for (int p = 0; p < 2 && result >= 0; p++) {
            char text[32] = "";
            result = pactfs_read(places[p], txn, "number", text, sizeof text - 1);
            int value = (int)strtol(text, NULL, 10) + (p ? 1 : -1);
            if (result >= 0)
                result = pactfs_write(places[p], txn, "number", text,
                                      (size_t)snprintf(text, sizeof text, "%d", value));
        }
        if (result >= 0)
            result = pactfs_commit(from, txn);
        else
            IS(pactfs_rollback(from, txn), 0);
        CHECK(result == 0 || result == -EAGAIN);
        i += result == 0;
        tries = result == 0 ? 0 : tries;
    }
    return NULL;
}

static void beside(const char *name)
{
    char why[PACTFS_TEXT_MAX] = "", text[2][32] = {"", ""};
    pthread_t threads[2];
    struct pactfs_txn *left;
    CHECK(pactfs_connect_beside(volume, "no-such-volume", &other, why) < 0);
    CHECK(strstr(why, "no-such-volume"));
    IS(pactfs_connect_beside(volume, name, &other, why), 0);
    both_or_none();
    IS(pactfs_write(volume, NULL, "number", "1000", 4), 0);
    IS(pactfs_write(other, NULL, "number", "1000", 4), 0);
    CHECK(pthread_create(&threads[0], NULL, move_between, volume) == 0);
    CHECK(pthread_create(&threads[1], NULL, move_between, other) == 0);
    CHECK(pthread_join(threads[0], NULL) == 0 && pthread_join(threads[1], NULL) == 0);
    CHECK(pactfs_read(volume, NULL, "number", text[0], 31) == 4);
    CHECK(pactfs_read(other, NULL, "number", text[1], 31) == 4);
    IS(strtol(text[0], NULL, 10) + strtol(text[1], NULL, 10), 2000);
    IS(pactfs_begin(volume, PACTFS_ALL, &left), 0);
    IS(pactfs_mkdir(other, left, "left", 0755), 0);
    pactfs_disconnect(volume);
    IS(pactfs_write(other, NULL, "number", "1", 1), 0);
    pactfs_disconnect(other);
}

/* --- names that exist once, where every replica takes changes --- */

/* Others start and end the other replicas when this program says so. */
static void say(const char *what)
{
    char line[8];
    puts(what);
    fflush(stdout);
    CHECK(fgets(line, sizeof line, stdin));
}

static void decided(void)
{
    struct pactfs_call calls[] = {
        {.op = PACTFS_MKDIR, .path = "a", .flags = PACTFS_FORCED, .mode = 0755},
        {.op = PACTFS_SYMLINK, .path = "b", .path2 = "a", .flags = PACTFS_FORCED},
        {.op = PACTFS_OPEN, .path = "c", .flags = PACTFS_FORCED | O_CREAT | O_EXCL},
        {.op = PACTFS_RENAME, .path = "old", .path2 = "d", .flags = PACTFS_IMMEDIATE}};
    const size_t count = sizeof calls / sizeof *calls;
    struct stat st;
    IS(do_op(PACTFS_MKDIR, "old", NULL, PACTFS_FORCED), 0);
    IS(do_op(PACTFS_MKDIR, "old", NULL, PACTFS_IMMEDIATE), -EEXIST);
    say("this replica alone, please");
    for (size_t i = 0; i < count; i++)
        pactfs_submit(volume, &calls[i]);
    IS(pactfs_mkdir(volume, NULL, "causal", 0755), 0);
    for (size_t i = 0; i < count; i++)
        IS(pactfs_stat(volume, NULL, i < 3 ? calls[i].path : calls[i].path2, &st), -ENOENT);
    say("all of them, please");
    for (size_t i = 0; i < count; i++) {
        struct pollfd fd = {.fd = pactfs_fd(volume), .events = POLLIN};
        CHECK(poll(&fd, 1, 60000) == 1);
        IS(pactfs_next(volume)->result, 0);
    }
}

/* Both sides of a cut go on: nobody waits for more than half. */
static void undecided(void)
{
    struct pactfs_txn *txn;
    IS(do_op(PACTFS_MKDIR, "a", NULL, PACTFS_FORCED), -EOPNOTSUPP);
    IS(pactfs_begin(volume, 0, &txn), 0);
    struct pactfs_call call = {
        .op = PACTFS_MKDIR, .path = "a", .flags = PACTFS_IMMEDIATE, .mode = 0755, .txn = txn};
    IS(pactfs_do(volume, &call), -EOPNOTSUPP);
    IS(pactfs_rollback(volume, txn), 0);
}

/* --- a commit that may be undone --- */

static int commit_count(int64_t (*commit)(struct pactfs_txn *txn))
{
    struct pactfs_txn *txn;
    char text[32] = "";
    IS(pactfs_begin(volume, 0, &txn), 0);
    CHECK(pactfs_read(volume, txn, "count", text, sizeof text - 1) >= 0);
    int length = snprintf(text, sizeof text, "%ld", strtol(text, NULL, 10) + 1);
    IS(pactfs_write(volume, txn, "count", text, (size_t)length), 0);
    return (int)commit(txn);
}

static int64_t plainly(struct pactfs_txn *txn)
{
    return pactfs_commit(volume, txn);
}

static int64_t telling(struct pactfs_txn *txn)
{
    return pactfs_commit_tell(volume, txn);
}

static void until_it_stays(void)
{
    const struct timespec moment = {.tv_nsec = 20000000};
    int stays;
    while ((stays = pactfs_stays(volume, "count")) == 0)
        nanosleep(&moment, NULL); /* lint: sleep-ok: nobody says when the others have it */
    IS(stays, 1);
}

static void parted(void)
{
    struct pactfs_txn *txn;
    struct stat st;
    IS(pactfs_write(volume, NULL, "count", "0", 1), 0);
    until_it_stays();
    IS(pactfs_stays(volume, "no"), -ENOENT);
    IS(commit_count(telling), 0);
    say("nobody else, please");
    IS(commit_count(plainly), 0); /* as programs know it that never heard of this */
    IS(commit_count(telling), 1);
    IS(pactfs_stays(volume, "count"), 0);
    IS(pactfs_begin(volume, 0, &txn), 0);
    IS(pactfs_stat(volume, txn, "count", &st), 0);
    IS(pactfs_commit_tell(volume, txn), 0); /* there is nothing to be undone */
    say("all of them, please");
    until_it_stays();
    holds(NULL, "count", "3");
}

static int save(const void *text, size_t size)
{
    const int err = pactfs_write(volume, NULL, "docs/thesis.new", text, size);
    return err ? err : pactfs_rename(volume, NULL, "docs/thesis.new", "docs/thesis");
}

/* A write is acknowledged, and then refused. */
static void refused(void)
{
    static const char text[400000];
    for (int i = 0; i < 3; i++) {
        IS(save("old", 3), 0);
        IS(do_op(PACTFS_SYNC, NULL, NULL, 0), 0);
    }
    say("a partition, please");
    IS(pactfs_write(volume, NULL, "docs/thesis.new", text, sizeof text), 0);
    say("a full volume, please");
    IS(pactfs_rename(volume, NULL, "docs/thesis.new", "docs/thesis"), -ENOSPC);
    holds(NULL, "docs/thesis", "old");
    IS(do_op(PACTFS_SYNC, NULL, NULL, 0), -ENOSPC);
    IS(save("new", 3), 0);
}

struct mode {
    const char *word;
    void (*run)(void);
};

static const struct mode modes[] = {
    {"immutable", files_never_change},
    {"decided", decided},
    {"undecided", undecided},
    {"parted", parted},
    {"refused", refused},
};

static const struct mode *mode_of(const char *word)
{
    for (size_t i = 0; i < sizeof modes / sizeof *modes; i++)
        if (strcmp(modes[i].word, word) == 0)
            return &modes[i];
    return NULL;
}

int main(int argc, char **argv)
{
    char why[PACTFS_TEXT_MAX] = "";
    struct pactfs_txn *left;
    const struct mode *mode = argc == 4 ? mode_of(argv[3]) : NULL;
    bool dies = argc == 4 && strcmp(argv[3], "dies") == 0;
    CHECK(argc == 3 || dies || mode || (argc == 5 && strcmp(argv[3], "beside") == 0));
    if (dies) {
        outlives(argv[1], argv[2]);
        puts("all as promised");
        return 0;
    }
    CHECK(pactfs_connect(argv[1], "no-such-volume", &volume, why) < 0);
    CHECK(strstr(why, "no-such-volume"));
    CHECK(pactfs_connect("/no/such/home", argv[2], &volume, why) < 0 && why[0]);
    IS(pactfs_connect(argv[1], argv[2], &volume, why), 0);
    if (argc > 3) {
        if (argc == 5) {
            beside(argv[4]);
        } else {
            mode->run();
            pactfs_disconnect(volume);
        }
        puts("all as promised");
        return 0;
    }
    names();
    listing();
    much();
    submitted();
    transactions();
    together();
    earlier();
    money();
    IS(do_op(PACTFS_SYNC, NULL, NULL, 0), 0);
    IS(pactfs_begin(volume, 0, &left), 0);
    IS(pactfs_mkdir(volume, left, "left", 0755), 0);
    pactfs_disconnect(volume);
    pactfs_disconnect(NULL);
    puts("all as promised");
    return 0;
}
