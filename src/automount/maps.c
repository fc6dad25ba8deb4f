/* SPDX-License-Identifier: MIT
 *
 * maps.c: the same name space where autofs runs: its maps are kept up to date, and automount does
 * the rest, by mount.pactfs. It knows the first map from /etc/auto.master.d/pactfs.autofs.
 *
 *     SPACE_MAPS/auto.pactfs     a line for each cell, and @, a link to the first
 *     SPACE_MAPS/cell.CELL       a line for each volume and directory at the top of its tree
 *     SPACE_MAPS/cell.CELL+A+B   likewise for the directory A/B
 *
 * Volumes inside other volumes get no line.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "automount/space.h"
#include "core/base/text.h"
#include "io/whole_file.h"
#include "node/journal.h"
#include "node/service.h"

#define PID_FILE "/run/autofs.pid"
#define MAP_NAME (RECORD_NAME_MAX + VOLUME_PATH_MAX + 8)

/* The process of automount; 0: it does not run. */
static pid_t automount(void)
{
    char path[64];
    char *text = whole_file_read(PID_FILE, NULL);
    long pid = text ? strtol(text, NULL, 10) : 0;
    free(text);
    snprintf(path, sizeof path, "/proc/%ld/comm", pid);
    text = pid > 1 ? whole_file_read(path, NULL) : NULL;
    bool runs = text && strcmp(text, "automount\n") == 0;
    free(text);
    return runs ? (pid_t)pid : 0;
}

bool space_has_autofs(void)
{
    return automount() != 0;
}

/* It reads its first map again, or for the first time. */
static void tell(void)
{
    pid_t pid = automount();
    if (pid)
        kill(pid, SIGHUP);
}

static bool write_map(const char *name, const struct text *text)
{
    char path[MAP_NAME + sizeof SPACE_MAPS];
    struct store_error error = {""};
    struct bytes bytes = {(const uint8_t *)text_string(text), text->len};
    snprintf(path, sizeof path, "%s/%s", SPACE_MAPS, name);
    char *old = whole_file_read(path, NULL);
    bool same = old && strcmp(old, text_string(text)) == 0;
    free(old);
    if (same)
        return false;
    if (whole_file_write(path, bytes, 0644, &error) != OK)
        journal_error("%s", error.text);
    return true;
}

static bool has_map(const struct space_node *node)
{
    return !space_is_volume(node) && !node->outer && node != node->cell->nodes[1];
}

static const char *map_name(const struct space_node *dir, char name[MAP_NAME])
{
    snprintf(name, MAP_NAME, "cell.%s%s%s", dir->cell->name, dir->parent ? "+" : "", dir->path);
    for (char *slash; (slash = strchr(name, '/'));)
        *slash = '+';
    return name;
}

/* False: nothing is new. */
static bool map_directory(const struct space_node *dir)
{
    const struct space_cell *cell = dir->cell;
    const char *flags = cell->space->flags;
    struct text text = {0};
    char name[MAP_NAME];
    for (uint32_t i = 2; i < cell->count; i++) {
        const struct space_node *node = cell->nodes[i];
        if (node->parent != dir || node->standing == NODE_RETIRED)
            continue;
        const char *key = node->path + (dir->parent ? strlen(dir->path) + 1 : 0);
        if (space_is_volume(node))
            text_add(&text, "%s -fstype=pactfs,wait=0%s%s :%s/%s\n", key, flags[0] ? "," : "",
                     flags, cell->name, node->volume.name);
        else
            text_add(&text, "%s -fstype=autofs,browse file:%s/%s\n", key, SPACE_MAPS,
                     map_name(node, name));
    }
    bool news = write_map(map_name(dir, name), &text);
    text_free(&text);
    return news;
}

static void visit(const struct space_node *node, const char *name)
{
    char dir[HOME_PATH_MAX], path[HOME_PATH_MAX + 32];
    space_path(node, PLACE_IN_TREE, dir);
    snprintf(path, sizeof path, "%s/%s", dir, name);
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0)
        close(fd);
}

/* Autofs reads a map again when somebody asks for a volume that it has not heard of; it does not
 * look for the same one twice within a minute. */
static void announce(const struct space_node *dir)
{
    char name[32];
    snprintf(name, sizeof name, "-%llu/.", (unsigned long long)monotonic_ms());
    pthread_mutex_unlock(&dir->cell->space->lock);
    visit(dir, name);
    pthread_mutex_lock(&dir->cell->space->lock);
}

/* From the last, so that a map is there before the line that names it. */
void space_map_cell(struct space_cell *cell)
{
    for (uint32_t i = cell->count; i-- > 0 && !cell->space->ending;) {
        struct space_node *node = cell->nodes[i];
        if (node->standing == NODE_RETIRED)
            continue;
        if (space_is_inner(node))
            space_note_trouble(node, "it lies inside another volume, which autofs cannot follow");
        else if (has_map(node) && map_directory(node))
            announce(node);
    }
}

static void map_cells(const struct space *space)
{
    struct text text = {0};
    text_add(&text, "@ -fstype=bind,symlink :%s/%s\n", space->dir, space->cells[0].name);
    for (uint32_t i = 0; i < space->cell_count; i++)
        text_add(&text, "%s -fstype=autofs,browse file:%s/cell.%s\n", space->cells[i].name,
                 SPACE_MAPS, space->cells[i].name);
    write_map("auto.pactfs", &text);
    text_free(&text);
}

/* What is mounted stays, until automount takes it away. */
static void forget(const struct space *space)
{
    char path[MAP_NAME + sizeof SPACE_MAPS];
    char name[MAP_NAME];
    for (const struct space_cell *cell = space->cells; cell < space->cells + space->cell_count;
         cell++)
        for (uint32_t i = 0; i < cell->count; i++) {
            snprintf(path, sizeof path, "%s/%s", SPACE_MAPS, map_name(cell->nodes[i], name));
            if (has_map(cell->nodes[i]))
                unlink(path);
        }
    unlink(SPACE_MAPS "/auto.pactfs");
    tell();
}

/* Mounts what is to be mounted without being asked for, and keeps it so: automount takes away what
 * nobody has looked at for long. */
void space_visit(const struct space_node *node)
{
    visit(node, ".");
}

int space_serve_maps(struct space *space)
{
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    pthread_sigmask(SIG_BLOCK, &ends, NULL); /* the threads start no processes here */
    struct pollfd end = {.fd = signalfd(-1, &ends, SFD_CLOEXEC), .events = POLLIN};
    space->maps = true;
    if (mkdir(SPACE_MAPS, 0755) != 0 && errno != EEXIST)
        return complain("cannot create %s: %s", SPACE_MAPS, strerror(errno));
    map_cells(space);
    tell();
    if (end.fd < 0 || !space_follow(space))
        return complain("no thread can be started");
    service_ready();
    while (poll(&end, 1, -1) <= 0)
        ;
    pthread_mutex_lock(&space->lock);
    space->ending = true;
    forget(space);
    pthread_mutex_unlock(&space->lock);
    return EXIT_DONE;
}
