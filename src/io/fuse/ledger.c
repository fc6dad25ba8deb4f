/* SPDX-License-Identifier: MIT
 *
 * ledger.c: see ledger.h. A process dies between two instructions, and all its earlier stores
 * arrive. So only the compiler has to be kept from reordering them.
 *
 * Invariants
 *   LE1  A record changes only after its old bytes are in the undo log, and counted there.
 *   LE2  Nothing changes between prepare and commit. Emptying the undo log commits.
 *   LE3  Recovery can be repeated, wherever it was interrupted.
 *   LE4  A record is free exactly if its first eight bytes are zero.
 */
#include "io/fuse/ledger.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define AREA_BYTES  (UINT64_C(1) << 33)
#define FIRST_BYTES ((size_t)1 << 16)

STATIC_ASSERT(sizeof(struct ledger_facts) == 440, "a change may need a new LEDGER_LAYOUT");

struct header {
    uint32_t layout;
    uint32_t undos;
    uint64_t prepared;
    uint32_t records[LEDGER_TABLES]; /* the highest number so far */
    struct ledger_facts facts;
};

struct undo {
    uint32_t table, number;
    uint8_t bytes[LEDGER_OTHER_SIZE];
};

/* A part of the memory whose mapping grows. */
struct area {
    uint8_t *bytes;
    size_t size;
};
enum { AREA_HEADER, AREA_UNDO, AREA_TABLES, AREAS = AREA_TABLES + LEDGER_TABLES };

STATIC_ASSERT(AREAS <= LEDGER_REPLAY_AT / AREA_BYTES, "the areas end before the other parts");

struct ledger {
    int fd;
    struct header *header;
    struct area areas[AREAS];
    struct vacant {
        uint32_t *numbers, count, room;
    } vacant[LEDGER_TABLES];
};

static void in_order(void)
{
    atomic_signal_fence(memory_order_seq_cst);
}

static void *reach(struct area *area, size_t end)
{
    INVARIANT(end <= AREA_BYTES);
    for (; area->size < end; area->size *= 2) {
        area->bytes = mremap(area->bytes, area->size, 2 * area->size, MREMAP_MAYMOVE);
        INVARIANT(area->bytes != MAP_FAILED);
    }
    return area->bytes;
}

static size_t record_size(enum ledger_table table)
{
    return table == LEDGER_INODES ? LEDGER_INODE_SIZE : LEDGER_OTHER_SIZE;
}

static void *record_at(const struct ledger *ledger, enum ledger_table table, uint32_t number)
{
    INVARIANT(number > 0 && number <= ledger->header->records[table]);
    return ledger->areas[AREA_TABLES + table].bytes + (number - 1) * record_size(table);
}

/* LE4 */
static bool is_used(const struct ledger *ledger, enum ledger_table table, uint32_t number)
{
    uint64_t first;
    memcpy(&first, record_at(ledger, table, number), sizeof first);
    return first != 0;
}

/* --- opening and closing --- */

static struct ledger *fail(struct ledger *ledger, int number)
{
    ledger_free(ledger);
    errno = number;
    return NULL;
}

static struct ledger *map(int fd)
{
    struct ledger *ledger = zalloc(sizeof *ledger);
    ledger->fd = fd;
    for (uint32_t i = 0; i < AREAS; i++) {
        void *bytes = mmap(NULL, FIRST_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd,
                           (off_t)(i * AREA_BYTES));
        if (bytes == MAP_FAILED)
            return fail(ledger, errno);
        ledger->areas[i] = (struct area){bytes, FIRST_BYTES};
    }
    ledger->header = reach(&ledger->areas[AREA_HEADER], sizeof *ledger->header);
    return ledger;
}

struct ledger *ledger_new(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur < LEDGER_BYTES)
        return fail(NULL, EFBIG); /* ftruncate would raise SIGXFSZ */
    const int fd = memfd_create("pactfs-ledger", MFD_CLOEXEC);
    struct ledger *ledger = fd >= 0 ? map(fd) : NULL;
    if (!ledger || ftruncate(fd, LEDGER_BYTES) != 0)
        return fail(ledger, errno);
    ledger->header->layout = LEDGER_LAYOUT;
    return ledger;
}

struct ledger *ledger_open(int fd)
{
    struct ledger *ledger = map(fd);
    if (!ledger ||
        (ledger->header->layout != LEDGER_LAYOUT && ledger->header->layout != LEDGER_REPLAY_LAYOUT))
        return fail(ledger, ledger ? EPROTO : errno);
    for (enum ledger_table table = 0; table < LEDGER_TABLES; table++)
        reach(&ledger->areas[AREA_TABLES + table],
              ledger->header->records[table] * record_size(table));
    return ledger;
}

void ledger_require_replay(struct ledger *ledger)
{
    ledger->header->layout = LEDGER_REPLAY_LAYOUT;
}

void ledger_free(struct ledger *ledger)
{
    if (!ledger)
        return;
    for (uint32_t i = 0; i < AREAS && ledger->areas[i].bytes; i++)
        munmap(ledger->areas[i].bytes, ledger->areas[i].size);
    for (uint32_t i = 0; i < LEDGER_TABLES; i++)
        free(ledger->vacant[i].numbers);
    close(ledger->fd);
    free(ledger);
}

int ledger_descriptor(const struct ledger *ledger)
{
    return ledger->fd;
}

struct ledger_facts *ledger_facts(struct ledger *ledger)
{
    return &ledger->header->facts;
}

/* --- records --- */

/* LE1 */
static void *change(struct ledger *ledger, enum ledger_table table, uint32_t number)
{
    const size_t count = ledger->header->undos;
    struct undo *log = reach(&ledger->areas[AREA_UNDO], (count + 1) * sizeof *log);
    void *record = record_at(ledger, table, number);
    INVARIANT(!ledger->header->prepared); /* LE2 */
    log[count].table = table;
    log[count].number = number;
    memcpy(log[count].bytes, record, record_size(table));
    in_order();
    ledger->header->undos++;
    in_order();
    return record;
}

static void vacate(struct vacant *vacant, uint32_t number)
{
    vacant->numbers = grow(vacant->numbers, vacant->count, &vacant->room, sizeof number);
    vacant->numbers[vacant->count++] = number;
}

static uint32_t allocate(struct ledger *ledger, enum ledger_table table)
{
    struct vacant *vacant = &ledger->vacant[table];
    const uint32_t number =
        vacant->count ? vacant->numbers[--vacant->count] : ++ledger->header->records[table];
    reach(&ledger->areas[AREA_TABLES + table], number * record_size(table));
    INVARIANT(!is_used(ledger, table, number));
    return number;
}

uint32_t ledger_put(struct ledger *ledger, enum ledger_table table, uint32_t number,
                    const void *bytes, size_t size)
{
    INVARIANT(size <= record_size(table));
    if (!number)
        number = allocate(ledger, table);
    memcpy(change(ledger, table, number), bytes, size);
    INVARIANT(is_used(ledger, table, number));
    return number;
}

void ledger_drop(struct ledger *ledger, enum ledger_table table, uint32_t number)
{
    INVARIANT(is_used(ledger, table, number));
    memset(change(ledger, table, number), 0, sizeof(uint64_t));
    vacate(&ledger->vacant[table], number);
}

const void *ledger_get(const struct ledger *ledger, enum ledger_table table, uint32_t number)
{
    INVARIANT(is_used(ledger, table, number));
    return record_at(ledger, table, number);
}

uint32_t ledger_next(const struct ledger *ledger, enum ledger_table table, uint32_t number)
{
    while (++number <= ledger->header->records[table])
        if (is_used(ledger, table, number))
            return number;
    return 0;
}

/* --- transactions --- */

void ledger_prepare(struct ledger *ledger, uint64_t unique)
{
    INVARIANT(!ledger->header->prepared); /* LE2 */
    in_order();
    ledger->header->prepared = unique;
    in_order();
}

void ledger_commit(struct ledger *ledger)
{
    in_order();
    ledger->header->undos = 0;
    in_order();
    ledger->header->prepared = 0;
    in_order();
}

bool ledger_has_changes(const struct ledger *ledger)
{
    return ledger->header->undos > 0;
}

uint64_t ledger_in_doubt(const struct ledger *ledger)
{
    return ledger->header->prepared;
}

/* LE3 */
void ledger_recover(struct ledger *ledger, bool ended)
{
    const struct header *header = ledger->header;
    const struct undo *log = reach(&ledger->areas[AREA_UNDO], header->undos * sizeof *log);
    INVARIANT(!ended || header->prepared);
    for (uint32_t i = ended ? 0 : header->undos; i-- > 0;)
        memcpy(record_at(ledger, log[i].table, log[i].number), log[i].bytes,
               record_size(log[i].table));
    ledger_commit(ledger);
    for (enum ledger_table table = 0; table < LEDGER_TABLES; table++) {
        ledger->vacant[table].count = 0;
        for (uint32_t number = header->records[table]; number > 0; number--)
            if (!is_used(ledger, table, number))
                vacate(&ledger->vacant[table], number);
    }
}
