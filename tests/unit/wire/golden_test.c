/* SPDX-License-Identifier: MIT
 *
 * golden_test.c: the bytes themselves. When this fails, nodes of before no longer understand those
 * of now, and replies that are kept on disks can no longer be read: the change is a mistake, or
 * needs a new version.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/line.h"
#include "core/fs/snapshots.h"
#include "core/wire/listings.h"
#include "core/wire/notices.h"
#include "core/wire/private.h"
#include "samples.h"

static const char *released_path, *manual_path;

/* Compares with hexadecimal; blanks are for the reader. */
static void expect(struct bytes bytes, const char *golden)
{
    char *text = calloc(1, bytes.len * 2 + 1), *wanted = calloc(1, strlen(golden) + 1);
    assert_true(text && wanted);
    for (size_t i = 0; i < bytes.len; i++)
        snprintf(text + 2 * i, 3, "%02x", bytes.data[i]);
    for (size_t len = 0; *golden; golden++)
        if (*golden != ' ')
            wanted[len++] = *golden;
    assert_string_equal(text, wanted);
    free(text);
    free(wanted);
}

/* As version 1 sends it: the version in the prefix is all that others change. */
static void check(const struct message *message, const char *golden)
{
    struct arena arena;
    arena_init(&arena);
    struct bytes bytes = sample_bytes(message, &arena);
    uint8_t *first = arena_copy(&arena, bytes.data, bytes.len);
    assert_int_equal(first[4], wire_version());
    first[4] = 1;
    expect((struct bytes){first, bytes.len}, golden);
    arena_free(&arena);
}

static void a_read(void **state)
{
    (void)state;
    struct message m = {.kind = MESSAGE_REQUEST,
                        .volume = {0xa0, 0xa1, 0xa2, 0xa3, 0xa4, 0xa5, 0xa6, 0xa7, 0xa8, 0xa9, 0xaa,
                                   0xab, 0xac, 0xad, 0xae, 0xaf},
                        .number = 7,
                        .session = 0x1122334455667788,
                        .serial = 300,
                        .slot = 3};
    m.request.op = (struct fs_op){.code = FS_READ,
                                  .cred = {.uid = 1000, .gid = 100, .checked = true},
                                  .ino = 17,
                                  .offset = 131072,
                                  .length = 4096};
    check(&m, "50465357 0100 0800 36000000 0a10a0a1a2a3a4a5a6a7a8a9aaabacadaeaf "
              "1007 198877665544332211 20ac02 2803 "
              "3212081010e80718642001281130808008388020");
}

static void a_write(void **state)
{
    (void)state;
    struct message m = {.kind = MESSAGE_REQUEST, .session = 1, .serial = 1};
    m.request.op = (struct fs_op){.code = FS_WRITE, .now = 1, .ino = 17, .offset = 5};
    m.request.op.value = m.payload = (struct bytes){(const uint8_t *)"hello", 5};
    check(&m, "50465357 0100 0800 1c000000 190100000000000000 2001 "
              "320f081128113005710100000000000000 68656c6c6f");
}

static void a_reply(void **state)
{
    (void)state;
    struct message m = {.kind = MESSAGE_REPLY, .session = 1, .serial = 1};
    m.reply.result.attr = (struct fs_attr){.ino = 17,
                                           .size = 10,
                                           .blocks = 8,
                                           .mode = 0100644,
                                           .uid = 1000,
                                           .gid = 100,
                                           .nlink = 1,
                                           .mtime = -1};
    m.reply.result.length = 5;
    check(&m, "50465357 0100 0900 2b000000 190100000000000000 2001 "
              "3a1e0a1a081110a4830218e80720642801300a380851ffffffffffffffff "
              "2805");
    m = (struct message){.kind = MESSAGE_REPLY, .session = 1, .serial = 1, .err = ERR_NOENT};
    check(&m, "50465357 0100 0900 14000000 190100000000000000 2001 3a00 "
              "42054e4f454e54");
}

static void a_heartbeat(void **state)
{
    (void)state;
    struct message m = {
        .kind = MESSAGE_HEARTBEAT,
        .number = 2,
        .heartbeat.sent_ns = 1,
        .heartbeat.view = {.number = 2, .primary = 3, .count = 2, .members = {1, 3}},
        .heartbeat.committed = {0x1000, 3},
        .heartbeat.last = {0x2000, 3}};
    check(&m, "50465357 0100 2000 29000000 1002 2001 4a0b0900100000000000001003 "
              "5a0b0900200000000000001003 820108080210031a020103");
}

static void a_record(void **state)
{
    (void)state;
    struct message m = {.kind = MESSAGE_RECORD,
                        .record.before = {0x1000, 3},
                        .record.stamp = {0x2000, 3},
                        .record.head = {(const uint8_t *)"head", 4},
                        .payload = {(const uint8_t *)"payload", 7}};
    check(&m, "50465357 0100 2200 20000000 4a0b0900200000000000001003 "
              "520b0900100000000000001003 620468656164 7061796c6f6164");
}

static void names_and_leaves(void **state)
{
    (void)state;
    static const struct message_name names[] = {{{OBJECT_BLOCK, 17, 2}, {0x1000, 3}, 0}};
    static const struct message_leaf leaves[] = {{{OBJECT_BLOCK, 17, 2}, 9, 0x1122334455667788}};
    struct message m = {.kind = MESSAGE_NAMES, .names.items = names, .names.count = 1};
    check(&m, "50465357 0100 2c00 1b000000 "
              "aa0118080410111902000000000000002100100000000000002803");
    m = (struct message){.kind = MESSAGE_LEAVES, .leaves.items = leaves, .leaves.count = 1};
    m.leaves.next = (struct object_key){OBJECT_BLOCK, 17, 3};
    check(&m, "50465357 0100 2a00 2b000000 8a010d08041011190300000000000000 "
              "a20118080410111902000000000000002009298877665544332211");
}

static void a_scheme_speaks(void **state)
{
    (void)state;
    struct message m = {.kind = MESSAGE_PBFT_ANSWER,
                        .serial = 1,
                        .body = {(const uint8_t *)"body", 4},
                        .payload = {(const uint8_t *)"payload", 7}};
    check(&m, "50465357 0100 5100 09000000 2001 820204626f6479 7061796c6f6164");
    m = (struct message){.kind = MESSAGE_COMPARES, .compares = {.run = 9, .gentle = true}};
    check(&m, "50465357 0100 5b00 0b000000 190900000000000000 7801");
    m.compares = (struct message_compares){.run = 9, .stage = 3, .exact = true, .hash = 5};
    check(&m, "50465357 0100 5b00 0f000000 190900000000000000 2005 6803 7801");
}

static void a_kept_reply(void **state)
{
    (void)state;
    struct arena arena;
    struct fs_result result = {.attr = {.ino = 17, .mode = 0100644}, .length = 5};
    arena_init(&arena);
    expect(wire_keep_reply(300, ERR_EXIST, &result, &arena),
           "08ac02 12054558495354 1a0a0a06081110a483022805");
    arena_free(&arena);
}

static void check_op(struct fs_op op, const char *golden)
{
    check(&(struct message){.kind = MESSAGE_REQUEST, .request.op = op}, golden);
}

static void parameters_without_a_field_of_their_own(void **state)
{
    (void)state;
    check_op((struct fs_op){.code = FS_READ, .version = {7, 2}},
             "50465357 0100 0800 09000000 3207 0810 6002 900107");
    check_op((struct fs_op){.code = FS_SEEK, .flags = FS_SEEK_VERSION, .version = {7, 2}},
             "50465357 0100 0800 0b000000 3209 0813 3002 4818 900107");
    check_op((struct fs_op){.code = FS_SEEK, .flags = FS_SEEK_CHANGES, .changes = {4, true, 7, 5}},
             "50465357 0100 0800 0f000000 320d 0813 3007 3801 4811 6004 900105");
    check_op((struct fs_op){.code = FS_LOCK, .wait = 3, .lock_number = 7},
             "50465357 0100 0800 0c000000 320a 081b 3003 900107 ba0100");
    check_op((struct fs_op){.code = FS_READDIR, .ino = FS_VERSIONS_INO, .listed = {7, 5}},
             "50465357 0100 0800 14000000 3212 0815 28fcffffffffffffff3f 900107 a00105");
    check(&(struct message){.kind = MESSAGE_REPLY, .reply.result.version = {17, {7, 2}}},
          "50465357 0100 0900 0a000000 3a08 1206 0811 1802 3007");
    check(&(struct message){.kind = MESSAGE_REPLY, .reply.result.listed = {7, 5}},
          "50465357 0100 0900 08000000 3a06 0a04 3007 4005");
}

static void expect_attr(struct fs_entry entry, struct fs_attr attr)
{
    assert_memory_equal(&entry.attr, &attr, sizeof attr);
}

static void listings_keep_their_released_encoding(void **state)
{
    (void)state;
    const struct fs_entry sent = {.attr = {.flags = 1,
                                           .ino = 2,
                                           .size = 3,
                                           .uid = 4,
                                           .gid = 5,
                                           .nlink = 6,
                                           .rdev = 7,
                                           .ctime = 8,
                                           .btime = 9}};
    const struct trash_entry t = trash_entry_decode(&sent);
    assert_true(t.dir == 7 && t.removed_ns == 8);
    expect_attr(trash_entry_encode(&t, 1), sent.attr);
    const struct version_entry v = version_entry_decode(&sent);
    assert_true(v.number == 1 && v.base == 7 && v.made_ns == 8 && v.state_time == 9);
    expect_attr(version_entry_encode(&v, 1), sent.attr);
    const struct conflict_entry c = conflict_entry_decode(&sent);
    assert_true(c.moved && c.ino == 2 && c.key == 3 && c.machine == 4 && c.other == 5);
    assert_true(c.fate == 6 && c.dir == 7 && c.made_ns == 8 && c.state_time == 9);
    expect_attr(conflict_entry_encode(&c, 1), sent.attr);
    const struct machine_entry m = machine_entry_decode(&sent);
    assert_true(m.number == 2 && m.heard_ns == 8 && m.dismissed);
    expect_attr(machine_entry_encode(&m, 1), (struct fs_attr){.ino = 2, .nlink = 1, .ctime = 8});
    struct fs_op op = {0};
    dismissal_encode((struct dismissal){.kind = DISMISS_MACHINE, .machine = 2}, &op);
    assert_true(op.flags == 1 && op.offset == 2 && dismissal_decode(&op).machine == 2);
    dismissal_encode((struct dismissal){.kind = DISMISS_CONFLICT, .conflict_key = 3}, &op);
    assert_true(op.flags == 0 && op.offset == 3 && dismissal_decode(&op).conflict_key == 3);
}

static void expect_notice(struct fs_op op, uint32_t flags, struct bytes value)
{
    assert_true(op.code == FS_UNLINK && op.ino == FS_TOLD_INO && op.cred.checked && !op.offset);
    assert_true(op.flags == flags && op.length == 7);
    assert_true(op.value.data == value.data && op.value.len == value.len);
}

static void notices_keep_their_released_encoding(void **state)
{
    (void)state;
    struct fs_op op = {
        .code = FS_UNLINK, .ino = FS_TOLD_INO, .length = 7, .value = bytes_from("x")};
    struct snapshot_notice snapshot;
    struct expiry_notice expiry;
    assert_false(snapshot_notice_decode(&op, &snapshot) || expiry_notice_decode(&op, &expiry));
    op.flags = 2;
    assert_true(expiry_notice_decode(&op, &expiry) && !snapshot_notice_decode(&op, &snapshot));
    assert_int_equal(expiry.until, 7);
    expect_notice(expiry_notice_encode(&expiry), 2, op.value);
    for (op.flags = 0x100; op.flags <= 0x200; op.flags += 0x100) {
        assert_true(snapshot_notice_decode(&op, &snapshot) && !expiry_notice_decode(&op, &expiry));
        assert_true(snapshot.number == 7 && snapshot.deletes == (op.flags == 0x200));
        expect_notice(snapshot_notice_encode(&snapshot), op.flags, op.value);
    }
    op.flags = 0x102;
    op.ino = FS_ROOT_INO; /* the removal of a file */
    assert_false(snapshot_notice_decode(&op, &snapshot) || expiry_notice_decode(&op, &expiry));
}

/* The file has messages of release 0.3: a line of bytes, and a line with their meaning. */
static void released_messages_keep_their_meaning(void **state)
{
    (void)state;
    static char hex[4096], meaning[4096], text[4096];
    static uint8_t bytes[sizeof hex / 2];
    FILE *file = fopen(released_path, "r");
    unsigned count = 0;
    assert_non_null(file);
    for (; fscanf(file, "%4095s %4095[^\n]", hex, meaning) == 2; count++) {
        struct arena arena;
        struct message m;
        size_t len = strlen(hex) / 2;
        for (size_t i = 0; i < len; i++)
            bytes[i] = (uint8_t)strtoul((char[]){hex[2 * i], hex[2 * i + 1], 0}, NULL, 16);
        arena_init(&arena);
        assert_int_equal(wire_decode((struct bytes){bytes, len}, &arena, &m), OK);
        assert_string_equal(message_print(&m, text, sizeof text), meaning);
        hex[9] = '1';
        check(&m, hex);
        arena_free(&arena);
    }
    fclose(file);
    assert_true(count > 60);
}

/* Prints the row if the manual lacks it. */
static bool lacks(const char *manual, const char *row)
{
    return !strstr(manual, row) && puts(row) >= 0;
}

static void describe_kind(uint32_t number, const struct wire_kind *kind, struct line *row)
{
    static const char *const senders[] = {"anybody", "guest", "machine", "node"};
    line_add(row, "| %u | %s%s | %s |", number, kind->name, kind->control ? "*" : "",
             senders[kind->sender]);
    for (uint32_t earlier = 1; earlier < number; earlier++)
        if (wire_kind_of(earlier) && wire_kind_of(earlier)->fields == kind->fields) {
            line_add(row, " as %u |", earlier);
            return;
        }
    for (const struct wire_field *f = kind->fields; f < kind->fields + kind->field_count; f++) {
        const char *dot = strchr(f->member.name, '.');
        if (!dot || strncmp(f->member.name, "visit.", 6) == 0 || strstr(f->head.name, "_count"))
            continue; /* the envelope, or the length of a list */
        line_add(row, " %s", dot + 1);
        if (strcmp(dot + 1, f->head.name) != 0)
            line_add(row, "=%s", f->head.name);
    }
    line_add(row, " |");
}

static void the_manual_has_each_kind(void **state)
{
    (void)state;
    static char manual[1 << 16], text[1024];
    FILE *file = fopen(manual_path, "r");
    unsigned missing = 0;
    assert_non_null(file);
    assert_true(fread(manual, 1, sizeof manual - 1, file) > 0);
    fclose(file);
    for (uint32_t kind = 0; kind <= UINT8_MAX; kind++) {
        if (!wire_kind_of(kind))
            continue;
        describe_kind(kind, wire_kind_of(kind), &(struct line){text, sizeof text, 0});
        missing += lacks(manual, text);
    }
    assert_int_equal(missing, 0);
}

static void old_peers_are_refused_by_their_version(void **state)
{
    (void)state;
    struct arena arena;
    struct message m;
    arena_init(&arena);
    for (uint32_t kind = MESSAGE_CALL; kind <= MESSAGE_ANSWER; kind++) {
        const struct bytes sent = wire_encode(
            &(struct message){.kind = kind, .serial = 9, .call.text = bytes_from("{}")}, &arena);
        uint8_t *bytes = arena_copy(&arena, sent.data, sent.len);
        bytes[4] = WIRE_OLDEST;
        assert_int_equal(wire_receive((struct bytes){bytes, sent.len}, &arena, &m), OK);
        assert_int_equal(m.call.text.len, 2);
        bytes[4] = WIRE_OLDEST - 1;
        assert_int_equal(wire_receive((struct bytes){bytes, sent.len}, &arena, &m),
                         kind == MESSAGE_CALL ? ERR_NOTSUP : OK);
        assert_int_equal(m.serial, 9);
    }
    assert_string_equal(
        (const char *)m.call.text.data,
        "{\"ok\":false,\"code\":\"NOTSUP\",\"error\":\"A node runs PactFS 0.5, which "
        "cannot work with releases after 0.6. Install 0.6 or later there, and "
        "restart the node and the mounts.\"}");
    arena_free(&arena);
}

/* Numbers that are on the wire or in logs: they stay what they are. */
static void numbers_stay(void **state)
{
    (void)state;
    assert_int_equal(MESSAGE_WHERE, 1);
    assert_int_equal(MESSAGE_HELD, 11);
    assert_int_equal(MESSAGE_HEARTBEAT, 32);
    assert_int_equal(MESSAGE_TAKE_OVER, 47);
    assert_int_equal(MESSAGE_SYNC, 48);
    assert_int_equal(MESSAGE_PROBE, 51);
    assert_int_equal(MESSAGE_WITNESS, 64);
    assert_int_equal(MESSAGE_PBFT_ASK, 80);
    assert_int_equal(MESSAGE_HAVE, 88);
    assert_int_equal(MESSAGE_CALL, 96);
    assert_int_equal(MESSAGE_ANSWER, 97);
    assert_int_equal(FS_FORMAT, 1);
    assert_int_equal(FS_RECLAIM, 26);
    assert_int_equal(FS_LOCK, 27);
    assert_int_equal(FS_ROLLBACK, 30);
    assert_int_equal(FS_DECIDE, 32);
    assert_int_equal(FS_SET_BTIME, 512);
    assert_int_equal(OBJECT_SESSION, 7);
}

int main(int argc, char **argv)
{
    INVARIANT(argc == 3);
    released_path = argv[1];
    manual_path = argv[2];
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read),
        cmocka_unit_test(a_write),
        cmocka_unit_test(a_reply),
        cmocka_unit_test(a_heartbeat),
        cmocka_unit_test(a_record),
        cmocka_unit_test(names_and_leaves),
        cmocka_unit_test(a_kept_reply),
        cmocka_unit_test(listings_keep_their_released_encoding),
        cmocka_unit_test(notices_keep_their_released_encoding),
        cmocka_unit_test(numbers_stay),
        cmocka_unit_test(a_scheme_speaks),
        cmocka_unit_test(parameters_without_a_field_of_their_own),
        cmocka_unit_test(released_messages_keep_their_meaning),
        cmocka_unit_test(the_manual_has_each_kind),
        cmocka_unit_test(old_peers_are_refused_by_their_version),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
