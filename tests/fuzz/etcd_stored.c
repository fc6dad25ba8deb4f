/* SPDX-License-Identifier: MIT
 *
 * etcd_stored.c: the database of an etcd member, as a node reads it before it starts etcd.
 */
#include "fuzz.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/etcd/stored.h"

#define PAGE 128u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const int fd = memfd_create("db", MFD_CLOEXEC);
    INVARIANT(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    const struct etcd_stored stored = etcd_stored_read(fd);
    INVARIANT(stored.version == 0 || (stored.version >= 304 && stored.version < 10000));
    close(fd);
    return 0;
}

/* A leaf with one pair, whose value is to follow. Returns where. */
static uint8_t *put_leaf(uint8_t *out, const char *key, uint32_t value_len)
{
    const uint32_t len = (uint32_t)strlen(key),
                   words[] = {0, 0, 1 << 16 | 2, 0, 0, 16, len, value_len};
    memcpy(out, words, sizeof words);
    return mempcpy(out + sizeof words, key, len);
}

/* A meta page, a branch, and a leaf with an inline bucket. */
size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const texts[][3] = {{"cluster", "clusterVersion", "3.5.0"},
                                           {"members", "1", "{\"isLearner\":true}"}};
    const uint32_t meta[] = {0, 0, 4, 0, 0xed0cdaed, 2, PAGE, 0, 2};
    const uint32_t branch[] = {2, 0, 1 << 16 | 1, 0, 16, 0, 3, 0};
    if (number > 1)
        return 0;
    const char *const *text = texts[number];
    const size_t len = strlen(text[2]), size = (size_t)4 * PAGE;
    memset(out, 0, size);
    memcpy(out, meta, sizeof meta);
    memcpy(out + size / 2, branch, sizeof branch);
    uint8_t *bucket = put_leaf(out + size - PAGE, text[0], (uint32_t)(48 + strlen(text[1]) + len));
    memcpy(put_leaf(bucket + 16, text[1], (uint32_t)len), text[2], len);
    return size;
}
