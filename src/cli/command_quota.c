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
#include "admin/next_command.h"
#include "admin/own_grants.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/ids.h"
#include "cli/inode_paths.h"
#include "cli/quota_place.h"
#include "cli/quota_table.h"
#include "core/base/assert.h"
#include "core/contract/duration.h"
#include "core/contract/size.h"
#include "core/fs/quota.h"
#include "io/os/volume_inode.h"

#define VALUE_MAX 65536u
#define DEEP_MOST 2048u /* directories in each other */

#define COUNT_POLL_MS    20u
#define COUNT_TELL_MS    2000u
#define COUNT_STALLED_MS 600000u /* the count may wait for a silent client, or for another count */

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

/* Returns an errno; ENODATA: the account has no record. */
static int read_account(const struct quota_place *place, const char *name,
                        struct quota_report *report)
{
    char value[QUOTA_TEXT_MAX];
    const ssize_t len = quota_place_get(place, name, value, sizeof value);
    if (len < 0)
        return errno;
    return quota_read((struct bytes){(const uint8_t *)value, (size_t)len}, report) ? 0 : EPROTO;
}

/* --- whom --- */

/* The attribute of the account that the options name. A real user may be called "default". */
static int choose(const struct arguments *arguments, char name[QUOTA_NAME_MAX])
{
    const char *user = option_value(arguments, "--user");
    const char *group = option_value(arguments, "--group");
    const char *word = user ? user : group;
    uint32_t id = QUOTA_DEFAULT_ID;
    if (user && group) {
        complain("--user and --group are two quotas: set one after the other");
        return EXIT_USAGE;
    }
    const bool is_default =
        word && (strcmp(word, "4294967295") == 0 ||
                 (strcmp(word, "default") == 0 && (user ? !getpwnam(word) : !getgrnam(word))));
    if (word && !is_default && !id_parse(user ? ID_USER : ID_GROUP, word, &id))
        return EXIT_FAILED;
    const enum quota_type type = user ? QUOTA_USER : group ? QUOTA_GROUP : QUOTA_DIRECTORY;
    quota_attribute_of((struct quota_account){type, id}, name);
    return EXIT_DONE;
}

/* --- set and remove --- */

/* Below a volume's top, the path would seem to narrow the quota of a user or group. */
static int choose_to_change(const struct arguments *arguments, const struct quota_place *place,
                            char name[QUOTA_NAME_MAX])
{
    const int code = choose(arguments, name);
    if (code != EXIT_DONE || place->whole || strcmp(name, QUOTA_ATTRIBUTE) == 0)
        return code;
    return complain("a quota of a user or group covers a whole volume, and %s is only a part of "
                    "one. Name the volume or its top directory; or leave out --user and --group "
                    "to limit this directory for everybody",
                    arguments->words[0]);
}

/* `word` may be NULL. False after saying what is wrong. */
static bool parse_size(const char *word, uint64_t *bytes)
{
    if (word && strcmp(word, "0") == 0) {
        *bytes = 0;
    } else if (word && !size_parse(word, bytes)) {
        complain("'%s' is not a size; write it like 500M, 10G or 2T", word);
        return false;
    }
    return true;
}

static bool parse_wish(const struct arguments *arguments, struct quota_wish *wish)
{
    const char *grace = option_value(arguments, "--grace");
    struct quota_terms *terms = &wish->terms;
    uint64_t grace_ns = QUOTA_GRACE_MS * DURATION_MS;
    *wish = (struct quota_wish){.terms = QUOTA_NO_TERMS};
    if (grace && !duration_parse(grace, &grace_ns)) {
        complain("'%s' is not a grace period; write it like 12h or 7d, up to 366d", grace);
        return false;
    }
    terms->grace_ms = grace_ns / DURATION_MS;
    return option_number(arguments, &(struct option_range){"--files", 1, QUOTA_MOST},
                         &wish->files) &&
           option_number(arguments, &(struct option_range){"--soft-files", 1, QUOTA_MOST},
                         &terms->soft_files) &&
           parse_size(arguments->words[1], &wish->bytes) &&
           parse_size(option_value(arguments, "--soft"), &terms->soft_bytes) &&
           parse_size(option_value(arguments, "--history"), &terms->history_bytes);
}

static bool check_wish(const struct arguments *arguments, const struct quota_wish *wish)
{
    const struct quota_terms *terms = &wish->terms;
    const bool soft = terms->soft_bytes || terms->soft_files;
    if (!wish->bytes && !wish->files && !soft)
        complain("name a limit: a size, --files N, or both. For example: %s",
                 NEXT_COMMAND(arguments, .words = {[1] = "10G"}));
    else if ((wish->bytes && terms->soft_bytes > wish->bytes) ||
             (wish->files && terms->soft_files > wish->files))
        complain("a soft limit cannot be above the hard one; lower it, or raise the hard limit");
    else if (option_given(arguments, "--grace") && !soft)
        complain("--grace is the time above a soft limit; add --soft or --soft-files");
    else if (terms->history_bytes != QUOTA_UNSET && !wish->bytes)
        complain("--history adds to the hard limit; give a SIZE too");
    else
        return true;
    return false;
}

/* A quota can be exceeded until the existing files are counted. */
static int await_count(const struct arguments *arguments, const struct quota_place *place,
                       const char *name)
{
    struct quota_report now = {.counted = 0};
    int number = 0;
    for (struct wait wait = {.interval_ms = COUNT_POLL_MS, .silence_ms = COUNT_STALLED_MS};
         !number && wait_next(&wait);) {
        const struct quota_report before = now;
        number = read_account(place, name, &now);
        if (!number && now.counted == 100)
            return EXIT_DONE;
        if (now.counted != before.counted || now.used_files != before.used_files)
            wait_heard(&wait);
        if (wait_announce(&wait, COUNT_TELL_MS))
            (void)complain("waiting until the existing files are counted. If you interrupt this "
                           "command, the count continues");
    }
    return complain("the quota is set, but not known to be in force: %s. See: %s",
                    number ? strerror(number) : "the count of the existing files makes no progress",
                    NEXT_COMMAND(arguments, .command = "quota show"));
}

static int set(const struct arguments *arguments, const struct quota_place *place)
{
    char name[QUOTA_NAME_MAX], value[QUOTA_TEXT_MAX];
    struct quota_wish wish;
    struct store_error why;
    int code = choose_to_change(arguments, place, name);
    if (code != EXIT_DONE)
        return code;
    if (!parse_wish(arguments, &wish) || !check_wish(arguments, &wish))
        return EXIT_USAGE;
    if (quota_place_set(place, name, quota_print_wish(&wish, value)) != 0) {
        const int number = errno;
        if ((number == EINVAL || number == EOPNOTSUPP) &&
            (quota_has_terms(&wish.terms) || strstr(name, "default")) &&
            quota_place_offers(place, &why) == OK)
            return complain("default quotas, soft limits and --history need this release on the "
                            "mount and on every replica, and one is older or does not answer. "
                            "See: pactfs node list");
        return explain_errno(place, number, NEED_NO_SQUASH);
    }
    code = await_count(arguments, place, name);
    if (code == EXIT_DONE && option_given(arguments, "--json"))
        print_json(json_pack("{s:b}", "ok", 1));
    return code;
}

static int remove_limit(const struct arguments *arguments, const struct quota_place *place)
{
    char name[QUOTA_NAME_MAX];
    int code = choose_to_change(arguments, place, name);
    if (code != EXIT_DONE)
        return code;
    if (quota_place_remove(place, name) != 0)
        return errno == ENODATA ? complain("there is no such quota; see: %s",
                                           NEXT_COMMAND(arguments, .command = "quota show"))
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
    struct quota_table table;
    struct inode_paths paths;
    bool counting;    /* directories */
    uint32_t counted; /* of what users and groups have, in percent */
};

static const char *owner_name(struct quota_account account, char buf[ID_NAME_MAX])
{
    return quota_is_default(account) ? "default"
                                     : id_name(account.type == QUOTA_USER ? ID_USER : ID_GROUP,
                                               (uint32_t)account.id, buf);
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
    char name[QUOTA_NAME_MAX], value[FS_NAME_MAX + 32], *end;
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

/* Groups without a limit are in the answer for programs only. */
static void add(struct listing *l, const struct quota_report *r)
{
    char buf[ID_NAME_MAX];
    bool directory = r->account.type == QUOTA_DIRECTORY;
    const char *path = directory ? directory_path(l, r->account.id, 0) : NULL;
    const char *name = path        ? path[0] ? path : "/"
                       : directory ? "this directory, or one above"
                                   : owner_name(r->account, buf);
    if (l->json)
        json_array_append_new(l->accounts, quota_json(r, name));
    else if (r->account.type != QUOTA_GROUP || r->limit_bytes || r->limit_files ||
             quota_has_terms(&r->terms))
        quota_table_add(&l->table, r, name);
    if (directory)
        l->counting |= r->counted < 100;
    else
        l->counted = r->counted;
}

/* One account, if it has a record. Returns an errno; ENODATA: there is none. */
static int add_one(struct listing *l, const char *name)
{
    struct quota_report report = {.counted = 0};
    const int number = read_account(l->place, name, &report);
    if (!number)
        add(l, &report);
    return number;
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
    char name[QUOTA_NAME_MAX], next[24] = "0", *value = allocated(malloc(VALUE_MAX + 1));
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
    char name[QUOTA_NAME_MAX];
    snprintf(name, sizeof name, "%s%u", QUOTA_ATTRIBUTE_USER, geteuid());
    int number = add_one(l, QUOTA_ATTRIBUTE);
    if (number && number != ENODATA)
        return number;
    number = add_one(l, name);
    return number == ENODATA ? 0 : number;
}

/* A user's or group's quota covers the volume, and is refused for a directory in it. */
static const char *first_quota(const struct arguments *arguments, const struct quota_place *place)
{
    const bool of_directory =
        !option_given(arguments, "--user") && !option_given(arguments, "--group");
    const char *whole = place->volume.cell ? place->volume.id.name : place->volume.home;
    return NEXT_COMMAND(arguments, .command = "quota set",
                        .words = {of_directory || place->whole ? NULL : whole, "10G"});
}

static void print_listing(const struct arguments *arguments, struct listing *l)
{
    struct store_error why;
    if (l->json) {
        print_json(json_pack("{s:b, s:O}", "ok", 1, "accounts", l->accounts));
        return;
    }
    if (l->table.count)
        quota_table_print(&l->table);
    else if (quota_place_offers(l->place, &why) != OK)
        puts(why.text);
    else
        printf("there are no quotas here. Set one with: %s\n", first_quota(arguments, l->place));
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
                        .counted = 100};
    char name[QUOTA_NAME_MAX];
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
        print_listing(arguments, &l);
    quota_table_free(&l.table);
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
