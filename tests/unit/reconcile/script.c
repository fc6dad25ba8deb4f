/* SPDX-License-Identifier: MIT
 *
 * script.c: what people do, in a few letters, and what they see afterwards.
 *
 *   w FILE TEXT       writes it anew
 *   s FILE TEXT       the same by a new file and a rename
 *   e FILE TEXT       the same, the old one moved away first
 *   a FILE TEXT       appends
 *   p FILE TEXT       replaces its beginning
 *   t FILE            makes it empty
 *   mk DIR            makes a directory
 *   rm, rmdir, rmr    remove; rmr: with all that is in it
 *   mv FROM TO        moves
 *   ln FILE NAME      another name
 *   sy TARGET NAME    a symbolic link
 *   ls TARGET NAME    the same, in place of another
 *   chmod MODE NAME
 *   chown UID NAME
 *   attr WORD NAME    its attribute user.a
 *   as UID            who does what follows
 */
#include "machines.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define WORD 64u

struct player {
    struct world *w;
    uint32_t node;
    char words[4][WORD];
};

/* --- names --- */

struct spot {
    uint64_t dir, ino; /* ino 0: there is none */
    struct bytes name;
};

static uint64_t find(struct player *p, uint64_t dir, struct bytes name)
{
    struct fixture *f = fixture_of(p->w, p->node);
    struct fs_op op = {.code = FS_LOOKUP, .ino = dir, .name = name};
    return fixture_apply(f, &op) == OK ? f->result.attr.ino : 0;
}

static struct spot spot(struct player *p, const char *path)
{
    struct spot at = {.dir = FS_ROOT_INO};
    for (const char *slash; (slash = strchr(path, '/')); path = slash + 1) {
        at.dir = find(p, at.dir, (struct bytes){(const uint8_t *)path, (size_t)(slash - path)});
        assert_int_not_equal(at.dir, 0);
    }
    at.name = text(path);
    at.ino = find(p, at.dir, at.name);
    return at;
}

static void must(struct player *p, struct fs_op *op)
{
    enum err err = machine_do(p->w, p->node, op);
    if (err != OK)
        print_error("%s %s %s: %s\n", p->words[0], p->words[1], p->words[2], err_text(err));
    assert_int_equal(err, OK);
}

/* --- what is done --- */

static void make(struct player *p, const char *path, enum fs_code code)
{
    struct spot at = spot(p, path);
    struct fs_op op = {.code = code,
                       .ino = at.dir,
                       .name = at.name,
                       .value = text(p->words[1]),
                       .mode = code == FS_MKDIR ? 0755 : 0644};
    if (code != FS_SYMLINK)
        op.value = (struct bytes){0};
    must(p, &op);
}

static void write_at(struct player *p, const char *path, uint32_t flags)
{
    struct fs_op op = {
        .code = FS_WRITE, .ino = spot(p, path).ino, .value = text(p->words[2]), .flags = flags};
    must(p, &op);
}

static void empty(struct player *p, const char *path)
{
    struct fs_op op = {.code = FS_SETATTR, .ino = spot(p, path).ino, .set = FS_SET_SIZE};
    must(p, &op);
}

static void write_anew(struct player *p, const char *path)
{
    if (spot(p, path).ino)
        empty(p, path);
    else
        make(p, path, FS_MKNOD);
    write_at(p, path, 0);
}

static void move(struct player *p, const char *from, const char *to)
{
    struct spot a = spot(p, from), b = spot(p, to);
    struct fs_op op = {
        .code = FS_RENAME, .ino = a.dir, .name = a.name, .ino2 = b.dir, .name2 = b.name};
    must(p, &op);
}

static void take_away(struct player *p, const char *path, enum fs_code code)
{
    struct spot at = spot(p, path);
    struct fs_op op = {.code = code, .ino = at.dir, .name = at.name};
    must(p, &op);
}

static void take_away_all(struct player *p, uint64_t dir, struct bytes name)
{
    struct fixture *f = fixture_of(p->w, p->node);
    for (;;) {
        struct fs_op list = {.code = FS_READDIR, .ino = find(p, dir, name), .length = 64};
        uint8_t first[256];
        struct bytes child = {first, 0};
        bool is_dir = false;
        assert_int_equal(fixture_apply(f, &list), OK);
        for (uint32_t i = 0; i < f->result.entry_count && !child.len; i++) {
            const struct fs_entry *entry = &f->result.entries[i];
            if (entry->name.data[0] == '.')
                continue;
            memcpy(first, entry->name.data, entry->name.len);
            child.len = entry->name.len;
            is_dir = (entry->attr.mode & 0170000) == 0040000;
        }
        if (!child.len)
            break;
        struct fs_op op = {.code = FS_UNLINK, .ino = list.ino, .name = child};
        if (is_dir)
            take_away_all(p, list.ino, child);
        else
            must(p, &op);
    }
    struct fs_op op = {.code = FS_RMDIR, .ino = dir, .name = name};
    must(p, &op);
}

static void save(struct player *p, const char *path)
{
    char other[WORD + 4];
    bool old_first = p->words[0][0] == 'e';
    snprintf(other, sizeof other, "%s%s", path, old_first ? "~" : ".new");
    if (old_first) {
        move(p, path, other);
        write_anew(p, path);
        take_away(p, other, FS_UNLINK);
    } else {
        write_anew(p, other);
        move(p, other, path);
    }
}

static void set_something(struct player *p)
{
    const char *what = p->words[0], *value = p->words[1];
    uint32_t number = (uint32_t)strtoul(value, NULL, what[2] == 'm' ? 8 : 10);
    struct fs_op op = {.code = FS_SETATTR, .ino = spot(p, p->words[2]).ino};
    if (!strcmp(what, "attr")) {
        op.code = FS_SETXATTR;
        op.name = text("user.a");
        op.value = text(value);
    } else if (!strcmp(what, "chmod")) {
        op.set = FS_SET_MODE;
        op.attr.mode = number;
    } else {
        op.set = FS_SET_UID;
        op.attr.uid = number;
    }
    must(p, &op);
}

static void link_them(struct player *p)
{
    struct spot to = spot(p, p->words[2]);
    struct fs_op op = {
        .code = FS_LINK, .ino = spot(p, p->words[1]).ino, .ino2 = to.dir, .name2 = to.name};
    must(p, &op);
}

static void play_one(struct player *p)
{
    const char *what = p->words[0], *first = p->words[1];
    struct spot at;
    if (!strcmp(what, "w")) {
        write_anew(p, first);
    } else if (!strcmp(what, "s") || !strcmp(what, "e")) {
        save(p, first);
    } else if (!strcmp(what, "a") || !strcmp(what, "p")) {
        write_at(p, first, *what == 'a' ? FS_WRITE_APPEND : 0);
    } else if (!strcmp(what, "t")) {
        empty(p, first);
    } else if (!strcmp(what, "mk")) {
        make(p, first, FS_MKDIR);
    } else if (!strcmp(what, "rm") || !strcmp(what, "rmdir")) {
        take_away(p, first, what[2] ? FS_RMDIR : FS_UNLINK);
    } else if (!strcmp(what, "rmr")) {
        at = spot(p, first);
        take_away_all(p, at.dir, at.name);
    } else if (!strcmp(what, "mv")) {
        move(p, first, p->words[2]);
    } else if (!strcmp(what, "ln")) {
        link_them(p);
    } else if (!strcmp(what, "sy")) {
        make(p, p->words[2], FS_SYMLINK);
    } else if (!strcmp(what, "ls")) {
        make(p, "new", FS_SYMLINK);
        move(p, "new", p->words[2]);
    } else if (!strcmp(what, "as")) {
        fixture_of(p->w, p->node)->cred.uid = (uint32_t)strtoul(first, NULL, 10);
    } else {
        set_something(p);
    }
}

void play(struct world *w, uint32_t node, const char *script)
{
    while (*script) {
        struct player p = {.w = w, .node = node};
        for (uint32_t word = 0; *script && *script != ';'; word++) {
            size_t len = strcspn(script, " ;");
            assert_true(word < 4 && len < WORD);
            memcpy(p.words[word], script, len);
            script += len + (script[len] == ' ');
        }
        script += *script == ';';
        play_one(&p);
    }
}

/* --- what is seen --- */

struct line {
    char name[256];
    struct fs_attr attr;
};

struct printing {
    struct fixture *f;
    char *out;
    size_t room;
};

static int line_order(const void *a, const void *b)
{
    return strcmp(((const struct line *)a)->name, ((const struct line *)b)->name);
}

__attribute__((format(printf, 2, 3))) static void say(struct printing *p, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(p->out, p->room, format, arguments);
    va_end(arguments);
    assert_true(length >= 0 && (size_t)length < p->room);
    p->out += length;
    p->room -= (size_t)length;
}

/* "f.A-2023-11-14T22.13.25Z" becomes "f~A". */
static void shorten(char *name)
{
    for (char *dot = strchr(name, '.'); dot; dot = strchr(dot + 1, '.'))
        if (dot[1] && dot[2] == '-' && strlen(dot) >= 23 && dot[13] == 'T') {
            *dot = '~';
            memmove(dot + 2, dot + 23, strlen(dot + 23) + 1);
        }
}

static void print_attributes(struct printing *p, const struct line *line)
{
    uint32_t mode = line->attr.mode & 07777, type = line->attr.mode & 0170000;
    uint32_t usual = type == 0040000 ? 0755 : type == 0120000 ? 0777 : 0644;
    if (mode != usual)
        say(p, "[%o]", (unsigned)mode);
    if (line->attr.uid)
        say(p, "(%u)", (unsigned)line->attr.uid);
    if (do_getxattr(p->f, line->attr.ino, "user.a") == OK)
        say(p, "{%.*s}", (int)p->f->result.value.len, (const char *)p->f->result.value.data);
}

static void print_dir(struct printing *p, uint64_t dir, const char *path)
{
    struct fs_op op = {.code = FS_READDIR, .ino = dir, .length = 200, .flags = FS_READDIR_PLUS};
    assert_int_equal(fixture_apply(p->f, &op), OK);
    assert_true(p->f->result.end);
    uint32_t count = 0;
    struct line *lines = calloc(p->f->result.entry_count + 1, sizeof *lines);
    assert_non_null(lines);
    for (uint32_t i = 0; i < p->f->result.entry_count; i++) {
        const struct fs_entry *entry = &p->f->result.entries[i];
        if (entry->name.data[0] == '.')
            continue;
        memcpy(lines[count].name, entry->name.data, entry->name.len);
        lines[count++].attr = entry->attr;
    }
    qsort(lines, count, sizeof *lines, line_order);
    for (uint32_t i = 0; i < count; i++) {
        char below[512], shown[256];
        uint8_t contents[4096];
        uint32_t type = lines[i].attr.mode & 0170000;
        snprintf(shown, sizeof shown, "%s", lines[i].name);
        shorten(shown);
        say(p, " %s%s", path, shown);
        if (type == 0100000)
            say(p, "=%.*s", (int)read_file(p->f, lines[i].attr.ino, contents, sizeof contents),
                (const char *)contents);
        struct fs_op link = {.code = FS_READLINK, .ino = lines[i].attr.ino};
        if (type == 0120000 && fixture_apply(p->f, &link) == OK)
            say(p, ">%.*s", (int)p->f->result.value.len, (const char *)p->f->result.value.data);
        snprintf(below, sizeof below, "%s%.200s/", path, shown);
        if (type == 0040000)
            say(p, "/");
        print_attributes(p, &lines[i]);
        if (type == 0040000)
            print_dir(p, lines[i].attr.ino, below);
    }
    free(lines);
}

void print_tree(struct fixture *f, char *out, size_t size)
{
    struct printing p = {f, out, size};
    *out = 0;
    print_dir(&p, FS_ROOT_INO, "");
    if (*out)
        memmove(out, out + 1, strlen(out));
}
