/* SPDX-License-Identifier: MIT
 *
 * index_lmdb.c: the ordered index of env.h on LMDB.
 *
 * Definitions
 *   guard   an entry of our own, greater than every legal key, in each commit: the number of its
 *           transaction and of its entries. It says that the tree LMDB found is the one
 *           committed last.
 *   pad     an entry of our own before the keys that begin with one byte, as large as fits a page
 *           twice. Where keys are only ever added at the end of such a range, LMDB would split the
 *           page that the range shares with the next one in halves, again and again, and leave
 *           every page half empty. The pads of the next range keep it to itself.
 *   margin  bytes that the file is kept longer (sparsely) than the last page in use
 *
 * Law
 *   L1  The loop owns the one read transaction; workers own the write transaction between begin
 *       and its end.
 *   L2  Every commit writes the guard. Cursors never show it.
 *   L3  Before a commit ends, the file reaches behind its last page: a shorter file has been cut.
 *       (A batch that is larger than the margin is caught up with right after it.)
 *   L4  The mapping is read only; dropping its pages from memory loses nothing and may happen at
 *       any time.
 *   L5  Pads are longer than legal keys, and cursors never show them. An index without them works.
 *   L6  The blocks of pages that neither of the two last commits uses may be given back: LMDB
 *       writes a free page whole before it reads it.
 *   L7  Nothing is written through a mapping: on a full disk that would end the process (SIGBUS).
 *       So LMDB's table of readers, a file that it maps, is not used. Its purpose is served by L1:
 *       the reader is at the last commit when a batch begins, and moves on only between batches.
 *   L8  LMDB keeps the pages that a batch has changed, to change others in them, until it is
 *       closed. So each batch opens the file for itself, and the memory of the largest one does not
 *       stay. When the process has no file or no address space left for that, the memory does.
 *   L9  A map is about twice as large as the pages in use, so that a process can hold many indexes.
 *       That of the reader grows when it moves on; that of a batch has room for all it can add.
 *   L10 A cursor's search counts only if it ends between two adjacent, sound entries. A binary
 *       search that a damaged key has misled ends beside that key, or beside one out of order.
 *   L11 The cost of opening a large index, or of a search in it, does not grow with the file: the
 *       kernel reads no page ahead, and leaves are verified when they are first read.
 */
#include "io/lmdb/index_lmdb.h"

#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/lmdb/deferred.h"
#include "io/lmdb/header.h"
#include "io/lmdb/holes.h"
#include "io/lmdb/map.h"
#include "io/lmdb/trap.h"
#include "io/lmdb/verify.h"
#include "io/os/in_place.h"

#define KEY_MAX         64u
#define VALUE_MAX       8192u
#define GUARD_LEN       LMDB_GUARD_LEN
#define GUARD_BYTES     LMDB_GUARD_BYTES
#define MAP_ROOM        ((size_t)64 << 20) /* of address space that a map has beyond L9 */
#define BATCH_ROOM      ((size_t)4 << 30)  /* more than the pages that one can change */
#define MARGIN          ((uint64_t)4 << 20)
#define RESIDENT_MOST   ((size_t)64 << 20)
#define SMALL_BYTES     ((uint64_t)64 << 20) /* L11: an index of this size is read at once */
#define LOOK_EVERY      2048u /* calls between two looks at the memory in use, at most */
#define LOOK_LEAST      64u   /* and at least */
#define CALL_BYTES      ((size_t)64 << 10) /* that one maps: the kernel maps pages around it, too */
#define PATH_MOST       4096u
#define VERIFY_TRIES    8 /* beside commits that follow one another quickly */
#define PAD_LEN         LMDB_GUARD_LEN
#define PAD_ROOM        2048u
#define PAD_FIRST       1u /* the ranges that grow at their end: of keys with these first bytes */
#define PAD_LAST        7u
#define QUIET_PUTS      1024u
#define QUIET_SPACE     ((uint64_t)8 << 20) /* of free pages that stay on the disk */
#define BUSY_SPACE      ((uint64_t)64 << 20)
#define DISK_FULL_BYTES ((uint64_t)2 << 20) /* LMDB writes up to 1 MiB at once */
#define PAGE_HEADER     16u
#define NODE_HEADER     8u

struct env_index {
    MDB_env *env;
    MDB_dbi dbi;
    MDB_txn *reader;
    struct env_batch *batch;
    const uint8_t *map; /* where page 0 is mapped */
    uint32_t page_size;
    uint32_t cursors;
    uint32_t calls; /* until the next look at the memory; the loop's */
    uint64_t refreshes;
    size_t resident_most;
    bool read_only;
    bool (*sound)(struct bytes key, struct bytes value); /* or NULL */
    struct lmdb_deferred *deferred;                      /* NULL: all of it has been verified */
    bool reads_ahead;                                    /* the kernel does, in this map */
};

struct env_cursor {
    struct env_index *index;
    MDB_cursor *mdb;
    uint64_t refreshes;
};

struct env_batch {
    struct env_index *index;
    MDB_env *env; /* L8: its own, or that of the index */
    MDB_dbi dbi;
    MDB_txn *txn;
    MDB_cursor *cursor; /* keys come sorted: from one leaf to the next without a search */
    const uint8_t *map;
    struct lmdb_paths *paths;
    uint32_t puts, calls; /* calls: as in the index */
};

STATIC_ASSERT(GUARD_LEN > KEY_MAX, "no legal key is the guard");
STATIC_ASSERT(PAD_LEN > KEY_MAX && PAD_LAST < 0xff, "nor a pad, and no pad is the guard");
static const uint8_t guard_key[GUARD_LEN] = {
    [0 ... GUARD_LEN - 1] = 0xff,
};

static enum err from_mdb(int rc)
{
    switch (rc) {
    case MDB_SUCCESS:
        return OK;
    case MDB_NOTFOUND:
        return ERR_NOENT;
    case MDB_MAP_FULL:
        return ERR_NOSPC;
    case MDB_PAGE_NOTFOUND:
    case MDB_CORRUPTED:
    case MDB_VERSION_MISMATCH:
    case MDB_INVALID:
    case MDB_INCOMPATIBLE:
    case MDB_BAD_VALSIZE:
    case MDB_CURSOR_FULL:
    case MDB_PAGE_FULL:
        return ERR_INDEX;
    default:
        return rc > 0 ? err_from_errno(rc) : ERR_IO;
    }
}

static MDB_val val(struct bytes b)
{
    return (MDB_val){b.len, (void *)(uintptr_t)b.data};
}

static struct bytes bytes_of(MDB_val v)
{
    return (struct bytes){v.mv_data, v.mv_size};
}

static MDB_val key_val(struct bytes key)
{
    INVARIANT(key.len >= 1 && key.len <= KEY_MAX);
    return val(key);
}

/* --- the memory the mapping takes --- */

/* File-backed memory of this process that is resident, in bytes; 0 when the kernel does not say. */
static size_t resident_bytes(void)
{
    char text[128];
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    ssize_t n = read(fd, text, sizeof text - 1);
    close(fd);
    if (n <= 0)
        return 0;
    text[n] = 0;
    char *at = text;
    unsigned long pages = 0;
    for (int field = 0; field < 3; field++) /* all, resident, file-backed */
        pages = strtoul(at, &at, 10);
    return (size_t)pages * (size_t)sysconf(_SC_PAGESIZE);
}

struct inquiry {
    MDB_env *env;
    MDB_envinfo *info;
};

static int inquire(void *ctx)
{
    const struct inquiry *inquiry = ctx;
    return mdb_env_info(inquiry->env, inquiry->info);
}

static void unmap_pages(const struct env_index *index, const uint8_t *map)
{
    MDB_envinfo info;
    if (lmdb_trap(inquire, &(struct inquiry){index->env, &info}) != 0)
        return;
    size_t used = (info.me_last_pgno + 1) * index->page_size;
    if (map) /* after a commit, more may be in use than the reader has mapped */
        madvise((void *)(uintptr_t)map, used < info.me_mapsize ? used : info.me_mapsize,
                MADV_DONTNEED);
}

/* `batch`: whose pages may go, too; or NULL. After how many calls it is worth another look. */
static uint32_t trim(struct env_index *index, const struct env_batch *batch)
{
    size_t most = index->resident_most, now = resident_bytes();
    if (now > most) {
        unmap_pages(index, index->map);
        unmap_pages(index, batch ? batch->map : NULL);
        now = resident_bytes();
    }
    size_t calls = now < most ? (most - now) / CALL_BYTES : LOOK_EVERY;
    return calls < LOOK_LEAST ? LOOK_LEAST : calls > LOOK_EVERY ? LOOK_EVERY : (uint32_t)calls;
}

static void count_call(struct env_index *index)
{
    if (index->calls-- == 0)
        index->calls = trim(index, NULL);
}

/* L11. With the usual read-ahead, each page of a search would bring up to megabytes of others. */
static void advise_map(struct env_index *index)
{
    MDB_envinfo info;
    if (!index->reads_ahead || !index->map || index_lmdb_bytes(index) <= SMALL_BYTES ||
        lmdb_trap(inquire, &(struct inquiry){index->env, &info}) != 0)
        return;
    (void)madvise((void *)(uintptr_t)index->map, info.me_mapsize, MADV_RANDOM);
    index->reads_ahead = false;
}

/* DV3 of deferred.c. Returns `err`. */
static enum err remember_damage(const struct env_index *index, enum err err)
{
    const char *path;
    if (err == ERR_INDEX && !index->read_only && mdb_env_get_path(index->env, &path) == 0)
        lmdb_suspect(path);
    return err;
}

void index_lmdb_limit(struct env_index *index, size_t bytes)
{
    index->resident_most = bytes;
    index->calls = 0;
}

/* --- the guard --- */

static void guard_fill(uint8_t raw[GUARD_BYTES], MDB_txn *txn, uint64_t entries)
{
    struct cursor c = cursor_over(raw, GUARD_BYTES);
    put_u64(&c, mdb_txn_id(txn));
    put_u64(&c, entries);
    INVARIANT(!c.bad);
}

static int guard_put(MDB_txn *txn, MDB_dbi dbi)
{
    uint8_t raw[GUARD_BYTES] = {0};
    MDB_stat stat;
    MDB_val key = {GUARD_LEN, (void *)(uintptr_t)guard_key};
    MDB_val value = {sizeof raw, raw};
    int rc = mdb_put(txn, dbi, &key, &value, 0); /* so that it is among the entries counted */
    if (!rc)
        rc = mdb_stat(txn, dbi, &stat);
    if (rc)
        return rc;
    guard_fill(raw, txn, stat.ms_entries);
    return mdb_put(txn, dbi, &key, &value, 0);
}

/* --- pads --- */

static int pads_put(MDB_txn *txn, MDB_dbi dbi, uint32_t page_size)
{
    uint8_t raw[PAD_LEN] = {0}, filling[PAD_ROOM] = {0};
    size_t most = (((page_size - PAGE_HEADER) / 2) & ~(size_t)1) - 2 - NODE_HEADER; /* of a node */
    size_t fill = most - PAD_LEN < PAD_ROOM ? most - PAD_LEN : PAD_ROOM;
    int rc = 0;
    for (unsigned first = PAD_FIRST; first <= PAD_LAST && !rc; first++) {
        for (uint8_t which = 1; which <= 2 && !rc; which++) {
            raw[0] = (uint8_t)first;
            raw[PAD_LEN - 1] = which;
            MDB_val key = {PAD_LEN, raw}, value = {fill, filling};
            rc = mdb_put(txn, dbi, &key, &value, 0);
        }
    }
    return rc;
}

static bool is_pad(int rc, const MDB_val *key)
{
    return rc == 0 && key->mv_size == PAD_LEN && *(const uint8_t *)key->mv_data != 0xff;
}

static enum err guard_check(struct env_index *index, uint64_t txn_number)
{
    uint8_t want[GUARD_BYTES];
    MDB_stat stat;
    MDB_val key = {GUARD_LEN, (void *)(uintptr_t)guard_key};
    MDB_val value;
    int rc = mdb_get(index->reader, index->dbi, &key, &value);
    if (rc == MDB_NOTFOUND)
        return ERR_INDEX;
    if (!rc)
        rc = mdb_stat(index->reader, index->dbi, &stat);
    if (rc)
        return from_mdb(rc);
    if (mdb_txn_id(index->reader) != txn_number)
        return ERR_INDEX;
    guard_fill(want, index->reader, stat.ms_entries);
    if (value.mv_size != GUARD_BYTES || memcmp(value.mv_data, want, GUARD_BYTES) != 0)
        return ERR_INDEX;
    index->map = lmdb_map_of(value.mv_data, index->page_size);
    advise_map(index);
    return OK;
}

/* --- opening --- */

static enum err sync_dir(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err_from_errno(errno);
    enum err err = fsync(fd) < 0 ? err_from_errno(errno) : OK;
    close(fd);
    return err;
}

static enum err sync_parent(const char *path)
{
    char parent[PATH_MOST];
    int n = snprintf(parent, sizeof parent, "%s/..", path);
    return n < 0 || (size_t)n >= sizeof parent ? ERR_NAMETOOLONG : sync_dir(parent);
}

static enum err file_in(const char *path, const char *name, char out[PATH_MOST])
{
    int n = snprintf(out, PATH_MOST, "%s/%s", path, name);
    return n < 0 || (size_t)n >= PATH_MOST ? ERR_NAMETOOLONG : OK;
}

/* LMDB makes the map larger than `size` where the pages in use need that. */
static int open_env(MDB_env **env, const char *path, unsigned flags, size_t size)
{
    int fd, rc = mdb_env_create(env);
    if (rc)
        return rc;
    lmdb_trap_install(*env);
    rc = mdb_env_set_mapsize(*env, size);
    if (!rc)
        rc = mdb_env_open(*env, path, flags, 0600);
    if (rc) {
        mdb_env_close(*env);
        *env = NULL;
    }
    if (!rc && mdb_env_get_fd(*env, &fd) == 0)
        fcntl(fd, F_SETFD, FD_CLOEXEC); /* LMDB leaves it open to programs we start */
    return rc;
}

/* L9, while no transaction is active. When the address space is used up, the old map stays. */
static int grow_map(struct env_index *index)
{
    MDB_envinfo info;
    INVARIANT(mdb_env_info(index->env, &info) == 0);
    size_t used = (info.me_last_pgno + 1) * index->page_size, size = 2 * used + MAP_ROOM;
    if (info.me_mapsize >= used + MAP_ROOM / 2)
        return 0;
    /* LMDB unmaps first, and has no map at all if it then gets no new one. */
    void *trial = mmap(NULL, size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (trial == MAP_FAILED)
        return info.me_mapsize >= used ? 0 : ENOMEM;
    munmap(trial, size);
    index->map = NULL;
    index->reads_ahead = true;
    return mdb_env_set_mapsize(index->env, size);
}

static enum err open_any(struct env_index *index, const char *path)
{
    int rc = index->read_only
                 ? EROFS
                 : open_env(&index->env, path, MDB_NOTLS | MDB_NOLOCK, MAP_ROOM); /* L7 */
    if (rc == EROFS || rc == EACCES) {
        index->read_only = true;
        rc = open_env(&index->env, path, MDB_NOTLS | MDB_RDONLY | MDB_NOLOCK, MAP_ROOM);
    }
    return from_mdb(rc);
}

/* An empty file is a new index to LMDB. */
static void make_file(const char *file)
{
    int fd = open(file, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return; /* LMDB will say why */
    write_in_place(fd);
    close(fd);
}

/* Makes the file reach `margin` behind the last page in use. */
static enum err lengthen(struct env_index *index, uint64_t margin)
{
    MDB_envinfo info;
    struct stat st;
    int fd;
    INVARIANT(mdb_env_info(index->env, &info) == 0 && mdb_env_get_fd(index->env, &fd) == 0);
    uint64_t want = (info.me_last_pgno + 1) * index->page_size + margin;
    if (fstat(fd, &st) < 0)
        return err_from_errno(errno);
    if ((uint64_t)st.st_size >= want)
        return OK;
    return ftruncate(fd, (off_t)(want + margin)) < 0 ? err_from_errno(errno) : OK;
}

static enum err open_dbi(struct env_index *index, bool fresh)
{
    MDB_txn *txn;
    int rc = mdb_txn_begin(index->env, NULL, fresh ? 0 : MDB_RDONLY, &txn);
    if (rc)
        return from_mdb(rc);
    rc = mdb_dbi_open(txn, NULL, 0, &index->dbi);
    if (!rc && fresh)
        rc = guard_put(txn, index->dbi);
    if (!rc && fresh)
        rc = pads_put(txn, index->dbi, index->page_size);
    if (!rc && fresh)
        rc = guard_put(txn, index->dbi); /* which says how many entries there are */
    if (rc) {
        mdb_txn_abort(txn);
        return from_mdb(rc);
    }
    return from_mdb(mdb_txn_commit(txn));
}

static enum err open_checked(struct env_index *index, const char *path, const char *file)
{
    struct lmdb_header header = {0};
    enum err err = lmdb_header_read(file, &header);
    bool missing = err == ERR_NOENT;
    if (err && (!missing || index->read_only))
        return err;
    bool fresh = header.txn == 0; /* also when its making was cut short */
    if (missing)
        make_file(file);
    err = open_any(index, path);
    if (!err)
        err = lmdb_header_read(file, &header);
    if (err)
        return err;
    index->page_size = header.page_size;
    if (fresh && index->read_only)
        return ERR_READ_ONLY;
    err = from_mdb(grow_map(index));
    if (!err && !index->read_only)
        err = lengthen(index, MARGIN);
    if (!err)
        err = open_dbi(index, fresh);
    if (!err && fresh)
        err = sync_dir(path);
    if (!err && fresh)
        err = sync_parent(path);
    if (!err)
        err = from_mdb(mdb_txn_begin(index->env, NULL, MDB_RDONLY, &index->reader));
    return err ? err : guard_check(index, fresh ? 1 : header.txn);
}

static void close_all(struct env_index *index)
{
    if (index->reader)
        mdb_txn_abort(index->reader);
    if (index->env)
        mdb_env_close(index->env);
    lmdb_deferred_free(index->deferred);
    free(index);
}

static enum err open_index(const char *path, bool read_only, struct env_index **out)
{
    char file[PATH_MOST];
    enum err err = file_in(path, "data.mdb", file);
    if (err)
        return err;
    if (!read_only && mkdir(path, 0700) < 0 && errno != EEXIST)
        return err_from_errno(errno);
    struct env_index *index = calloc(1, sizeof *index);
    if (!index)
        return ERR_NOMEM;
    index->read_only = read_only;
    index->reads_ahead = true;
    index->resident_most = RESIDENT_MOST;
    err = open_checked(index, path, file);
    if (err) {
        close_all(index);
        return err;
    }
    *out = index;
    return OK;
}

enum err index_lmdb_open(struct env *env, const char *path, struct env_index **out)
{
    (void)env;
    return open_index(path, false, out);
}

enum err index_lmdb_open_read_only(const char *path, struct env_index **out)
{
    return open_index(path, true, out) == OK ? OK : ERR_INDEX;
}

void index_lmdb_close(struct env_index *index)
{
    INVARIANT(index->cursors == 0);
    if (index->batch)
        index_lmdb_batch_abort(index->batch);
    close_all(index);
}

enum err index_lmdb_remove(struct env *env, const char *path)
{
    static const char *const names[] = {"data.mdb", "lock.mdb", LMDB_SUSPECTED};
    char file[PATH_MOST];
    (void)env;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        enum err err = file_in(path, names[i], file);
        if (err)
            return err;
        if (unlink(file) < 0 && errno != ENOENT)
            return err_from_errno(errno);
    }
    char parent[PATH_MOST];
    enum err err = file_in(path, "..", parent);
    int fd = err ? -1 : open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err ? err : err_from_errno(errno);
    if (rmdir(path) < 0 || fsync(fd) < 0)
        err = err_from_errno(errno);
    close(fd);
    return err;
}

/* --- reading --- */

enum err index_lmdb_get(struct env_index *index, struct bytes key, struct bytes *value)
{
    MDB_val k = key_val(key), v;
    count_call(index);
    if (index->deferred && !lmdb_deferred_finds(index->deferred, index->reader, k))
        return remember_damage(index, ERR_INDEX);
    int rc = mdb_get(index->reader, index->dbi, &k, &v);
    if (rc)
        return from_mdb(rc);
    *value = bytes_of(v);
    return OK;
}

enum err index_lmdb_refresh(struct env_index *index)
{
    MDB_val key = {GUARD_LEN, (void *)(uintptr_t)guard_key}, value;
    mdb_txn_reset(index->reader);
    index->refreshes++;
    count_call(index);
    int rc = index->batch ? 0 : grow_map(index);
    if (!rc)
        rc = mdb_txn_renew(index->reader);
    if (!rc && !index->map && mdb_get(index->reader, index->dbi, &key, &value) == 0)
        index->map = lmdb_map_of(value.mv_data, index->page_size);
    if (!rc)
        advise_map(index);
    return from_mdb(rc);
}

enum err index_lmdb_cursor_open(struct env_index *index, struct env_cursor **out)
{
    struct env_cursor *cursor = malloc(sizeof *cursor);
    if (!cursor)
        return ERR_NOMEM;
    int rc = mdb_cursor_open(index->reader, index->dbi, &cursor->mdb);
    if (rc) {
        free(cursor);
        return from_mdb(rc);
    }
    cursor->index = index;
    cursor->refreshes = index->refreshes;
    index->cursors++;
    *out = cursor;
    return OK;
}

void index_lmdb_cursor_close(struct env_cursor *cursor)
{
    INVARIANT(cursor->index->cursors > 0);
    cursor->index->cursors--;
    mdb_cursor_close(cursor->mdb);
    free(cursor);
}

struct search {
    struct env_cursor *cursor;
    struct bytes wanted;
    MDB_val key, value; /* at the cursor */
};

static int order(MDB_val a, MDB_val b)
{
    int result = memcmp(a.mv_data, b.mv_data, a.mv_size < b.mv_size ? a.mv_size : b.mv_size);
    return result ? result : (a.mv_size > b.mv_size) - (a.mv_size < b.mv_size);
}

static bool is_sound(const struct env_index *index, MDB_val key, MDB_val value)
{
    static const uint8_t zeros[PAD_LEN - 2];
    const uint8_t *raw = key.mv_data;
    if (key.mv_size == GUARD_LEN)
        return memcmp(raw, guard_key, GUARD_LEN) == 0 ||
               (raw[0] >= PAD_FIRST && raw[0] <= PAD_LAST &&
                memcmp(raw + 1, zeros, sizeof zeros) == 0);
    return key.mv_size >= 1 && key.mv_size <= KEY_MAX && value.mv_size <= VALUE_MAX &&
           (!index->sound || index->sound(bytes_of(key), bytes_of(value)));
}

static int move(struct search *s, MDB_cursor_op op)
{
    const struct env_index *index = s->cursor->index;
    struct lmdb_move moved = {s->cursor->mdb, index->map, op, .from = s->key};
    int rc = mdb_cursor_get(s->cursor->mdb, &s->key, &s->value, op);
    if (!rc && !is_sound(index, s->key, s->value))
        return MDB_CORRUPTED;
    if (!index->deferred || (rc && rc != MDB_NOTFOUND))
        return rc;
    if (!rc)
        moved.to = s->key;
    return lmdb_deferred_accepts(index->deferred, &moved) ? rc : MDB_CORRUPTED;
}

static int skip_pads(struct search *s, int rc, MDB_cursor_op op)
{
    while (is_pad(rc, &s->key))
        rc = move(s, op);
    return rc;
}

/* L10. Ends before the first entry that is not below the key; NOTFOUND: that is the very first. */
static int bracket(struct search *s)
{
    s->key = key_val(s->wanted);
    int rc = move(s, MDB_SET_RANGE);
    if (rc || order(s->key, val(s->wanted)) < 0)
        return MDB_CORRUPTED; /* the guard is greater than every key */
    rc = move(s, MDB_PREV);
    return rc || order(s->key, val(s->wanted)) < 0 ? rc : MDB_CORRUPTED;
}

static int seek(void *ctx)
{
    struct search *s = ctx;
    int rc = bracket(s);
    if (!rc || rc == MDB_NOTFOUND)
        rc = mdb_cursor_get(s->cursor->mdb, &s->key, &s->value, rc ? MDB_FIRST : MDB_NEXT);
    return skip_pads(s, rc, MDB_NEXT);
}

static int seek_before(void *ctx)
{
    return skip_pads(ctx, bracket(ctx), MDB_PREV);
}

static int step(void *ctx)
{
    struct search *s = ctx;
    if (s->cursor->index->deferred &&
        mdb_cursor_get(s->cursor->mdb, &s->key, NULL, MDB_GET_CURRENT))
        s->key = (MDB_val){0, NULL};
    return skip_pads(s, move(s, MDB_NEXT), MDB_NEXT);
}

static enum err search(int (*how)(void *ctx), struct env_cursor *cursor, struct bytes key,
                       struct bytes *found, struct bytes *value)
{
    struct search s = {.cursor = cursor, .wanted = key};
    INVARIANT(cursor->refreshes == cursor->index->refreshes); /* not past a refresh */
    count_call(cursor->index);
    int rc = lmdb_trap(how, &s);
    if (rc)
        return rc == MDB_NOTFOUND ? ERR_NOENT : remember_damage(cursor->index, ERR_INDEX);
    if (s.key.mv_size == GUARD_LEN)
        return ERR_NOENT;
    *found = bytes_of(s.key);
    *value = bytes_of(s.value);
    return OK;
}

enum err index_lmdb_cursor_seek(struct env_cursor *cursor, struct bytes key, struct bytes *found,
                                struct bytes *value)
{
    return search(seek, cursor, key, found, value);
}

enum err index_lmdb_cursor_next(struct env_cursor *cursor, struct bytes *found, struct bytes *value)
{
    return search(step, cursor, (struct bytes){NULL, 0}, found, value);
}

enum err index_lmdb_cursor_last(struct env_cursor *cursor, struct bytes key, struct bytes *found,
                                struct bytes *value)
{
    return search(seek_before, cursor, key, found, value);
}

/* --- batches --- */

static void batch_end(struct env_batch *batch)
{
    if (batch->env != batch->index->env)
        mdb_env_close(batch->env);
    lmdb_paths_free(batch->paths);
    batch->index->batch = NULL;
    free(batch);
}

/* L8. The file may have another name than when the index was opened. */
static MDB_env *env_for_batch(const struct env_index *index)
{
    char file[64];
    MDB_envinfo info;
    MDB_env *env;
    int fd;
    INVARIANT(mdb_env_info(index->env, &info) == 0 && mdb_env_get_fd(index->env, &fd) == 0);
    size_t size = info.me_mapsize + BATCH_ROOM; /* L9 */
    snprintf(file, sizeof file, "/proc/self/fd/%d", fd);
    return open_env(&env, file, MDB_NOTLS | MDB_NOLOCK | MDB_NOSUBDIR, size) ? index->env : env;
}

static int batch_open(struct env_batch *batch)
{
    MDB_val key = {GUARD_LEN, (void *)(uintptr_t)guard_key}, value;
    batch->env = env_for_batch(batch->index);
    int rc = mdb_txn_begin(batch->env, NULL, 0, &batch->txn);
    if (!rc)
        rc = mdb_dbi_open(batch->txn, NULL, 0, &batch->dbi);
    if (!rc)
        rc = mdb_get(batch->txn, batch->dbi, &key, &value);
    if (!rc)
        batch->map = lmdb_map_of(value.mv_data, batch->index->page_size);
    return rc ? rc : mdb_cursor_open(batch->txn, batch->dbi, &batch->cursor);
}

/* What every batch reads or changes: the headers, the free pages and the guard. */
static enum err verify_common(struct env_batch *batch)
{
    struct lmdb_header header;
    int fd;
    INVARIANT(mdb_env_get_fd(batch->index->env, &fd) == 0);
    enum err err = lmdb_header_of(fd, &header);
    err = err ? err : lmdb_paths_new(fd, &header, &batch->paths);
    return err ? err : lmdb_verify_path(batch->paths, (struct bytes){guard_key, GUARD_LEN}, false);
}

enum err index_lmdb_batch_begin(struct env_index *index, struct env_batch **out)
{
    INVARIANT(!index->batch);
    if (index->read_only)
        return ERR_READ_ONLY;
    struct env_batch *batch = calloc(1, sizeof *batch);
    if (!batch)
        return ERR_NOMEM;
    batch->index = index;
    batch->env = index->env;
    enum err err = verify_common(batch);
    if (!err)
        err = lengthen(index, MARGIN);
    if (!err)
        err = from_mdb(batch_open(batch));
    if (err) {
        if (batch->txn)
            mdb_txn_abort(batch->txn);
        batch_end(batch);
        return remember_damage(index, err == ERR_NOENT ? ERR_INDEX : err);
    }
    index->batch = batch;
    *out = batch;
    return OK;
}

static void count_put(struct env_batch *batch)
{
    batch->puts++;
    if (batch->calls-- == 0)
        batch->calls = trim(batch->index, batch);
}

enum err index_lmdb_batch_put(struct env_batch *batch, struct bytes key, struct bytes value)
{
    MDB_val k = key_val(key), v = val(value);
    INVARIANT(value.len <= VALUE_MAX);
    count_put(batch);
    enum err err = lmdb_verify_path(batch->paths, key, false);
    err = err ? err : from_mdb(mdb_cursor_put(batch->cursor, &k, &v, 0));
    return remember_damage(batch->index, err);
}

struct deletion {
    struct env_batch *batch;
    MDB_val key;
};

/* Merging two branches reads the first leaf below one of them, which is on no verified path. */
static int delete_key(void *ctx)
{
    struct deletion *d = ctx;
    return mdb_del(d->batch->txn, d->batch->dbi, &d->key, NULL);
}

enum err index_lmdb_batch_delete(struct env_batch *batch, struct bytes key)
{
    MDB_val k = key_val(key);
    count_put(batch);
    enum err err = lmdb_verify_path(batch->paths, key, true);
    if (err)
        return remember_damage(batch->index, err);
    int rc = lmdb_trap(delete_key, &(struct deletion){batch, k});
    return rc == MDB_NOTFOUND ? OK : remember_damage(batch->index, from_mdb(rc));
}

/* Gives free pages back to the disk (L6). A small batch says that little is going on, and that
 * few of them will be wanted soon. */
static void give_back(MDB_env *env, bool quiet)
{
    MDB_stat stat;
    if (mdb_env_stat(env, &stat) != 0)
        return;
    uint64_t used = (stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages) *
                    (uint64_t)stat.ms_psize;
    lmdb_holes_make(env, (quiet ? used + used / 16 : 2 * used + BUSY_SPACE) + QUIET_SPACE);
}

/* Is there no room for one more write of LMDB's largest size? */
static bool disk_full(struct env_index *index)
{
    int fd;
    struct statvfs space;
    if (mdb_env_get_fd(index->env, &fd) || fstatvfs(fd, &space))
        return false;
    return (uint64_t)space.f_bavail * space.f_frsize < DISK_FULL_BYTES;
}

enum err index_lmdb_batch_commit(struct env_batch *batch)
{
    struct env_index *index = batch->index;
    mdb_cursor_close(batch->cursor);
    int rc = guard_put(batch->txn, batch->dbi);
    if (rc)
        mdb_txn_abort(batch->txn);
    else
        rc = mdb_txn_commit(batch->txn);
    if (!rc) /* the reader's map may not reach the new pages yet */
        give_back(batch->env, batch->puts < QUIET_PUTS);
    batch_end(batch);
    enum err err = from_mdb(rc);
    INVARIANT(err != ERR_NOENT);
    if (err == ERR_IO && disk_full(index))
        err = ERR_NOSPC; /* LMDB says EIO when a write was cut short */
    if (!err) /* after a batch larger than the margin; should it fail, batch_begin tries again */
        (void)lengthen(index, 0);
    return remember_damage(index, err);
}

void index_lmdb_batch_abort(struct env_batch *batch)
{
    mdb_cursor_close(batch->cursor);
    mdb_txn_abort(batch->txn);
    batch_end(batch);
}

uint64_t index_lmdb_bytes(struct env_index *index)
{
    MDB_stat stat;
    if (mdb_stat(index->reader, index->dbi, &stat) != 0)
        return 0; /* a read has met damage */
    return (stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages) *
           (uint64_t)stat.ms_psize;
}

/* Pages of a commit may be used again, or be given back, two commits later: then the next one is
 * looked at. */
static enum err verify_newest(const char *file, int fd,
                              bool (*sound)(struct bytes key, struct bytes value))
{
    struct lmdb_header header = {0}, later;
    for (int i = 0;; i++) {
        enum err err = lmdb_header_read(file, &header);
        if (!err)
            err = lmdb_verify(fd, &header, sound);
        if (err != ERR_INDEX || i == VERIFY_TRIES)
            return err;
        if (lmdb_header_read(file, &later) == OK && later.txn == header.txn)
            return err;
    }
}

enum err index_lmdb_verify(struct env_index *index,
                           bool (*sound)(struct bytes key, struct bytes value))
{
    char file[PATH_MOST];
    const char *path;
    int fd;
    INVARIANT(mdb_env_get_path(index->env, &path) == 0 && mdb_env_get_fd(index->env, &fd) == 0);
    enum err err = file_in(path, "data.mdb", file);
    if (!index->sound)
        index->sound = sound;
    err = err ? err : verify_newest(file, fd, sound);
    if (!err && !index->read_only && file_in(path, LMDB_SUSPECTED, file) == OK)
        (void)unlink(file);
    return remember_damage(index, err == ERR_NOENT ? ERR_INDEX : err);
}

enum err index_lmdb_defer(struct env_index *index,
                          bool (*sound)(struct bytes key, struct bytes value))
{
    struct lmdb_header header;
    const char *path;
    int fd;
    INVARIANT(!index->deferred && !index->batch);
    INVARIANT(mdb_env_get_path(index->env, &path) == 0 && mdb_env_get_fd(index->env, &fd) == 0);
    if (lmdb_is_suspected(path))
        return index_lmdb_verify(index, sound);
    enum err err = lmdb_header_of(fd, &header);
    if (err)
        return err;
    index->sound = sound;
    index->deferred = lmdb_deferred_new(fd, &header);
    return OK;
}

enum err index_lmdb_admit(struct env_index *index,
                          bool (*sound)(struct bytes key, struct bytes value))
{
    const bool defers = !index->read_only && index_lmdb_bytes(index) > SMALL_BYTES; /* L11 */
    return defers ? index_lmdb_defer(index, sound) : index_lmdb_verify(index, sound);
}
