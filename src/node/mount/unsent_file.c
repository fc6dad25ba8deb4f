/* SPDX-License-Identifier: MIT
 *
 * unsent_file.c: see unsent_file.h.
 */
#include "node/mount/unsent_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/fs/inode.h"
#include "io/nofollow.h"
#include "io/os/clock.h"
#include "io/tls/signer.h"
#include "io/uv/thread.h"
#include "node/journal.h"

/* Left to the replicas and the registry, which may share the disk. */
#define SPARED         (UINT64_C(8) << 20)
#define SPARED_TO_GROW (UINT64_C(64) << 20)
#define SMALL_LOG      (SPARED / 2)
#define NAMED_DEPTH    64u
#define FULL_NS        UINT64_C(1000000000)

#define KEPT_ATTRIBUTE "user.pactfs.volume" /* 16 bytes */

/* --- names and locks --- */

bool unsent_name_parse(const char *name, struct unsent_name *out)
{
    const char *kind = strrchr(name, '.');
    const size_t digits = sizeof out->id - 1, stem = kind ? (size_t)(kind - name) : 0;
    if (stem < digits + 2 || stem - digits > sizeof out->volume || name[stem - digits - 1] != '.' ||
        strspn(kind - digits, "0123456789abcdef") != digits)
        return false;
    *out = (struct unsent_name){.is_journal = strcmp(kind, ".journal") == 0};
    memcpy(out->volume, name, stem - digits - 1);
    memcpy(out->id, kind - digits, digits);
    return out->is_journal || strcmp(kind, ".kept") == 0;
}

int unsent_file_lock(int folder, const char *name, int flags)
{
    struct flock whole = {.l_type = F_WRLCK};
    struct stat st;
    int fd = openat(folder, name, O_RDWR | O_NOFOLLOW | O_CLOEXEC | flags, 0600);
    if (fd < 0 || (fcntl(fd, F_OFD_SETLK, &whole) == 0 && fstat(fd, &st) == 0 &&
                   S_ISREG(st.st_mode) && st.st_nlink == 1))
        return fd;
    close(fd);
    errno = EAGAIN;
    return -1;
}

uint8_t *unsent_file_read(int fd, size_t *len)
{
    struct stat st;
    uint8_t *bytes = fstat(fd, &st) == 0 ? malloc((size_t)st.st_size + 1) : NULL;
    ssize_t got = 1;
    for (*len = 0; bytes && got > 0 && *len<(size_t)st.st_size; *len += got> 0 ? (size_t)got : 0)
        got = pread(fd, bytes + *len, (size_t)st.st_size - *len, (off_t)*len);
    if (got >= 0)
        return bytes;
    free(bytes);
    return NULL;
}

struct volume_id unsent_file_volume(int fd, const struct unsent_name *name)
{
    struct volume_id id = {.by_name = false};
    uint8_t uuid[16];
    size_t len = 0;
    uint8_t *all = name->is_journal ? unsent_file_read(fd, &len) : NULL;
    snprintf(id.name, sizeof id.name, "%.63s", name->volume);
    if (all ? unsent_volume((struct bytes){all, len}, uuid)
            : fgetxattr(fd, KEPT_ATTRIBUTE, uuid, sizeof uuid) == (ssize_t)sizeof uuid)
        record_uuid_print(uuid, id.uuid);
    free(all);
    return id;
}

/* Where the home's file system has no extended attributes, the name has to do. */
static void mark_kept(const struct unsent_file *file, int fd)
{
    uint8_t uuid[16];
    if (unsent_volume((struct bytes){file->map, file->region.size}, uuid))
        (void)fsetxattr(fd, KEPT_ATTRIBUTE, uuid, sizeof uuid, 0);
}

static uint32_t random_number(void)
{
    uint32_t number = 0;
    INVARIANT(getrandom(&number, sizeof number, 0) == (ssize_t)sizeof number);
    return number;
}

static int create(struct unsent_file *file, bool is_journal)
{
    char name[sizeof file->name] = {0};
    snprintf(name, sizeof name, "%s.%08x.%s", file->volume, random_number(),
             is_journal ? "journal" : "kept");
    memcpy(is_journal ? file->name : file->kept_name, name, sizeof name);
    return unsent_file_lock(file->folder, name, O_CREAT | O_EXCL);
}

static bool leaves_free(const struct unsent_file *file, uint64_t bytes)
{
    struct statvfs disk;
    if (fstatvfs(file->folder, &disk) != 0 || !disk.f_blocks)
        return true;
    errno = ENOSPC;
    return (uint64_t)disk.f_bavail * disk.f_frsize >= bytes;
}

/* A large log gives way early, because a replica on the same disk needs room for the same data. */
bool unsent_file_has_room(const struct unsent_file *file, uint64_t log_size)
{
    return leaves_free(file, log_size <= SMALL_LOG ? SPARED : 2 * SPARED_TO_GROW);
}

void unsent_file_keep(const struct unsent_file *file, const char *name)
{
    char kept[sizeof file->name];
    snprintf(kept, sizeof kept, "%s.%08x.kept", file->volume, random_number());
    const int fd = openat(file->folder, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0) {
        mark_kept(file, fd);
        close(fd);
    }
    if (renameat(file->folder, name, file->folder, kept) == 0)
        journal_error(
            "unpublished changes to a file are kept in the home; see: pactfs unsent list");
}

/* --- the region --- */

static struct unsent_file *file_of(struct unsent_region *region)
{
    return OWNER(region, struct unsent_file, region);
}

static void write_region(struct unsent_region *region, size_t at, const void *data, size_t len)
{
    memcpy(file_of(region)->map + at, data, len);
    if (!*(volatile size_t *)&region->size)
        journal_error("the journal of unsent changes cannot be written any more. Check the disk of "
                      "the home; until the next mount, every change waits for the replicas");
}

static void grow_region(struct unsent_region *region, size_t size)
{
    struct unsent_file *file = file_of(region);
    INVARIANT(size > region->size && size <= UNSENT_MOST);
    if (clock_ns(CLOCK_MONOTONIC) < file->full_until_ns)
        return;
    if (leaves_free(file, SPARED_TO_GROW) &&
        posix_fallocate(file->lock, (off_t)region->size, (off_t)(size - region->size)) == 0)
        region->size = size;
    else
        file->full_until_ns = clock_ns(CLOCK_MONOTONIC) + FULL_NS;
}

struct persisting {
    int file, folder;
};

/* A failure costs only the wait that this saves. */
static void *sync_files(void *ctx)
{
    struct persisting *persisting = ctx;
    (void)fsync(persisting->file);
    (void)fsync(persisting->folder);
    close(persisting->file);
    close(persisting->folder);
    free(persisting);
    return NULL;
}

/* Not on the loop, and not through `lock`, which a slow disk would keep beyond the mount's end. */
static void persist_region(struct unsent_region *region)
{
    const struct unsent_file *file = file_of(region);
    struct persisting *persisting = zalloc(sizeof *persisting);
    pthread_t thread = 0;
    persisting->file = openat(file->folder, file->name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    persisting->folder = fcntl(file->folder, F_DUPFD_CLOEXEC, 0);
    if (thread_start(&thread, "pactfs-journal", sync_files, persisting))
        pthread_detach(thread);
    else
        sync_files(persisting);
}

/* --- kept changes --- */

static void append(struct text *record, const struct kept_change *kept, struct bytes data)
{
    const uint64_t zeros = 0;
    text_add_bytes(record, kept, sizeof *kept);
    text_add_bytes(record, data.data, data.len);
    text_add_bytes(record, &zeros, unsent_padded(data.len) - data.len);
}

/* UF6 */
static void append_names(const struct unsent_file *file, struct text *record,
                         const struct kept_change *of)
{
    struct fs_op op = {.code = FS_LOOKUP, .ino = of->change.ino};
    if (unsent_err_unpack(&of->reason) != ERR_FORKED)
        return;
    for (uint32_t depth = 0; depth < NAMED_DEPTH; depth++) {
        struct kept_change kept = {.change = {.sequence = 1, .subject = op.ino}};
        if (!recent_names_find(&file->names, kept.change.subject, &op.ino, &op.name))
            break;
        unsent_change_pack(&kept.change, &op, op.name);
        append(record, &kept, op.name);
    }
}

/* The change as a file of kept changes has it. The result points into `record`. */
static struct bytes pack(const struct unsent_file *file, const struct kept_change *kept,
                         struct bytes data, struct text *record)
{
    append_names(file, record, kept);
    append(record, kept, data);
    return (struct bytes){(const uint8_t *)text_string(record), record->len};
}

/* Nothing is appended behind a torn change, so each process and each failure begins a new file. */
static bool save(void *ctx, struct bytes record)
{
    struct unsent_file *file = ctx;
    if (!leaves_free(file, SPARED))
        return false;
    int fd = unsent_file_lock(file->folder, file->kept_name, O_APPEND);
    const bool is_new = fd < 0 && (fd = create(file, false)) >= 0;
    if (is_new)
        mark_kept(file, fd);
    const bool written = fd >= 0 && write(fd, record.data, record.len) == (ssize_t)record.len;
    if (is_new && written)
        journal_error(
            "changes that could not be made are kept in the home; see: pactfs unsent list");
    else if (is_new) /* as over a quota, where each attempt would leave a file */
        unlinkat(file->folder, file->kept_name, 0);
    if (fd >= 0)
        close(fd);
    if (!written)
        file->kept_name[0] = 0;
    return written;
}

static bool keep(struct unsent_region *region, const struct kept_change *kept, struct bytes data)
{
    struct text record = {0};
    const bool saved = save(file_of(region), pack(file_of(region), kept, data, &record));
    text_free(&record);
    return saved;
}

/* Of a long path it keeps the end. */
static struct unsaved_mark mark_of(const struct unsent_file *file, uint64_t ino)
{
    struct unsaved_mark mark = {.ino = ino};
    char below[sizeof mark.path];
    struct bytes name;
    memcpy(mark.volume, file->volume, sizeof mark.volume);
    snprintf(mark.id, sizeof mark.id, "%08x", random_number());
    while (ino != FS_ROOT_INO && recent_names_find(&file->names, ino, &ino, &name) &&
           name.len + strlen(mark.path) + (mark.path[0] != 0) < sizeof mark.path) {
        const size_t len = strlen(memcpy(below, mark.path, sizeof below));
        memcpy(mark.path, name.data, name.len);
        mark.path[name.len] = len ? '/' : 0;
        if (len)
            memcpy(mark.path + name.len + 1, below, len + 1);
    }
    if (!mark.path[0])
        snprintf(mark.path, sizeof mark.path, "inode-%" PRIu64, mark.ino);
    return mark;
}

static bool hold(struct unsent_region *region, const struct kept_change *kept, struct bytes data)
{
    struct unsent_file *file = file_of(region);
    struct text record = {0};
    const struct bytes packed = pack(file, kept, data, &record);
    bool safe = !file->unsaved.bytes && save(file, packed); /* US3 */
    if (!safe) {
        const struct unsaved_mark mark = mark_of(file, kept->change.ino);
        safe = unsaved_add(&file->unsaved, file->folder, &mark, packed);
    }
    text_free(&record);
    return safe;
}

bool unsent_file_save(struct unsent_file *file)
{
    if (file->unsaved.bytes)
        unsaved_save(&file->unsaved, file->folder, save, file);
    return !file->unsaved.bytes;
}

/* --- UF2: a file system that copies on write can run out of space, and any can fail --- */

static struct unsent_file *volatile guarded;
static struct sigaction unguarded;

static void on_bus_error(int number, siginfo_t *info, void *context)
{
    struct unsent_file *file = guarded;
    const bool sent = info->si_code <= 0;
    (void)context;
    if (file && !sent && (uintptr_t)info->si_addr - (uintptr_t)file->map < UNSENT_MOST &&
        mmap(file->map, UNSENT_MOST, PROT_READ | PROT_WRITE,
             MAP_FIXED | MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0) != MAP_FAILED) {
        file->region.size = 0;
        unlinkat(file->folder, file->name, 0);
        return;
    }
    sigaction(number, &unguarded, NULL); /* the instruction faults again */
    if (sent)
        raise(number);
}

static void guard(struct unsent_file *file)
{
    const struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO};
    INVARIANT(!guarded);
    guarded = file;
    sigaction(SIGBUS, &action, &unguarded);
}

/* --- the key: UF4 --- */

static void name_key(const struct unsent_file *file, const char *suffix, char *out, size_t size)
{
    snprintf(out, size, "%.*s%s", (int)(strrchr(file->name, '.') - file->name), file->name, suffix);
}

static void delete_key(const struct unsent_file *file)
{
    char name[sizeof file->name];
    name_key(file, ".key", name, sizeof name);
    unlinkat(file->folder, name, 0);
}

struct signer *unsent_file_key(const struct unsent_file *file)
{
    char name[sizeof file->name];
    struct store_error error = {""};
    struct signer *key = NULL;
    if (!file->region.size)
        return NULL;
    name_key(file, "", name, sizeof name);
    if (signer_open(file->path, name, true, &key, &error) != OK)
        journal_error("locks and changes under way will fail if the mount's process dies: %s",
                      error.text);
    return key;
}

/* --- opening --- */

/* How many changes it holds; -1: it is not for this version. */
static int count_changes(int fd)
{
    size_t len = 0;
    uint8_t *all = unsent_file_read(fd, &len);
    const struct bytes region = {all, len};
    bool usable = all && len <= UNSENT_MOST && unsent_is_readable(region);
    int count = usable ? (int)unsent_each(region, NULL, NULL) : -1;
    free(all);
    return count;
}

static bool is_same_file(int folder, const char *name, int fd)
{
    struct stat named, open;
    return fstatat(folder, name, &named, AT_SYMLINK_NOFOLLOW) == 0 && fstat(fd, &open) == 0 &&
           named.st_ino == open.st_ino && named.st_dev == open.st_dev;
}

/* A renamed volume's journal has the old name, and so has that of a namesake. */
static bool is_of_volume(const struct unsent_file *file, const char *entry,
                         const struct unsent_name *name)
{
    const int fd = openat(file->folder, entry, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    const struct volume_id id = unsent_file_volume(fd, name);
    close(fd);
    return file->uuid[0] && id.uuid[0] ? strcmp(id.uuid, file->uuid) == 0
                                       : strcmp(name->volume, file->volume) == 0;
}

/* Takes the journal that `lock` is of; or, without one, the fullest whose mount is gone. */
static void find(struct unsent_file *file, const char *path, int lock)
{
    DIR *dir = opendir(path);
    struct unsent_name parsed;
    int most = -1;
    for (const struct dirent *one; dir && (one = readdir(dir));) {
        if (!unsent_name_parse(one->d_name, &parsed) || !parsed.is_journal ||
            (lock >= 0 && !is_same_file(file->folder, one->d_name, lock)) ||
            (lock < 0 && !is_of_volume(file, one->d_name, &parsed)))
            continue;
        int fd = lock >= 0 ? fcntl(lock, F_DUPFD_CLOEXEC, 3)
                           : unsent_file_lock(file->folder, one->d_name, 0);
        int count = fd >= 0 ? count_changes(fd) : -1, unused = count > most ? file->lock : fd;
        if (count > most) {
            most = count;
            file->lock = fd;
            snprintf(file->name, sizeof file->name, "%s", one->d_name);
        }
        if (unused >= 0)
            close(unused);
    }
    if (dir)
        closedir(dir);
}

/* A copy of the file is as little to be trusted as the file after a reboot. */
static uint64_t boot_of(const struct stat *st)
{
    char id[64];
    int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    ssize_t len = fd >= 0 ? read(fd, id, sizeof id) : -1;
    if (fd >= 0)
        close(fd);
    return len > 0 ? checksum64(id, (size_t)len, st->st_ino) : random_number();
}

/* Not through `lock`: the mapping of a dying process would keep it. False with errno. */
static bool map(struct unsent_file *file)
{
    struct stat st;
    if (fstat(file->lock, &st) != 0)
        return false;
    if (st.st_size < (off_t)UNSENT_LEAST &&
        (!leaves_free(file, SPARED) || (errno = posix_fallocate(file->lock, 0, UNSENT_LEAST))))
        return false;
    int fd = openat(file->folder, file->name, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return false;
    void *bytes = mmap(NULL, UNSENT_MOST, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (bytes == MAP_FAILED)
        return false;
    file->region.bytes = file->map = bytes;
    file->region.size = st.st_size < (off_t)UNSENT_LEAST ? UNSENT_LEAST : (size_t)st.st_size;
    file->region.boot = boot_of(&st);
    guard(file);
    return true;
}

/* UF3 */
static void let_go(struct unsent_file *file, bool ends)
{
    if (file->lock < 0)
        return;
    if (ends)
        delete_key(file);
    if (ends && count_changes(file->lock) == 0)
        unlinkat(file->folder, file->name, 0);
    close(file->lock);
    file->lock = -1;
}

void unsent_file_open(struct unsent_file *file, const char *home, const struct volume_id *volume,
                      bool restarts, int lock)
{
    const char *path = file->path;
    bool created;
    *file = (struct unsent_file){.region = {.restarts = restarts,
                                            .write = write_region,
                                            .persist = persist_region,
                                            .grow = grow_region,
                                            .keep = keep,
                                            .hold = hold},
                                 .lock = -1};
    snprintf(file->volume, sizeof file->volume, "%s", volume->name);
    memcpy(file->uuid, volume->uuid, sizeof file->uuid);
    snprintf(file->path, sizeof file->path, "%s/" UNSENT_FOLDER, home);
    file->folder = open_named_directory(path, &created);
    if (file->folder >= 0 && (!restarts || lock >= 0))
        find(file, path, lock);
    if (lock >= 0)
        close(lock);
    if (file->lock >= 0 && !restarts)
        delete_key(file);
    if (file->folder >= 0 && file->lock < 0)
        file->lock = create(file, true);
    if (file->lock >= 0 && map(file))
        return;
    journal_error("cannot keep a journal in %.300s: %s. Until the next mount, every change waits "
                  "for the replicas",
                  path, open_error(errno));
    if (file->lock >= 0 && lseek(file->lock, 0, SEEK_END) != 0) /* UF5 */
        let_go(file, true);
}

bool unsent_file_has_kept(const struct unsent_file *file)
{
    DIR *dir = opendir(file->path);
    struct unsent_name name;
    bool found = false;
    if (!dir)
        return errno != ENOENT;
    for (const struct dirent *one; !found && (one = readdir(dir));)
        found = unsent_name_parse(one->d_name, &name) && !name.is_journal &&
                is_of_volume(file, one->d_name, &name);
    closedir(dir);
    return found;
}

static void note_refused(void *found, const struct kept_change *kept, struct bytes data)
{
    (void)data;
    *(bool *)found |= kept_change_is_refused(kept);
}

static bool has_refused(int folder, const char *journal)
{
    const int fd = openat(folder, journal, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    bool found = false;
    size_t len = 0;
    if (fd < 0)
        return false;
    uint8_t *all = unsent_file_read(fd, &len);
    if (all)
        unsent_each((struct bytes){all, len}, note_refused, &found);
    free(all);
    close(fd);
    return found;
}

bool unsent_awaits_user(const char *home)
{
    char path[HOME_PATH_MAX + 16];
    struct unsent_name name;
    struct unsaved_mark mark;
    bool found = false;
    snprintf(path, sizeof path, "%s/" UNSENT_FOLDER, home);
    DIR *dir = opendir(path);
    for (const struct dirent *one; dir && !found && (one = readdir(dir));)
        found = unsent_name_parse(one->d_name, &name)
                    ? !name.is_journal || has_refused(dirfd(dir), one->d_name)
                    : unsaved_mark_parse(one->d_name, &mark);
    if (dir)
        closedir(dir);
    return found;
}

uint32_t unsent_file_changes(const struct unsent_file *file)
{
    const int count = file->region.size ? count_changes(file->lock) : 0;
    return count > 0 ? (uint32_t)count : 0;
}

void unsent_file_close(struct unsent_file *file, bool ends)
{
    recent_names_free(&file->names);
    unsaved_free(&file->unsaved);
    if (!file->region.write)
        return;
    guarded = NULL;
    if (file->map)
        munmap(file->map, UNSENT_MOST);
    let_go(file, ends);
    if (file->folder >= 0)
        close(file->folder);
    *file = (struct unsent_file){.lock = -1};
}
