/* SPDX-License-Identifier: MIT */
#include "scripted.h"

#include "core/replica/gossip/merging.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

struct fixture *fixture_of(struct world *w, uint32_t node)
{
    return &w->replicas[node - 1].volume;
}

struct asking {
    struct replica *r;
    const struct fs_op *op;
};

static enum err apply(void *ctx, struct workspace *ws)
{
    const struct asking *a = ctx;
    return journal_apply(a->r->journal, ws, a->op, NULL, &a->r->result);
}

/* In no session: those of replica_do wander between replicas. */
enum err machine_do(struct world *w, uint32_t node, struct fs_op *op)
{
    struct replica *r = &w->replicas[node - 1];
    const char name[] = {(char)('A' + node - 1), 0};
    journal_set_machine(r->journal, name);
    op->cred = r->volume.cred;
    op->cred.checked = true;
    w->now += UINT64_C(1000000000);
    op->now = (int64_t)w->now;
    enum err err;
    do {
        err = fixture_run(&r->volume, apply, &(struct asking){r, op});
        if (err == OK)
            journal_committed(r->journal);
    } while (err == OK && r->result.again);
    return err;
}

size_t read_file(struct fixture *f, uint64_t ino, uint8_t *out, size_t room)
{
    size_t total = 0;
    for (size_t got = 1; got; total += got) {
        size_t most = room - total < FS_IO_MAX ? room - total : FS_IO_MAX;
        assert_true(most > 0);
        assert_int_equal(do_read(f, ino, total, (struct bytes){out + total, most}, &got), OK);
    }
    return total;
}

void scripted_begin(struct world *w, uint64_t seed, uint32_t replicas)
{
    world_begin(w, seed, replicas);

    for (uint32_t node = 1; node <= replicas; node++)
        scripted_idle(w, node, 1);
    scripted_meet(w);
}

void scripted_meet(struct world *w)
{
    world_converge(w);
    assert_true(world_is_one(w));
}

void scripted_idle(struct world *w, uint32_t node, uint32_t count)
{
    const char name[] = {'u', 's', 'e', 'r', '.', (char)('0' + node), 0};
    struct fs_op op = {
        .code = FS_SETXATTR, .ino = FS_ROOT_INO, .name = text(name), .value = text("")};
    while (count--)
        assert_int_equal(machine_do(w, node, &op), OK);
}

uint64_t scripted_find(struct world *w, uint32_t node, const char *path)
{
    struct fixture *f = fixture_of(w, node);
    uint64_t ino = FS_ROOT_INO;
    while (*path && ino) {
        size_t len = strcspn(path, "/");
        struct fs_op op = {.code = FS_LOOKUP, .ino = ino, .name = {(const uint8_t *)path, len}};
        ino = fixture_apply(f, &op) == OK ? f->result.attr.ino : 0;
        path += len + (path[len] == '/');
    }
    return ino;
}
