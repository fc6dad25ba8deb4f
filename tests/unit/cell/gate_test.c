/* SPDX-License-Identifier: MIT
 *
 * gate_test.c: who may send what: each law of gate.h, from both sides.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "core/wire/scopes.h"
#include "node/cell/gate.h"

static const struct gate_user alice = {
    .uid = 1000, .gid = 100, .group_count = 3, .groups = {20, 44, 100}};
static const struct gate_peer stranger = {.role = GATE_STRANGER};
static const struct gate_peer node = {.role = GATE_NODE};
static const struct gate_peer guest = {.role = GATE_GUEST};
static const struct gate_peer administrator = {.role = GATE_ADMINISTRATOR, .uid = -1};
static const struct gate_peer machine = {.role = GATE_CLIENT, .uid = -1};
static const struct gate_peer bound = {.role = GATE_CLIENT, .uid = 1000, .user = &alice};

static const enum message_kind all[] = {
    MESSAGE_WHERE,     MESSAGE_MOVED,   MESSAGE_OPEN,   MESSAGE_OPENED,   MESSAGE_CLOSE,
    MESSAGE_RENEW,     MESSAGE_RENEWED, MESSAGE_REPLY,  MESSAGE_HOLDS,    MESSAGE_HELD,
    MESSAGE_HEARTBEAT, MESSAGE_HEARD,   MESSAGE_RECORD, MESSAGE_ACK,      MESSAGE_FLUSH,
    MESSAGE_FLUSHED,   MESSAGE_RESIGN,  MESSAGE_JOIN,   MESSAGE_SNAPSHOT, MESSAGE_DIGEST,
    MESSAGE_LEAVES,    MESSAGE_KEYS,    MESSAGE_NAMES,  MESSAGE_FETCH,    MESSAGE_OBJECTS,
    MESSAGE_TAKE_OVER, MESSAGE_CALL,    MESSAGE_ANSWER, MESSAGE_GREETING, MESSAGE_CLAIM,
    MESSAGE_CLAIMED,   MESSAGE_GRANTED, MESSAGE_SYNC};

static bool an_agent_sends(enum message_kind kind)
{
    return kind == MESSAGE_WHERE || kind == MESSAGE_OPEN || kind == MESSAGE_CLOSE ||
           kind == MESSAGE_RENEW || kind == MESSAGE_HELD || kind == MESSAGE_CLAIMED ||
           kind == MESSAGE_SYNC || kind == MESSAGE_CALL;
}

/* One that takes a volume along. */
static bool a_copy_sends(enum message_kind kind)
{
    return kind == MESSAGE_HEARD || kind == MESSAGE_ACK || kind == MESSAGE_JOIN ||
           kind == MESSAGE_DIGEST || kind == MESSAGE_KEYS || kind == MESSAGE_FETCH;
}

static void kinds(void **state)
{
    struct message pbft_request = {.kind = MESSAGE_PBFT_ASK}; /* it may name any user */
    (void)state;
    assert_int_equal(gate_message(&machine, &pbft_request), GATE_PASS);
    assert_int_equal(gate_message(&bound, &pbft_request), GATE_KIND);
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        struct message message = {.kind = all[i]};
        enum gate_verdict agent = an_agent_sends(all[i]) ? GATE_PASS : GATE_KIND;
        enum gate_verdict trusted = a_copy_sends(all[i]) ? GATE_PASS : agent;
        assert_int_equal(gate_message(&stranger, &message),
                         all[i] == MESSAGE_CALL ? GATE_PASS : GATE_KIND);
        assert_int_equal(gate_message(&machine, &message), trusted);
        assert_int_equal(gate_message(&bound, &message), agent);
        assert_int_equal(gate_message(&administrator, &message), trusted);
        assert_int_equal(gate_message(&node, &message), GATE_PASS);
    }
}

static struct message request(enum fs_code code)
{
    struct message message = {.kind = MESSAGE_REQUEST};
    message.request.op.code = code;
    message.request.op.cred = (struct fs_cred){.uid = 1000, .gid = 100};
    message.request.op.now = 5;
    return message;
}

/* Passes, and is done as this user. */
static void done_as(const struct gate_peer *peer, struct message message, uint32_t uid,
                    uint32_t gid)
{
    assert_int_equal(gate_message(peer, &message), GATE_PASS);
    assert_int_equal(message.request.op.cred.uid, uid);
    assert_int_equal(message.request.op.cred.gid, gid);
    assert_false(message.request.op.cred.checked || message.request.op.cred.cap_fsetid);
    assert_int_equal(message.request.op.now, 0);
}

static void own_user(void **state)
{
    (void)state;
    static const uint32_t known[] = {20, 100, 44}, foreign[] = {20, 0};
    struct message message = request(FS_MKDIR);
    done_as(&bound, message, 1000, 100);
    message.request.op.cred.gid = 44;
    done_as(&bound, message, 1000, 44);
    message.request.op.cred.groups = known;
    message.request.op.cred.group_count = 3;
    done_as(&bound, message, 1000, 44);
    message.request.op.cred.groups = foreign;
    message.request.op.cred.group_count = 2;
    assert_int_equal(gate_message(&bound, &message), GATE_PASS);
    assert_ptr_equal(message.request.op.cred.groups, alice.groups);
    assert_int_equal(message.request.op.cred.group_count, 3);
    message = request(FS_MKDIR); /* a mount sends no supplementary groups */
    assert_int_equal(gate_message(&bound, &message), GATE_PASS);
    assert_ptr_equal(message.request.op.cred.groups, alice.groups);
    assert_int_equal(message.request.op.cred.group_count, 3);
}

static void not_beyond(void **state)
{
    (void)state;
    struct message message = request(FS_MKDIR);
    message.request.op.cred = (struct fs_cred){.checked = true, .cap_fsetid = true};
    done_as(&bound, message, 1000, 100);
    assert_int_equal(gate_message(&machine, &message), GATE_PASS);
    assert_true(message.request.op.cred.checked && message.request.op.cred.uid == 0);
    assert_int_equal(message.request.op.now, 5);
    message = request(FS_MKDIR);
    message.request.op.cred.gid = 0;
    done_as(&bound, message, 1000, 100);
    message = request(FS_SETATTR);
    message.request.op.set = FS_SET_CTIME;
    assert_int_equal(gate_message(&bound, &message), GATE_USER);
    message.request.op.set = FS_SET_MTIME;
    assert_int_equal(gate_message(&bound, &message), GATE_PASS);
    message = request(FS_WRITE);
    message.request.op.flags = FS_WRITE_CACHED;
    assert_int_equal(gate_message(&bound, &message), GATE_USER);
    message.visit.asker = 3;
    gate_message(&machine, &message);
    assert_int_equal(message.visit.asker, 0);
}

/* A3, A4 */
static void written_back(void **state)
{
    (void)state;
    struct gate_peer caching = bound;
    struct message change = request(FS_MKNOD), message;
    caching.may_cache = true;
    change.request.behind.sequence = change.request.op.new_ino = 9;
    change.user = (struct fs_cred){.uid = 0, .bound = true};
    message = change;
    assert_int_equal(gate_message(&caching, &message), GATE_PASS);
    assert_int_equal(message.user.uid, 1000);
    assert_int_equal(message.request.op.now, 5); /* for the replica to check */
    message = change;
    assert_int_equal(gate_message(&machine, &message), GATE_PASS);
    assert_false(message.user.bound);
    message = change;
    assert_int_equal(gate_message(&bound, &message), GATE_KIND); /* during an upgrade */
    message = change;
    message.request.op.code = FS_COMMIT;
    assert_int_equal(gate_message(&caching, &message), GATE_KIND);
}

static void unknown_user(void **state)
{
    (void)state;
    static const struct gate_peer peer = {.role = GATE_CLIENT, .uid = 7};
    struct message message = request(FS_LOOKUP);
    message.request.op.cred = (struct fs_cred){.uid = 7, .gid = 8};
    done_as(&peer, message, 7, 7);
    static const struct gate_peer root = {.role = GATE_CLIENT, .uid = 0};
    message.request.op.cred = (struct fs_cred){.checked = true};
    done_as(&root, message, 0, 0);
}

static void transactions(void **state)
{
    (void)state;
    struct message message = request(FS_COMMIT);
    message.request.op.txn = 5;
    message.request.op.cred = (struct fs_cred){0};
    assert_int_equal(gate_message(&bound, &message), GATE_PASS);
    message.request.op.code = FS_RECLAIM; /* of what the transaction made */
    assert_int_equal(gate_message(&machine, &message), GATE_PASS);
    message.request.op.code = FS_MKDIR;
    done_as(&bound, message, 1000, 100);
}

static void never_by_guests(void **state)
{
    (void)state;
    const struct gate_peer *guests[] = {&administrator, &machine, &bound};
    for (size_t i = 0; i < 3; i++) {
        struct message message = request(FS_FORMAT);
        assert_int_equal(gate_message(guests[i], &message), GATE_KIND);
        message = request(FS_RECLAIM);
        assert_int_equal(gate_message(guests[i], &message), GATE_KIND);
        message = request(FS_MKNOD);
        message.request.op.new_ino = 9; /* of a machine: the primary knows whether it may */
        assert_int_equal(gate_message(guests[i], &message), i == 2 ? GATE_KIND : GATE_PASS);
    }
}

/* A7 */
static void guests_only_read(void **state)
{
    (void)state;
    static const enum fs_code reads[] = {FS_LOOKUP,    FS_GETATTR, FS_ACCESS,  FS_OPEN,
                                         FS_READLINK,  FS_READ,    FS_READDIR, FS_GETXATTR,
                                         FS_LISTXATTR, FS_SEEK};
    for (uint32_t code = 0; code <= FS_CODE_COUNT; code++) {
        struct message message = request((enum fs_code)code);
        bool read = false;
        message.request.op.flags = code == FS_SEEK ? 3 : 0;
        for (size_t i = 0; i < sizeof reads / sizeof *reads; i++)
            read = read || reads[i] == code;
        assert_int_equal(gate_message(&guest, &message), read ? GATE_PASS : GATE_USER);
        if (read)
            done_as(&guest, message, GATE_NOBODY, GATE_NOBODY);
        message.request.op.txn = 5;
        assert_int_equal(gate_message(&guest, &message), GATE_USER);
    }
    struct message message = request(FS_SEEK);
    message.request.op.flags = FS_SEEK_CHANGES;
    assert_int_equal(gate_message(&guest, &message), GATE_USER);
    message = request(FS_OPEN);
    message.request.op.mask = 6;
    assert_int_equal(gate_message(&guest, &message), GATE_USER);
    message.request.op.mask = 4;
    message.request.op.flags = FS_OPEN_TRUNCATE;
    assert_int_equal(gate_message(&guest, &message), GATE_USER);
    message = request(FS_GETATTR);
    message.request.op.cred = (struct fs_cred){.checked = true, .cap_fsetid = true};
    message.request.caches = message.request.durable = message.request.behind.able = true;
    message.request.behind.sequence = 4;
    done_as(&guest, message, GATE_NOBODY, GATE_NOBODY);
    assert_int_equal(gate_message(&guest, &message), GATE_PASS);
    assert_true(message.guest && message.request.op.cred.walks);
    assert_false(message.request.caches || message.request.durable || message.request.behind.able ||
                 message.request.behind.sequence);
}

/* A7: what was removed, snapshots, and files that were open to everybody once. */
static void guests_see_nothing_old(void **state)
{
    (void)state;
    static const uint64_t lists[] = {FS_TRASH_INO, FS_SNAPSHOTS_INO};
    for (size_t i = 0; i < 2; i++) {
        struct message message = request(FS_READDIR);
        message.request.op.ino = lists[i];
        assert_int_equal(gate_message(&guest, &message), GATE_USER);
        assert_int_equal(gate_message(&bound, &message), GATE_PASS);
    }
    struct message message = request(FS_READ);
    message.request.op.handle.rights = 4;
    assert_int_equal(gate_message(&guest, &message), GATE_PASS);
    assert_int_equal(message.request.op.handle.rights, 0);
}

static void guests_hold_nothing(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        struct message message = {.kind = all[i]};
        bool may = an_agent_sends(all[i]) && all[i] != MESSAGE_HELD && all[i] != MESSAGE_CLAIMED &&
                   all[i] != MESSAGE_SYNC;
        assert_int_equal(gate_message(&guest, &message), may ? GATE_PASS : GATE_KIND);
    }
    struct message message = {.kind = MESSAGE_RECALLED};
    assert_int_equal(gate_message(&guest, &message), GATE_KIND);
}

static void calls(void **state)
{
    (void)state;
    assert_false(gate_call(GATE_STRANGER, GATE_GUEST));
    assert_true(gate_call(GATE_GUEST, GATE_GUEST));
    assert_false(gate_call(GATE_GUEST, GATE_CLIENT));
    assert_true(gate_call(GATE_STRANGER, GATE_STRANGER));
    assert_false(gate_call(GATE_STRANGER, GATE_CLIENT));
    assert_true(gate_call(GATE_CLIENT, GATE_CLIENT));
    assert_false(gate_call(GATE_CLIENT, GATE_ADMINISTRATOR));
    assert_true(gate_call(GATE_ADMINISTRATOR, GATE_ADMINISTRATOR));
    assert_false(gate_call(GATE_ADMINISTRATOR, GATE_NODE));
    assert_true(gate_call(GATE_NODE, GATE_NODE));
}

static struct gate_peer restricted(struct text *list, struct scope scope)
{
    text_clear(list);
    scopes_add(list, &scope);
    return (struct gate_peer){
        .role = GATE_RESTRICTED, .uid = -1, .scopes = {(const uint8_t *)list->data, list->len}};
}

/* A8, for every kind that there is or may be. */
static void restricted_kinds(void **state)
{
    struct text list = {0};
    const struct gate_peer granted = restricted(&list, (struct scope){.path = bytes_from("")});
    const struct gate_peer other = {.role = GATE_RESTRICTED, .uid = -1};
    (void)state;
    for (enum message_kind kind = 0; kind < 256; kind++) {
        struct message message = request(FS_READ);
        const bool sends = an_agent_sends(kind) || kind == MESSAGE_REQUEST ||
                           kind == MESSAGE_RECALLED || kind == MESSAGE_WATCH ||
                           kind == MESSAGE_CLOSES || kind == MESSAGE_EXECUTED;
        message.kind = kind;
        if (kind == MESSAGE_WATCH)
            message.watch.op.code = FS_READDIR;
        assert_int_equal(gate_message(&granted, &message) == GATE_PASS, sends);
        assert_int_equal(gate_message(&other, &message) == GATE_PASS, kind == MESSAGE_CALL);
    }
    struct message hoarded = request(FS_WRITE);
    hoarded.request.op.flags = FS_WRITE_CHANGES;
    assert_int_equal(gate_message(&granted, &hoarded), GATE_USER);
    assert_false(gate_call(GATE_RESTRICTED, GATE_CLIENT));
    text_free(&list);
}

/* A8 */
static void scopes_are_the_nodes(void **state)
{
    struct text list = {0};
    const struct scope limited[] = {{.path = bytes_from("a")},
                                    {.path = bytes_from(""), .read_only = true},
                                    {.path = bytes_from(""), .root_squash = true}};
    struct message message = request(FS_READ);
    (void)state;
    for (size_t i = 0; i < sizeof limited / sizeof *limited; i++) {
        struct gate_peer peer = restricted(&list, limited[i]);
        message.scopes = bytes_from("its own");
        assert_int_equal(gate_message(&peer, &message), GATE_PASS);
        assert_ptr_equal(message.scopes.data, list.data);
        assert_int_equal(gate_message(&node, &message), GATE_PASS);
        assert_int_equal(message.scopes.len, list.len);
        peer.uid = 7;
        assert_int_equal(gate_message(&peer, &message), GATE_PASS);
        assert_true(message.request.op.cred.bound && message.request.op.cred.uid == 7);
    }
    assert_int_equal(gate_message(&machine, &message), GATE_PASS);
    assert_int_equal(message.scopes.len, 0);
    text_free(&list);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kinds),
        cmocka_unit_test(own_user),
        cmocka_unit_test(not_beyond),
        cmocka_unit_test(written_back),
        cmocka_unit_test(unknown_user),
        cmocka_unit_test(never_by_guests),
        cmocka_unit_test(calls),
        cmocka_unit_test(transactions),
        cmocka_unit_test(guests_only_read),
        cmocka_unit_test(guests_see_nothing_old),
        cmocka_unit_test(guests_hold_nothing),
        cmocka_unit_test(restricted_kinds),
        cmocka_unit_test(scopes_are_the_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
