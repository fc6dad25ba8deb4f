/* SPDX-License-Identifier: MIT
 *
 * command_watch.c: pactfs watch: prints the committed changes below a directory as they happen.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>

#include "admin/snapshot.h"
#include "cli/cli.h"
#include "cli/dir_path.h"
#include "core/base/assert.h"
#include "core/client/session/watcher.h"
#include "core/fs/perm.h"
#include "io/json_name.h"

#define SILENT_NS UINT64_C(10000000000)

struct watching {
    struct errand *errand;
    struct watcher *watcher;
    const char *word; /* as the user has named the directory */
    bool json, begun, silent;
};

static volatile sig_atomic_t told_to_end;

static void on_signal(int number)
{
    (void)number;
    told_to_end = 1;
}

/* --- printing --- */

static void path_text(struct bytes path, char text[EVENT_PATH_MAX + 1])
{
    INVARIANT(path.len <= EVENT_PATH_MAX);
    const struct bytes shown = path.len ? path : bytes_from(".");
    memcpy(text, shown.data, shown.len);
    text[shown.len] = 0;
}

static void print_event(const struct watching *watching, const struct event *event)
{
    char path[EVENT_PATH_MAX + 1], from[EVENT_PATH_MAX + 1];
    const char *kind = event_kind_name(event->kind);
    const char *slash = event->is_dir && event->at.path.len ? "/" : "";
    path_text(event->at.path, path);
    path_text(event->from.path, from);
    if (!watching->json && event->kind == EVENT_RENAME) {
        printf("%-8s %s%s -> %s%s\n", kind, from, slash, path, slash);
    } else if (!watching->json) {
        printf("%-8s %s%s\n", kind, path, slash);
    } else {
        json_t *line = json_pack("{s:s, s:o, s:b}", "event", kind, "path", json_name(path),
                                 "directory", event->is_dir);
        if (event->kind == EVENT_RENAME)
            json_object_set_new(line, "from", json_name(from));
        if (event->kind != EVENT_RESCAN)
            json_object_set_new(line, "ns", json_integer((json_int_t)event->time_ns));
        json_dumpf(line, stdout, JSON_COMPACT);
        fputs("\n", stdout);
        json_decref(line);
    }
}

/* --- watching --- */

static int explain_end(const struct watching *watching, enum err err)
{
    const char *volume = errand_volume(watching->errand);
    if (err == ERR_STALE)
        return complain("%s has been removed", watching->word);
    if (err == ERR_LIMIT)
        return complain("'%s' has too many watchers. End another pactfs watch, or a mount with "
                        "--notify",
                        volume);
    if (err == ERR_ACCES)
        return complain("this machine has no grant for '%s'; see: pactfs grant list", volume);
    return complain("cannot watch %s: %s", watching->word, err_text(err));
}

static void note_silence(struct watching *watching)
{
    const bool silent = watcher_silence(watching->watcher) > SILENT_NS;
    if (silent && !watching->silent)
        fprintf(stderr, "pactfs: '%s' does not answer; still waiting\n",
                errand_volume(watching->errand));
    watching->silent = silent;
}

/* The first line tells a script that it may read the directory now, and will miss nothing. */
static int follow(struct watching *watching)
{
    struct store_error error;
    struct event event;
    while (!told_to_end) {
        if (!watching->begun && watcher_state(watching->watcher) == OK) {
            watching->begun = true;
            print_event(watching, &(struct event){.kind = EVENT_RESCAN, .is_dir = true});
        }
        while (watcher_next(watching->watcher, &event))
            print_event(watching, &event);
        if (fflush(stdout) != 0) {
            const int number = errno;
            clearerr(stdout);
            return number == EPIPE || told_to_end
                       ? EXIT_DONE
                       : complain("cannot write the events: %s", strerror(number));
        }
        const enum err state = watcher_state(watching->watcher);
        if (state != OK && state != ERR_AGAIN)
            return explain_end(watching, state);
        note_silence(watching);
        if (errand_wait(watching->errand, &error) != OK)
            return complain("%s", error.text);
    }
    return EXIT_DONE;
}

/* A restricted machine may watch a directory above its grants, which it cannot list. */
static enum err find_directory(struct errand *errand, const char *path, uint64_t *ino)
{
    struct dir_paths paths = {.errand = errand};
    enum err err = dir_paths_walk(&paths, path + strspn(path, "/"), ino);
    inode_paths_free(&paths.known);
    if (err != OK)
        return err;
    struct fs_op *op = &errand_request(errand)->op;
    op->code = FS_ACCESS;
    op->ino = *ino;
    op->mask = errand_is_restricted(errand) ? PERM_X : PERM_R | PERM_X;
    return errand_do(errand);
}

static void ignore_ready(void *ctx)
{
    (void)ctx; /* errand_wait returns */
}

static int watch(struct watching *watching, const char *path)
{
    const struct sigaction ending = {.sa_handler = on_signal};
    struct watcher_options options = {.ready = ignore_ready};
    if (errand_refuses(watching->errand, FEATURE_WATCH))
        return EXIT_FAILED;
    if (errand_is_guest(watching->errand))
        return complain("a guest of the cell gets no events. Join the cell first: pactfs join");
    const enum err err = find_directory(watching->errand, path, &options.dir);
    if (err == ERR_NOTDIR)
        return complain("%s is not a directory; watch the directory that holds it", watching->word);
    if (err != OK)
        return complain("cannot watch %s: %s", watching->word, err_text(err));
    options.cred = errand_request(watching->errand)->op.cred;
    sigaction(SIGINT, &ending, NULL);
    sigaction(SIGTERM, &ending, NULL);
    signal(SIGPIPE, SIG_IGN);
    watching->watcher = watcher_new(errand_remote(watching->errand), &options);
    const int code = follow(watching);
    watcher_free(watching->watcher);
    return code;
}

int command_watch(const struct arguments *arguments)
{
    struct watching watching = {.word = arguments->words[0],
                                .json = option_given(arguments, "--json")};
    struct volume_ref volume;
    int code = volume_resolve(arguments, watching.word,
                              RESOLVE_PATH_FIRST | RESOLVE_WITH_DIR | RESOLVE_LOCAL, &volume);
    if (code != EXIT_DONE)
        return code;
    if (volume.kind == REF_LOCAL_VOLUME)
        code = complain("%s is in a local volume, which has no change feed. Its one mount reports "
                        "all changes to inotify, so use a program such as inotifywait",
                        watching.word);
    else if (volume.by_path && volume.mount.at[0])
        code = complain("%s shows an earlier state, which never changes", watching.word);
    else if (!(watching.errand = volume_errand(&volume)))
        code = EXIT_FAILED;
    else
        code = watch(&watching, volume.inside);
    errand_close(watching.errand);
    volume_ref_free(&volume);
    return code;
}
