/* SPDX-License-Identifier: MIT
 *
 * stored.c: see stored.h. The database is a bbolt file: B+ trees of pages, of which the newer of
 * two meta pages names the root. The root tree holds the *buckets*, each a tree or an inline page.
 */
#include "io/etcd/stored.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/bytes.h"
#include "io/etcd/etcd.h"

#define MAGIC         0xed0cdaedu
#define PAGE_HEAD     16u
#define ELEMENT       16u
#define BUCKET_HEAD   16u
#define BRANCH        1u
#define LEAF          2u
#define NODE_MAX      16384u /* bytes that are read of a page with its overflow */
#define NODES_MAX     32u    /* that are read; it bounds the recursion too */
#define FIRST_VERSION 304u   /* a new cluster stores 3.0 until its members have agreed */

struct reading {
    int fd;
    uint32_t page_size, nodes;
    struct etcd_stored stored;
};

struct pair {
    struct bytes key, value;
};
typedef void visit_pair(struct reading *r, struct pair pair);

/* --- trees --- */

static void walk_page(struct reading *r, uint64_t page, visit_pair *visit);

static void walk_node(struct reading *r, struct bytes node, visit_pair *visit)
{
    struct cursor c = cursor_over(node.data, node.len);
    (void)get_u64(&c);
    const uint32_t word = get_u32(&c), kind = word & 0xffff, count = word >> 16;
    (void)get_u32(&c);
    for (uint64_t at = PAGE_HEAD; at < PAGE_HEAD + count * ELEMENT && !c.bad; at += ELEMENT) {
        (void)get_u32(&c);
        const uint64_t key = at + get_u32(&c), rest = get_u64(&c);
        const uint64_t key_len = (uint32_t)rest, value_len = rest >> 32;
        if (kind == BRANCH && !c.bad)
            walk_page(r, rest, visit);
        else if (kind == LEAF && !c.bad && key + key_len + value_len <= node.len)
            visit(r, (struct pair){{node.data + key, key_len},
                                   {node.data + key + key_len, value_len}});
    }
}

static void walk_page(struct reading *r, uint64_t page, visit_pair *visit)
{
    uint8_t node[NODE_MAX];
    if (r->nodes == NODES_MAX || page > INT32_MAX)
        return;
    r->nodes++;
    const ssize_t got = pread(r->fd, node, sizeof node, (off_t)(page * r->page_size));
    if (got > 0)
        walk_node(r, (struct bytes){node, (size_t)got}, visit);
}

static void walk_bucket(struct reading *r, struct bytes bucket, visit_pair *visit)
{
    if (bucket.len < BUCKET_HEAD)
        return;
    struct cursor c = cursor_over(bucket.data, bucket.len);
    const uint64_t root = get_u64(&c);
    if (root)
        walk_page(r, root, visit);
    else
        walk_node(r, (struct bytes){bucket.data + BUCKET_HEAD, bucket.len - BUCKET_HEAD}, visit);
}

/* --- etcd's buckets --- */

static bool is_named(struct pair pair, const char *name)
{
    return pair.key.len == strlen(name) && memcmp(pair.key.data, name, pair.key.len) == 0;
}

static void visit_setting(struct reading *r, struct pair pair)
{
    char text[16] = "";
    if (!is_named(pair, "clusterVersion") || pair.value.len >= sizeof text)
        return;
    memcpy(text, pair.value.data, pair.value.len);
    const uint32_t version = etcd_version_read(text);
    r->stored.version = version >= FIRST_VERSION ? version : 0;
}

static void visit_member(struct reading *r, struct pair pair)
{
    static const char mark[] = "\"isLearner\":true";
    r->stored.learners += memmem(pair.value.data, pair.value.len, mark, sizeof mark - 1) != NULL;
}

static void visit_bucket(struct reading *r, struct pair pair)
{
    if (is_named(pair, "cluster"))
        walk_bucket(r, pair.value, visit_setting);
    else if (is_named(pair, "members"))
        walk_bucket(r, pair.value, visit_member);
}

/* --- the file --- */

struct meta {
    uint32_t page_size; /* 0: there is no meta page */
    uint64_t root, transaction;
};

static struct meta read_meta(int fd, uint32_t offset)
{
    uint8_t raw[56] = {0};
    struct meta meta;
    struct cursor c = cursor_over(raw, sizeof raw);
    if (pread(fd, raw, sizeof raw, (off_t)offset + PAGE_HEAD) != sizeof raw || get_u32(&c) != MAGIC)
        return (struct meta){0};
    (void)get_u32(&c); /* the format */
    meta.page_size = get_u32(&c);
    (void)get_u32(&c); /* flags */
    meta.root = get_u64(&c);
    for (int i = 0; i < 3; i++) /* the root's sequence, the free list, the number of pages */
        (void)get_u64(&c);
    meta.transaction = get_u64(&c);
    return meta;
}

struct etcd_stored etcd_stored_read(int fd)
{
    const struct meta first = read_meta(fd, 0), second = read_meta(fd, first.page_size);
    struct reading r = {.fd = fd, .page_size = first.page_size};
    if (first.page_size)
        walk_page(&r, second.transaction > first.transaction ? second.root : first.root,
                  visit_bucket);
    return r.stored;
}

struct etcd_stored etcd_stored_in(const char *dir)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/etcd/member/snap/db", dir);
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return (struct etcd_stored){0};
    const struct etcd_stored stored = etcd_stored_read(fd);
    close(fd);
    return stored;
}
