/* SPDX-License-Identifier: MIT
 *
 * journal_world.c: see journal_world.h.
 */
#include "journal_world.h"

struct world w;

/* --- the world --- */

static void write_memory(struct unsent_region *region, size_t at, const void *data, size_t len)
{
    (void)region;
    w.writes_left -= w.writes_left > 0;
    if (w.writes_left)
        memcpy(w.memory + at, data, len);
    else if (len > 8 && !w.mute) /* the fatal write is torn */
        memcpy(w.memory + at, data, len / 2);
    w.mute |= !w.writes_left;
}

static void no_room(struct unsent_region *region, size_t size)
{
    (void)region, (void)size;
}

static bool keep(struct unsent_region *region, const struct kept_change *kept, struct bytes data)
{
    struct fs_op op;
    (void)region;
    assert_true(!w.writes_left || unsent_change_unpack(&kept->change, data, &op));
    w.kept += w.writes_left > 0;
    w.reason = unsent_err_unpack(&kept->reason);
    return true;
}

static bool stays_fenced(void *ctx, struct program_id program)
{
    (void)ctx, (void)program;
    return w.kept > 0;
}

static void resumed(void *ctx, uint32_t changes)
{
    (void)ctx, (void)changes;
    w.suspensions++;
}

static enum err send_letter(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    (void)net, (void)to;
    if (w.mute)
        return OK;
    size_t len = pieces[0].len + (count > 1 ? pieces[1].len : 0);
    uint8_t *at = malloc(len);
    assert_true(w.letter_count < LETTERS);
    w.letters[w.letter_count++] = (struct env_iov){at, len};
    for (int i = 0; i < count; i++)
        bytes_copy(&at, (struct bytes){pieces[i].data, pieces[i].len});
    return OK;
}

static void deliver_letters(void)
{
    for (uint32_t i = 0; i < w.letter_count; i++) {
        struct message message;
        arena_reset(&w.m.arena);
        const struct bytes letter = {w.letters[i].data, w.letters[i].len};
        assert_int_equal(wire_decode(letter, &w.m.arena, &message), OK);
        if ((message.kind != MESSAGE_REQUEST || !w.loses_requests) &&
            (message.kind != MESSAGE_CLAIMED || !w.loses_claims))
            manager_give(&w.m, AGENT, &message);
        free(w.letters[i].data);
    }
    w.letter_count = 0;
}

void step(const struct asked *of_other)
{
    manager_forget(&w.m);
    deliver_letters();
    if (of_other)
        manager_ask(&w.m, of_other);
    sim_advance(w.m.sim, 10 * MS);
    for (uint32_t i = 0; i < w.m.sent_count && w.remote && !w.deaf; i++)
        if (w.m.sent[i].to == AGENT)
            remote_deliver(w.remote, SELF, &w.m.sent[i].message);
    if (w.remote)
        remote_check(w.remote);
}

struct message other(struct fs_op op)
{
    const struct asked asked = {.other = true, .serial = ++w.serial, .op = op};
    struct message reply = {0};
    for (uint32_t i = 0; i < 2000; i++) {
        step(&asked);
        if (manager_reply(&w.m, &asked, &reply) && reply.err != ERR_AGAIN)
            return reply;
    }
    fail_msg("the other client waits for ever");
    return reply;
}

void kill_client(void)
{
    remote_abandon(w.remote);
    request_abandon(&w.request);
    w.remote = NULL;
}

void pass(uint64_t ns)
{
    for (uint64_t passed = 0; passed < ns; passed += 10 * MS)
        step(NULL);
}

void set_outage(bool on)
{
    w.mute = w.deaf = on;
}

void fail_over(void)
{
    kill_client();
    manager_restart(&w.m);
    w.options.env = w.m.env;
}

void start_client(bool restarts, uint32_t calls)
{
    w.mute = w.deaf = false;
    w.region.restarts = restarts;
    assert_int_equal(remote_new(&w.options, &w.remote), OK);
    remote_expect(w.remote, &w.token, calls);
}

struct fs_op named(enum fs_code code, uint64_t dir, const char *name)
{
    return (struct fs_op){.code = code,
                          .ino = dir,
                          .name = bytes_from(name),
                          .mode = code == FS_MKNOD ? FS_REG | 0644 : 0755};
}

void restart(void)
{
    kill_client();
    if (w.restarts_late)
        other(named(FS_LOOKUP, FS_ROOT_INO, "none"));
    if (++w.crashes % 2) {
        w.writes_left = w.crashes / 2 % 24 + 1;
        start_client(true, 1);
        for (uint32_t i = 0; i < 3; i++)
            step(NULL);
        kill_client();
    }
    w.writes_left = FOREVER;
    start_client(true, 1);
    assert_true(remote_is_resumed(w.remote));
}

static void request_done(struct request *request)
{
    (void)request;
    w.done = true;
}

void start_call(struct fs_op op)
{
    struct executor *executor = remote_executor(w.remote);
    request_end(&w.request);
    request_begin(&w.request);
    w.request.op = op;
    w.request.op.cred.checked = true;
    w.request.program = w.program;
    w.request.token = w.token;
    w.request.target.ino = op.ino;
    w.request.done = request_done;
    w.done = (op.code ? executor->ops->execute : executor->ops->sync)(executor, &w.request);
}

enum err call(struct fs_op op)
{
    w.token++;
    do {
        if (!w.writes_left)
            restart();
        start_call(op);
        for (uint32_t i = 0; !w.done && w.writes_left; i++) {
            assert_true(i < 2000);
            step(NULL);
        }
    } while (!w.writes_left);
    remote_replied(w.remote, w.token);
    return w.request.err;
}

void begin(void (*found)(struct manager *m), struct remote_options options)
{
    static const struct net_ops ops = {.send = send_letter};
    static const uint32_t nodes[] = {SELF};
    memset(&w, 0, sizeof w);
    found(&w.m);
    w.m.other = manager_open(&w.m, OTHER, false);
    w.memory = calloc(2, UNSENT_LEAST);
    w.region = (struct unsent_region){.bytes = w.memory,
                                      .size = UNSENT_LEAST,
                                      .boot = 1,
                                      .write = write_memory,
                                      .grow = no_room,
                                      .keep = keep};
    w.net = (struct net){&ops, AGENT};
    w.options = options;
    w.options.env = w.m.env;
    w.options.net = &w.net;
    w.options.nodes = nodes;
    w.options.node_count = 1;
    w.options.timing = timing_of(FAILOVER);
    w.options.slots = 4; /* so that changes also wait for one */
    w.options.caches = true;
    w.options.journal = &w.region;
    w.options.resumed = resumed;
    w.options.stays_fenced = stays_fenced;
    memcpy(w.options.volume, w.m.identity.uuid, sizeof w.options.volume);
    w.writes_left = FOREVER;
    start_client(false, 0);
}

int end(void **state)
{
    (void)state;
    kill_client();
    deliver_letters();
    manager_free(&w.m);
    free(w.memory);
    return 0;
}

/* --- what programs do --- */

uint64_t make(enum fs_code code, uint64_t dir, const char *name)
{
    assert_int_equal(call(named(code, dir, name)), OK);
    return w.request.result.attr.ino;
}

struct fs_op appending(uint64_t ino, const char *text)
{
    return (struct fs_op){
        .code = FS_WRITE, .ino = ino, .flags = FS_WRITE_APPEND, .value = bytes_from(text)};
}

void append(uint64_t ino, const char *text)
{
    assert_int_equal(call(appending(ino, text)), OK);
    assert_int_equal(w.request.result.length, strlen(text));
}

void move(uint64_t dir, const char *from, const char *to)
{
    struct fs_op op = named(FS_RENAME, dir, from);
    op.ino2 = dir;
    op.name2 = bytes_from(to);
    assert_int_equal(call(op), OK);
}

struct fs_op locking(uint64_t ino, enum lock_type type)
{
    return (struct fs_op){
        .code = FS_LOCK, .ino = ino, .lock = {.ino = ino, .owner = 1, .type = type}};
}

enum err sync_file(uint64_t ino)
{
    return call((struct fs_op){.ino = ino});
}

void expect_text(uint64_t dir, const char *name, const char *text)
{
    uint64_t ino = other(named(FS_LOOKUP, dir, name)).reply.result.attr.ino;
    const struct message read = other((struct fs_op){.code = FS_READ, .ino = ino, .length = 99});
    assert_int_equal(read.err, OK);
    assert_int_equal(read.payload.len, strlen(text));
    assert_memory_equal(read.payload.data, text, strlen(text));
}

struct files leave_unsent(uint32_t lock_calls)
{
    struct files f = {.dir = make(FS_MKDIR, FS_ROOT_INO, "dir")};
    f.one = make(FS_MKNOD, f.dir, "one");
    f.two = make(FS_MKNOD, f.dir, "two");
    assert_int_equal(sync_file(0), OK);
    for (uint32_t i = 0; i < lock_calls; i++)
        assert_int_equal(call(locking(f.one, i % 2 ? LOCK_NONE : LOCK_EXCLUSIVE)), OK);
    w.deaf = true;
    append(f.one, "a");
    step(NULL);
    step(NULL);
    w.mute = true;
    append(f.one, "b");
    append(f.two, "b");
    return f;
}

void expect_all_made(struct files f)
{
    w.mute = w.deaf = false;
    assert_int_equal(sync_file(f.one), OK);
    expect_text(f.dir, "one", "ab");
    expect_text(f.dir, "two", "b");
    assert_int_equal(w.kept, 0);
}

void without_grace(struct manager *m)
{
    manager_new_with(m, &(struct contract){.grace = {.is_set = true}});
}
