/* SPDX-License-Identifier: MIT
 *
 * bulk.c: see bulk.h.
 */
#include "sim/acts/bulk.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/fs/inode.h"
#include "core/store/reader_peak.h"
#include "sim/work.h"

#define NAME_SIZE  16u
#define LISTED     256u  /* entries in one request */
#define ATTEMPTS   4u    /* of the transaction */
#define WORK_NS    1000u /* for reading an index entry */
#define MEMORY_MIB 32u   /* of a request's workspace: half of what is refused */

struct bulk {
    const struct bulk_host *host;
    enum bulk_client client;
    struct request request;
    uint32_t files, reads;
    enum err expected; /* of each call */
};

/* --- memory --- */

static void check_memory(struct run *run, const char *where, size_t bytes)
{
    if (bytes > (size_t)MEMORY_MIB << 20)
        run_broken(run, "budget", "one request has taken %zu KiB in a %s, more than %u MiB",
                   bytes >> 10, where, MEMORY_MIB);
}

void bulk_inspect(const struct sim_node *node)
{
    if (node->store && scenario_option_number(node->run->scenario, "bulk-files", 0))
        check_memory(node->run, "node", store_reader_peak(node->store));
}

/* --- calls --- */

static bool is_broken(const struct bulk *b)
{
    return b->host->run->result->broken;
}

static const struct fs_result *perform(struct bulk *b, struct fs_op op)
{
    struct run *run = b->host->run;
    char text[256];
    if (is_broken(b))
        return &b->request.result;
    request_end(&b->request);
    request_begin(&b->request);
    b->request.op = op;
    b->request.op.cred.checked = true;
    const enum err err = b->host->perform(b->host->ctx, b->client, &b->request);
    if (err != b->expected)
        run_broken(run, err == ERR_TIMEOUT ? "progress" : "error",
                   "the bulk program gets %s from %s", err_name(err),
                   fs_op_print(&op, text, sizeof text));
    check_memory(run, "client", b->request.ws.arena.held);
    return &b->request.result;
}

static uint64_t make_directory(struct bulk *b, uint64_t dir, const char *name)
{
    const struct fs_op op = {.code = FS_MKDIR, .ino = dir, .name = bytes_from(name), .mode = 0755};
    return perform(b, op)->attr.ino;
}

/* `op` is performed for the name of each file. */
static void for_each_file(struct bulk *b, struct fs_op op)
{
    for (uint32_t i = 0; i < b->files && !is_broken(b); i++) {
        char name[NAME_SIZE];
        (void)snprintf(name, sizeof name, "file%u", i);
        op.name = bytes_from(name);
        op.name2 = op.ino2 ? op.name : (struct bytes){NULL, 0};
        perform(b, op);
    }
}

static void create_files(struct bulk *b, uint64_t dir)
{
    for_each_file(b, (struct fs_op){.code = FS_MKNOD, .ino = dir, .mode = FS_REG | 0644});
}

/* --- stages --- */

static void rest(struct bulk *b)
{
    if (b->host->rest && !is_broken(b))
        b->host->rest(b->host->ctx);
}

static void partition(struct bulk *b, bool begins)
{
    if (b->host->partition)
        b->host->partition(b->host->ctx, begins);
}

/* As another client sees it, when all replicas agree. */
static void expect_entries(struct bulk *b, uint64_t dir, uint32_t expected)
{
    struct fs_op op = {.code = FS_READDIR, .ino = dir, .offset = 2, .length = LISTED};
    uint32_t count = 0;
    rest(b);
    b->client = BULK_CHECKER;
    for (const struct fs_result *r; (r = perform(b, op))->entry_count && !is_broken(b);) {
        count += r->entry_count;
        op.offset = r->entries[r->entry_count - 1].cookie;
    }
    b->client = BULK_WORKER;
    if (count != expected && !is_broken(b))
        run_broken(b->host->run, "convergence", "a bulk directory has %u of %u entries", count,
                   expected);
}

/* It creates nothing, which would make the transaction write ahead, and so commit in steps. */
static void read_much(struct bulk *b, uint64_t dir)
{
    b->expected = ERR_NOENT;
    for (uint32_t i = 0; i < b->reads; i++) {
        char name[NAME_SIZE];
        (void)snprintf(name, sizeof name, "no%u", i);
        perform(b, (struct fs_op){.code = FS_LOOKUP, .ino = dir, .name = bytes_from(name)});
    }
    b->expected = OK;
    perform(b,
            (struct fs_op){.code = FS_SETATTR, .ino = dir, .set = FS_SET_MODE, .attr.mode = 0700});
}

/* False: it was aborted, as when the store forgets a deletion that it has read. */
static bool transact(struct bulk *b, void (*body)(struct bulk *b, uint64_t dir), uint64_t dir,
                     bool may_abort)
{
    b->host->begin(b->host->ctx);
    body(b, dir);
    const enum err err = b->host->commit(b->host->ctx);
    if (err != OK && (err != ERR_ABORTED || !may_abort))
        run_broken(b->host->run, "error", "a bulk commit gets %s", err_name(err));
    return err == OK;
}

static void remove_directory(struct bulk *b, uint64_t top, const char *name, uint64_t dir)
{
    if (dir)
        for_each_file(b, (struct fs_op){.code = FS_UNLINK, .ino = dir});
    perform(b, (struct fs_op){.code = FS_RMDIR, .ino = top, .name = bytes_from(name)});
}

static void work(struct bulk *b)
{
    const uint64_t top = make_directory(b, FS_ROOT_INO, "bulk");
    const uint64_t from = make_directory(b, top, "from"), to = make_directory(b, top, "to");
    const bool transacts = b->host->begin != NULL;
    if (transacts && b->reads)
        transact(b, read_much, from, false);
    create_files(b, from);
    expect_entries(b, from, b->files);
    partition(b, true);
    for_each_file(b, (struct fs_op){.code = FS_RENAME, .ino = from, .ino2 = to});
    partition(b, false);
    expect_entries(b, to, b->files);
    for (uint32_t i = 1; transacts && !is_broken(b); i++)
        if (transact(b, create_files, from, i < ATTEMPTS))
            break;
    expect_entries(b, from, transacts ? b->files : 0);
    partition(b, true);
    remove_directory(b, top, "from", transacts ? from : 0);
    remove_directory(b, top, "to", to);
    partition(b, false);
    expect_entries(b, top, 0);
    remove_directory(b, FS_ROOT_INO, "bulk", 0);
    rest(b);
}

static void rename_in(struct bulk *b, uint64_t from, const char *name, uint64_t to)
{
    perform(b, (struct fs_op){.code = FS_RENAME,
                              .ino = from,
                              .name = bytes_from(name),
                              .ino2 = to,
                              .name2 = bytes_from(name)});
}

/* The tree grows at its top, where no call has ancestors to read. Its names alternate. */
static void work_deep(struct bulk *b, uint32_t depth)
{
    static const char *const names[] = {"even", "odd"};
    uint64_t *dirs = zarray(depth + 1, sizeof *dirs); /* from the bottom */
    for (uint32_t i = 0; i < depth; i++) {
        dirs[i] = make_directory(b, FS_ROOT_INO, names[i % 2]);
        if (i > 0)
            rename_in(b, FS_ROOT_INO, names[(i - 1) % 2], dirs[i]);
    }
    dirs[depth] = FS_ROOT_INO;
    make_directory(b, FS_ROOT_INO, "moved");
    partition(b, true);
    rename_in(b, FS_ROOT_INO, "moved", dirs[0]);
    partition(b, false);
    expect_entries(b, dirs[0], 1);
    remove_directory(b, dirs[0], "moved", 0);
    for (uint32_t i = depth; i > 0; i--) {
        if (i > 1)
            rename_in(b, dirs[i - 1], names[i % 2], FS_ROOT_INO);
        remove_directory(b, FS_ROOT_INO, names[(i - 1) % 2], 0);
    }
    rest(b);
    free(dirs);
}

static void work_huge(struct bulk *b, uint64_t blocks)
{
    struct fs_op name = {
        .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = bytes_from("huge"), .mode = FS_REG | 0644};
    const uint64_t ino = perform(b, name)->attr.ino;
    struct fs_op write = {.code = FS_WRITE, .ino = ino, .value = bytes_from("x")};
    for (; write.offset / (uint64_t)BLOCK_SIZE < blocks; write.offset += (uint64_t)BLOCK_SIZE)
        perform(b, write);
    rest(b);
    partition(b, true);
    perform(b, (struct fs_op){.code = FS_SETATTR, .ino = ino, .set = FS_SET_SIZE});
    partition(b, false);
    rest(b);
    name.code = FS_UNLINK;
    perform(b, name);
    rest(b);
}

bool bulk_work(const struct bulk_host *host)
{
    const struct scenario *scenario = host->run->scenario;
    const uint64_t files = scenario_option_number(scenario, "bulk-files", 0);
    const uint64_t depth = scenario_option_number(scenario, "bulk-depth", 0);
    const uint64_t blocks = scenario_option_number(scenario, "bulk-blocks", 0);
    if (!files)
        return true;
    struct bulk b = {.host = host, .files = (uint32_t)files};
    b.reads = (uint32_t)scenario_option_number(scenario, "bulk-reads", 0);
    sim_charge_work(host->run->sim, WORK_NS);
    request_begin(&b.request);
    work(&b);
    if (depth)
        work_deep(&b, (uint32_t)depth);
    if (blocks)
        work_huge(&b, blocks);
    request_abandon(&b.request);
    return !is_broken(&b);
}
