/* SPDX-License-Identifier: MIT
 *
 * removing_test.c: an agent that removes all files of a directory waits for few of them:
 * core/replica/clients/lease_ahead.c; and so does one that changes more files than it remembers.
 * What counts is how often it has to wait, and how often others are asked for leases.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/replica/clients/serve.h"
#include "manager.h"

#define FILES 400u

struct removing {
    struct manager m; /* first */
    char names[FILES][8];
    uint64_t inos[FILES];
    bool ours[FILES]; /* the agent may answer by itself what changes them */
    uint64_t serial, sequence, others;
    uint64_t first; /* a session that does nothing */
    uint32_t waited, recalls;
    uint32_t looked_at; /* of what was sent since manager_forget */
};

static struct message ask_agent(struct removing *r, struct asked asked)
{
    struct message reply;
    asked.serial = ++r->serial;
    asked.caches = true;
    asked.behind.able = true;
    asked.behind.first = asked.behind.after = r->sequence;
    asked.behind.first++;
    assert_int_equal(manager_do(&r->m, &asked, &reply), OK);
    return reply;
}

/* In the order in which they are listed: that is how they are removed. */
static void list(struct removing *r)
{
    struct message reply = ask_agent(r, (struct asked){.op = {.code = FS_READDIR,
                                                              .ino = FS_ROOT_INO,
                                                              .length = FILES + 2,
                                                              .flags = FS_READDIR_PLUS}});
    uint32_t count = 0;
    for (uint32_t i = 0; i < reply.reply.result.entry_count; i++) {
        const struct fs_entry *entry = &reply.reply.result.entries[i];
        if (entry->name.data[0] == '.')
            continue;
        memcpy(r->names[count], entry->name.data, entry->name.len);
        r->names[count][entry->name.len] = 0;
        r->inos[count++] = entry->attr.ino;
    }
    assert_int_equal(count, FILES);
}

static int set_up(void **state)
{
    static struct removing r;
    memset(&r, 0, sizeof r);
    manager_new(&r.m);
    r.first = r.m.session;
    r.m.session = manager_open(&r.m, AGENT, true);
    r.m.other = manager_open(&r.m, OTHER, false);
    for (uint32_t i = 0; i < FILES; i++) {
        char name[8];
        struct asked make = {.op = {.code = FS_MKNOD, .ino = FS_ROOT_INO, .mode = S_IFREG | 0644}};
        make.op.name =
            (struct bytes){(uint8_t *)name, (size_t)snprintf(name, sizeof name, "%u", i)};
        ask_agent(&r, make);
    }
    list(&r);
    *state = &r;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

/* OTHER has a lease on each, and gives it back when it is asked. */
static void others_look(struct removing *r)
{
    for (uint32_t i = 0; i < FILES; i++) {
        struct asked look = {.serial = ++r->others,
                             .other = true,
                             .caches = true,
                             .op = {.code = FS_GETATTR, .ino = r->inos[i]}};
        manager_forget(&r->m);
        manager_ask(&r->m, &look);
        if (manager_got(&r->m, AGENT, MESSAGE_RECALL))
            manager_give_back(&r->m);
        struct message reply;
        assert_true(manager_reply(&r->m, &look, &reply));
    }
    manager_pass(&r->m, FAILOVER / 10);
}

/* All that OTHER was asked for since the last time. */
static void give_back_of_others(struct removing *r)
{
    uint32_t count = r->m.sent_count;
    for (; r->looked_at < count; r->looked_at++) {
        const struct sent *sent = &r->m.sent[r->looked_at];
        const struct message *recall = &sent->message;
        if (sent->to != OTHER || recall->kind != MESSAGE_RECALL)
            continue;
        struct message back = {.kind = MESSAGE_RECALLED,
                               .session = r->m.other,
                               .serial = recall->serial,
                               .recall.epoch = recall->recall.epoch,
                               .recall.inos = recall->recall.inos,
                               .recall.ino_count = recall->recall.ino_count};
        r->recalls++;
        manager_give(&r->m, OTHER, &back);
    }
}

static void take_leases(struct removing *r, const struct message *reply)
{
    for (uint32_t i = 0; i < reply->reply.lease.object_count && reply->reply.lease.exclusive; i++)
        for (uint32_t k = 0; k < FILES; k++)
            r->ours[k] |= r->inos[k] == reply->reply.lease.objects[i].key.ino;
}

static void remove_all(struct removing *r)
{
    for (uint32_t i = 0; i < FILES; i++) {
        struct asked unlink = {.serial = ++r->serial,
                               .caches = true,
                               .behind = {.able = true, .first = r->sequence + 1},
                               .op = {.code = FS_UNLINK, .ino = FS_ROOT_INO}};
        unlink.op.name = (struct bytes){(const uint8_t *)r->names[i], strlen(r->names[i])};
        unlink.behind.after = r->sequence;
        if (r->ours[i])
            unlink.behind.sequence = ++r->sequence;
        else
            r->waited++;
        struct message reply;
        manager_forget(&r->m);
        r->looked_at = 0;
        manager_ask(&r->m, &unlink);
        for (int n = 0; n < 10 && !manager_reply(&r->m, &unlink, &reply); n++) {
            give_back_of_others(r);
            manager_pass(&r->m, 5 * MS);
        }
        assert_true(manager_reply(&r->m, &unlink, &reply));
        assert_int_equal(reply.err, OK);
        take_leases(r, &reply);
        give_back_of_others(r);
    }
}

static void after_others_have_looked(void **state)
{
    struct removing *r = *state;
    others_look(r);
    remove_all(r);
    assert_in_range(r->waited, 1, FILES / 64 + 4);
    assert_in_range(r->recalls, 1, FILES / 64 + 4);
}

/* Its cache is too small for all of them: the primary still knows that it alone has leases. */
static void more_than_it_remembers(void **state)
{
    struct removing *r = *state;
    remove_all(r);
    assert_in_range(r->waited, 1, FILES / 64 + 2);
    assert_int_equal(r->recalls, 0);
}

/* Who makes a file and removes it again, time after time, will not remove others. */
static void temporary_files(void **state)
{
    struct removing *r = *state;
    struct asked make = {.op = {.code = FS_MKNOD, .ino = FS_ROOT_INO, .mode = S_IFREG | 0644}};
    struct asked unlink = {.op = {.code = FS_UNLINK, .ino = FS_ROOT_INO}};
    make.op.name = unlink.op.name = (struct bytes){(const uint8_t *)"lock", 4};
    others_look(r);
    for (uint32_t i = 0; i < 5; i++) {
        ask_agent(r, make);
        ask_agent(r, unlink);
        assert_null(manager_got(&r->m, OTHER, MESSAGE_RECALL));
    }
}

/* What is left of them is reclaimed: the agent is asked for its leases on many at once. */
static void reclaimed_together(void **state)
{
    struct removing *r = *state;
    uint32_t recalls = 0;
    remove_all(r);
    for (int i = 0; i < 400; i++) {
        manager_forget(&r->m);
        manager_pass(&r->m, FAILOVER / 40);
        const struct message *holds = manager_got(&r->m, AGENT, MESSAGE_HOLDS);
        const uint64_t sessions[] = {r->first, r->m.session, r->m.other};
        for (int k = 0; k < 3 && holds; k++) { /* nobody has them open */
            struct message held = {
                .kind = MESSAGE_HELD, .session = sessions[k], .serial = holds->serial};
            manager_give(&r->m, k < 2 ? AGENT : OTHER, &held);
        }
        if (!manager_got(&r->m, AGENT, MESSAGE_RECALL))
            continue;
        for (uint32_t k = 0; k < r->m.sent_count; k++)
            recalls += r->m.sent[k].message.kind == MESSAGE_RECALL;
        manager_give_back(&r->m);
    }
    assert_in_range(recalls, 1, 2 * (FILES / 64 + 1));
}

/* Then it answers by itself what it does with the file next. */
static void told_again_what_is_its_own(void **state)
{
    struct removing *r = *state;
    struct asked look = {.op = {.code = FS_GETATTR, .ino = r->inos[0]}};
    assert_true(ask_agent(r, look).reply.lease.exclusive);
    others_look(r);
    assert_false(ask_agent(r, look).reply.lease.exclusive);
}

/* Of too many leases those are asked back that were not used for longest: not the one on the
 * directory in which all the others are made. */
static void what_is_used_stays(void **state)
{
    struct grants grants = {0};
    struct session session = {.id = 1};
    (void)state;
    for (uint64_t ino = 1; ino <= 3; ino++)
        grant_new(&grants, grants_need(&grants, ino), &session);
    grant_used(grant_find(grants_find(&grants, 1), &session));
    assert_int_equal(session.held_grants.oldest->inode->ino, 2);
    assert_int_equal(session.held_grants.newest->inode->ino, 1);
    grants_check(&grants);
    grants_drop_all(&grants, &session);
    grants_free(&grants);
}

static bool gets_lease(struct removing *r, uint64_t session, uint64_t ino)
{
    struct message reply;
    const struct asked look = {
        .serial = ++r->serial, .caches = true, .op = {.code = FS_GETATTR, .ino = ino}};
    r->m.session = session;
    assert_int_equal(manager_do(&r->m, &look, &reply), OK);
    return reply.reply.lease.object_count > 0;
}

static uint32_t recalled_from(const struct manager *m, uint64_t session)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < m->sent_count; i++)
        if (m->sent[i].message.kind == MESSAGE_RECALL && m->sent[i].message.session == session)
            count += m->sent[i].message.recall.ino_count;
    return count;
}

/* HF1 of client_leases.c: three sessions fill a table of 200 leases, of which a fourth has two. */
static void small_holders_do_not_pay_for_a_full_table(void **state)
{
    struct removing *r = *state;
    uint64_t sessions[4];
    manager_free(&r->m);
    manager_new_leasing(&r->m, 100);
    for (uint32_t k = 0; k < 4; k++)
        sessions[k] = manager_open(&r->m, AGENT, false);
    r->m.session = sessions[0];
    for (uint32_t i = 0; i < 70; i++) {
        struct message made;
        snprintf(r->names[i], sizeof r->names[i], "f%u", i);
        const struct asked make = {.serial = ++r->serial,
                                   .op = {.code = FS_MKNOD,
                                          .ino = FS_ROOT_INO,
                                          .name = bytes_from(r->names[i]),
                                          .mode = S_IFREG | 0644}};
        assert_int_equal(manager_do(&r->m, &make, &made), OK);
        r->inos[i] = made.reply.result.attr.ino;
    }
    assert_true(gets_lease(r, sessions[3], r->inos[0]) && gets_lease(r, sessions[3], r->inos[1]));
    for (uint32_t i = 0; i < 3 * 70; i++)
        (void)gets_lease(r, sessions[i % 3], r->inos[i / 3]);
    manager_pass(&r->m, FAILOVER / 20);
    assert_true(recalled_from(&r->m, sessions[0]) > 0);
    assert_int_equal(recalled_from(&r->m, sessions[3]), 0);
    assert_true(gets_lease(r, sessions[3], r->inos[2]) && gets_lease(r, sessions[3], r->inos[3]));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int removing_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(after_others_have_looked),
        TEST(more_than_it_remembers),
        TEST(temporary_files),
        TEST(reclaimed_together),
        TEST(told_again_what_is_its_own),
        TEST(small_holders_do_not_pay_for_a_full_table),
        cmocka_unit_test(what_is_used_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
