/* SPDX-License-Identifier: MIT
 *
 * command_quota.c: limits for users, groups and directories of a volume, and what they use: through
 * extended attributes (core/fs/quota.h), which ask whoever has the volume.
 */
#include <dirent.h>
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/own_grants.h"
#include "cli/cli.h"
#include "cli/inode_paths.h"
#include "cli/quota_place.h"
#include "core/base/assert.h"
#include "core/contract/size.h"
#include "core/fs/quota.h"
#include "core/metrics/shown.h"
#include "io/os/volume_inode.h"

#define VALUE_MAX 65536u
#define NAME_MOST 64u
#define DEEP_MOST 2048u /* directories in each other */

static int explain_errno(const struct quota_place *place, int number, enum grant_need need)
{
    const struct volume_ref *volume = &place->volume;
    struct store_error why;
    if ((number == EPERM || number == EACCES || number == EROFS) && volume->cell &&
        own_grants_refuse(volume->cell->path, volume->id.name, need))
        return EXIT_FAILED;
    switch (number) {
    case EOPNOTSUPP:
        if (quota_place_offers(place, &why) != OK)
            return complain("%s", why.text);
        return complain("%s is not in a PactFS volume, or this mount or a node of the volume has a "
                        "version without quotas: upgrade it, and mount again",
                        place->path);
    case EPERM:
    case EACCES:
        return complain("only root and the owner of the volume's root directory may do that");
    case EBUSY:
        return complain("%s was moved, and its usage is still being counted; try again later",
                        place->path);
    case ENOTDIR:
        return complain("%s is not a directory; a quota is for a directory, a --user or a --group",
                        place->path);
    default:
        return complain("%s: %s", place->path, strerror(number));
    }
}

/* --- whom --- */

static bool number_of(const char *word, uint32_t *id)
{
    char *end;
    unsigned long long number = strtoull(word, &end, 10);
    *id = (uint32_t)number;
    return word[0] >= '0' && word[0] <= '9' && *end == 0 && number <= UINT32_MAX;
}

/* The attribute of the account that the options name. */
static int choose(const struct arguments *arguments, char name[NAME_MOST])
{
    const char *user = option_value(arguments, "--user");
    const char *group = option_value(arguments, "--group");
    uint32_t id;
    snprintf(name, NAME_MOST, "%s", QUOTA_ATTRIBUTE);
    if (user && group) {
        complain("--user and --group are two quotas: set one after the other");
        return EXIT_USAGE;
    }
    const struct passwd *passwd = user ? getpwnam(user) : NULL;
    const struct group *entry = group ? getgrnam(group) : NULL;
    if (passwd)
        id = passwd->pw_uid;
    else if (entry)
        id = entry->gr_gid;
    else if ((user || group) && !number_of(user ? user : group, &id))
        return complain("this machine knows no %s '%s'; give its numeric ID instead",
                        user ? "user" : "group", user ? user : group);
    if (user || group)
        snprintf(name, NAME_MOST, "%s%u", user ? QUOTA_ATTRIBUTE_USER : QUOTA_ATTRIBUTE_GROUP, id);
    return EXIT_DONE;
}

/* --- set and remove --- */

static int set(const struct arguments *arguments, const struct quota_place *place)
{
    char name[NAME_MOST], value[NAME_MOST];
    const char *size = arguments->words[1];
    uint64_t bytes = 0, files = 0;
    const struct option_range range = {"--files", 1, QUOTA_MOST};
    int code = choose(arguments, name);
    if (code != EXIT_DONE)
        return code;
    if (!option_number(arguments, &range, &files))
        return EXIT_USAGE;
    if (size && !size_parse(size, &bytes)) {
        complain("'%s' is not a size; write it like 500M, 10G or 2T", size);
        return EXIT_USAGE;
    }
    if (!bytes && !files) {
        complain("name a limit: pactfs quota set %s 10G, or --files 100000, or both",
                 arguments->words[0]);
        return EXIT_USAGE;
    }
    snprintf(value, sizeof value, "bytes=%llu files=%llu", (unsigned long long)bytes,
             (unsigned long long)files);
    if (quota_place_set(place, name, value) != 0)
        return explain_errno(place, errno, NEED_NO_SQUASH);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b}", "ok", 1));
    return EXIT_DONE;
}

static int remove_limit(const struct arguments *arguments, const struct quota_place *place)
{
    char name[NAME_MOST];
    int code = choose(arguments, name);
    if (code != EXIT_DONE)
        return code;
    if (quota_place_remove(place, name) != 0)
        return errno == ENODATA ? complain("there is no such quota; see: pactfs quota show %s",
                                           arguments->words[0])
                                : explain_errno(place, errno, NEED_NO_SQUASH);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b}", "ok", 1));
    return EXIT_DONE;
}

/* --- show --- */

struct listing {
    const struct quota_place *place;
    bool json;
    json_t *accounts;
    struct table table;
    struct inode_paths paths;
    bool counting;    /* directories */
    uint32_t counted; /* of what users and groups have, in percent */
};

static const char *owner_name(const struct quota_account *account, char buf[NAME_MOST])
{
    const struct passwd *user = account->type == QUOTA_USER ? getpwuid((uid_t)account->id) : NULL;
    const struct group *group = account->type == QUOTA_GROUP ? getgrgid((gid_t)account->id) : NULL;
    if (user || group)
        snprintf(buf, NAME_MOST, "%s", user ? user->pw_name : group->gr_name);
    else
        snprintf(buf, NAME_MOST, "%llu", (unsigned long long)account->id);
    return buf;
}

/* What lies in the directory `above`, so that nobody is asked for each of it. */
static void note_siblings(struct listing *l, struct inode_path *above)
{
    char dir[HOME_PATH_MAX];
    snprintf(dir, sizeof dir, "%s%s", l->place->path, above->path);
    DIR *names = opendir(dir);
    for (const struct dirent *one; names && (one = readdir(names));)
        if (one->d_type == DT_DIR && strcmp(one->d_name, ".") != 0 &&
            strcmp(one->d_name, "..") != 0)
            inode_paths_note(
                &l->paths, volume_inode(dirfd(names), one->d_name, AT_SYMLINK_NOFOLLOW, one->d_ino),
                above->path, one->d_name);
    if (names)
        closedir(names);
}

/* For those who may know; NULL: they may not, or it is gone. */
static const char *directory_path(struct listing *l, uint64_t ino, unsigned depth)
{
    char name[NAME_MOST], value[FS_NAME_MAX + 32], *end;
    const struct inode_path *known = inode_paths_find(&l->paths, ino);
    if (known)
        return known->path;
    if (ino == FS_ROOT_INO)
        return inode_paths_note(&l->paths, ino, "", "");
    snprintf(name, sizeof name, "%s%llu", QUOTA_ATTRIBUTE_NAME, (unsigned long long)ino);
    ssize_t len = depth < DEEP_MOST ? quota_place_get(l->place, name, value, sizeof value - 1) : 0;
    value[len > 0 ? len : 0] = 0;
    uint64_t above = strtoull(value, &end, 10);
    const char *path = *end == ' ' ? directory_path(l, above, depth + 1) : NULL;
    path = inode_paths_note(&l->paths, ino, path, path ? end + 1 : "");
    struct inode_path *in = path ? inode_paths_find(&l->paths, above) : NULL;
    if (in && l->place->whole && !l->place->errand && ++in->misses == 2)
        note_siblings(l, in);
    return path;
}

static void add_limit(json_t *json, const char *key, uint64_t limit)
{
    json_object_set_new(json, key, limit ? json_integer((json_int_t)limit) : json_null());
}

static void add_json(struct listing *l, const struct quota_report *r, const char *name)
{
    static const char *const types[] = {
        [QUOTA_USER] = "user", [QUOTA_GROUP] = "group", [QUOTA_DIRECTORY] = "directory"};
    json_t *json =
        json_pack("{s:s, s:I, s:I, s:I, s:I}", "type", types[r->account.type], "id",
                  (json_int_t)r->account.id, "used_bytes", (json_int_t)r->used_bytes, "used_files",
                  (json_int_t)r->used_files, "counted_percent", (json_int_t)r->counted);
    json_t *text = json_string(name); /* none for bytes that are not UTF-8 */
    json_object_set_new(json, "name", text ? text : json_null());
    add_limit(json, "limit_bytes", r->limit_bytes);
    add_limit(json, "limit_files", r->limit_files);
    json_array_append_new(l->accounts, json);
}

static void add_row(struct listing *l, const struct quota_report *r, const char *name)
{
    char used[32], limit[32];
    struct text who = {0};
    bool owner = r->account.type != QUOTA_DIRECTORY;
    text_add(&who, "%s", r->account.type == QUOTA_GROUP ? "group " : owner ? "user " : "");
    text_add_shown(&who, bytes_from(name)); /* users name directories */
    table_cell(&l->table, "%s", text_string(&who));
    text_free(&who);
    table_cell(&l->table, "%s", print_bytes(r->used_bytes, used, sizeof used));
    table_cell(&l->table, "%s",
               r->limit_bytes ? print_bytes(r->limit_bytes, limit, sizeof limit) : "");
    table_cell(&l->table, "%llu", (unsigned long long)r->used_files);
    if (r->limit_files)
        table_cell(&l->table, "%llu", (unsigned long long)r->limit_files);
    else
        table_cell(&l->table, "%s", "");
    if (owner)
        l->counted = r->counted;
    else
        l->counting |= r->counted < 100;
}

/* Groups without a limit are in the answer for programs only. */
static void add(struct listing *l, const struct quota_report *r)
{
    char buf[NAME_MOST];
    bool directory = r->account.type == QUOTA_DIRECTORY;
    const char *path = directory ? directory_path(l, r->account.id, 0) : NULL;
    const char *name = path        ? path[0] ? path : "/"
                       : directory ? "this directory, or one above"
                                   : owner_name(&r->account, buf);
    if (l->json)
        add_json(l, r, name);
    else if (r->account.type != QUOTA_GROUP || r->limit_bytes || r->limit_files)
        add_row(l, r, name);
}

/* One account, if it has a record. Returns an errno; ENODATA: there is none. */
static int add_one(struct listing *l, const char *name)
{
    char value[QUOTA_TEXT_MAX];
    struct quota_report report;
    ssize_t len = quota_place_get(l->place, name, value, sizeof value);
    if (len < 0)
        return errno;
    if (!quota_read((struct bytes){(const uint8_t *)value, (size_t)len}, &report))
        return EPROTO;
    add(l, &report);
    return 0;
}

/* One part of all accounts, and what to ask for next: "" at the end. */
static void add_lines(struct listing *l, char *lines, char next[24])
{
    struct quota_report report;
    next[0] = 0;
    for (char *line; (line = strsep(&lines, "\n"));)
        if (strncmp(line, "more ", 5) == 0)
            snprintf(next, 24, "%s", line + 5);
        else if (quota_read(bytes_from(line), &report))
            add(l, &report);
}

/* All of them. Returns an errno. */
static int add_all(struct listing *l)
{
    char name[NAME_MOST], next[24] = "0", *value = allocated(malloc(VALUE_MAX + 1));
    int number = 0;
    while (!number && next[0]) {
        snprintf(name, sizeof name, "%s%s", QUOTA_ATTRIBUTE_ALL, next);
        ssize_t len = quota_place_get(l->place, name, value, VALUE_MAX);
        number = len < 0 ? errno : 0;
        value[len > 0 ? len : 0] = 0;
        add_lines(l, value, next);
    }
    free(value);
    return number;
}

static int add_own(struct listing *l)
{
    char name[NAME_MOST];
    snprintf(name, sizeof name, "%s%u", QUOTA_ATTRIBUTE_USER, geteuid());
    int number = add_one(l, QUOTA_ATTRIBUTE);
    if (number && number != ENODATA)
        return number;
    number = add_one(l, name);
    return number == ENODATA ? 0 : number;
}

static void print_listing(struct listing *l)
{
    static const char *const heads[] = {"WHO", "USES", "OF", "FILES", "OF"};
    struct store_error why;
    if (l->json) {
        print_json(json_pack("{s:b, s:O}", "ok", 1, "accounts", l->accounts));
        return;
    }
    if (l->table.count)
        table_print(&l->table, heads);
    else if (quota_place_offers(l->place, &why) != OK)
        puts(why.text);
    else
        printf("there are no quotas here. Set one with: pactfs quota set %s 10G\n", l->place->path);
    if (l->counted < 100)
        printf("%u %% of the existing files are counted so far\n", l->counted);
    else if (l->counting)
        printf("existing files are still being counted, so the usage will rise\n");
}

static int show(const struct arguments *arguments, const struct quota_place *place)
{
    struct listing l = {.place = place,
                        .json = option_given(arguments, "--json"),
                        .accounts = json_array(),
                        .table = {.columns = 5},
                        .counted = 100};
    char name[NAME_MOST];
    int number, code = choose(arguments, name);
    if (code != EXIT_DONE) {
        json_decref(l.accounts);
        return code;
    }
    bool one = strcmp(name, QUOTA_ATTRIBUTE) != 0;
    number = one ? add_one(&l, name) : place->whole ? add_all(&l) : add_own(&l);
    if (!one && place->whole && (number == EPERM || number == EACCES))
        number = add_own(&l);
    if (number && number != ENODATA)
        code = explain_errno(place, number, NEED_WHOLE_VOLUME);
    else
        print_listing(&l);
    inode_paths_free(&l.paths);
    json_decref(l.accounts);
    return code;
}

/* --- the verbs --- */

static int at_place(const struct arguments *arguments,
                    int (*verb)(const struct arguments *arguments, const struct quota_place *place))
{
    struct quota_place place;
    const int code = quota_place_find(arguments, arguments->words[0], &place);
    return quota_place_close(&place, code == EXIT_DONE ? verb(arguments, &place) : code);
}

int command_quota_show(const struct arguments *arguments)
{
    return at_place(arguments, show);
}

int command_quota_set(const struct arguments *arguments)
{
    return at_place(arguments, set);
}

int command_quota_delete(const struct arguments *arguments)
{
    return at_place(arguments, remove_limit);
}
