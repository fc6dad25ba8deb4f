/* SPDX-License-Identifier: MIT
 *
 * procedure.c: merge procedures: those of core/merge, and commands. A command gets the files in the
 * order of diff3(1) and git-merge-file(1), and writes the result to its standard output.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/conflicts/conflicts.h"
#include "io/os/process.h"

#define PATH_ROOM (HOME_PATH_MAX + 2 * FS_NAME_MAX)
#define RESULT    3u /* behind the three versions */

extern char **environ;

/* --- rules for lines --- */

static struct bytes bytes_of(const struct text *text)
{
    return (struct bytes){(const uint8_t *)text_string(text), text->len};
}

/* What lies beside is the earlier one: its lines come first. */
static const char *merge_lines(enum merge_rule rule, const struct pair *pair, struct text *out)
{
    static const char *const why[] = {
        [MERGE_DONE] = NULL,
        [MERGE_CONFLICT] = "both machines changed the same lines",
        [MERGE_NO_TEXT] = "it is not text",
    };
    struct merge merge = {.ancestor = bytes_of(&pair->texts[MERGED_BEFORE]),
                          .first = bytes_of(&pair->texts[MERGED_BESIDE]),
                          .second = bytes_of(&pair->texts[MERGED_NAMED])};
    return why[merge_texts(&merge, rule, out)];
}

/* --- commands --- */

struct work {
    char dir[HOME_PATH_MAX];
    char paths[4][PATH_ROOM]; /* MERGED_*, RESULT */
};

static bool write_file(const char *path, const struct text *text)
{
    FILE *file = fopen(path, "we");
    bool good = file && fwrite(text_string(text), 1, text->len, file) == text->len;
    return file && fclose(file) == 0 && good;
}

static bool read_file(const char *path, struct text *out)
{
    char part[65536];
    FILE *file = fopen(path, "re");
    size_t n;
    while (file && (n = fread(part, 1, sizeof part, file)) > 0)
        text_add_bytes(out, part, n);
    bool good = file && !ferror(file);
    if (file)
        fclose(file);
    return good;
}

/* Each has the file's name in a folder of its own, because programs go by its end. */
static bool lay_out(struct work *w, const struct pair *pair)
{
    static const char *const folders[] = {[MERGED_NAMED] = "named",
                                          [MERGED_BEFORE] = "before",
                                          [MERGED_BESIDE] = "beside",
                                          [RESULT] = "merged"};
    const char *top = getenv("TMPDIR");
    snprintf(w->dir, sizeof w->dir, "%s/pactfs-merge-XXXXXX", top && *top ? top : "/tmp");
    if (!mkdtemp(w->dir)) {
        w->dir[0] = 0;
        return false;
    }
    for (unsigned i = 0; i <= RESULT; i++) {
        char folder[HOME_PATH_MAX + 8];
        snprintf(folder, sizeof folder, "%s/%s", w->dir, folders[i]);
        snprintf(w->paths[i], sizeof w->paths[i], "%s/%.*s", folder, (int)pair->name.len,
                 (const char *)pair->name.data);
        if (mkdir(folder, 0700) != 0 || (i < RESULT && !write_file(w->paths[i], &pair->texts[i])))
            return false;
    }
    return true;
}

static void clear_away(struct work *w)
{
    for (unsigned i = 0; i <= RESULT && w->paths[i][0]; i++) {
        unlink(w->paths[i]);
        *strrchr(w->paths[i], '/') = 0;
        rmdir(w->paths[i]);
    }
    if (w->dir[0])
        rmdir(w->dir);
}

/* Its status, as of waitpid; -1: it did not run. Ctrl-C is for the command, as in a shell. */
static int run(const char *command, const struct work *w)
{
    struct sigaction ignore = {.sa_handler = SIG_IGN}, interrupt, quit;
    struct text line = {0};
    int result = open(w->paths[RESULT], O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (result < 0)
        return -1;
    text_add(&line, "%s \"$@\"", command);
    const char *const words[] = {"/bin/sh",   "-c",        line.data,   "pactfs",
                                 w->paths[0], w->paths[1], w->paths[2], NULL};
    sigaction(SIGINT, &ignore, &interrupt);
    sigaction(SIGQUIT, &ignore, &quit);
    int status = process_run(words, (struct streams){PROCESS_KEEP, result, PROCESS_KEEP});
    sigaction(SIGINT, &interrupt, NULL);
    sigaction(SIGQUIT, &quit, NULL);
    close(result);
    text_free(&line);
    return status;
}

static const char *run_command(const char *command, const struct pair *pair, struct text *out)
{
    static char why[80];
    struct work w = {.dir = ""};
    const char *answer = NULL;
    if (!lay_out(&w, pair)) {
        answer = "the three versions could not be written to $TMPDIR, or /tmp, for the command";
    } else {
        int status = run(command, &w);
        if (status == -1 || !WIFEXITED(status))
            answer = "the command was killed before it finished";
        else if (WEXITSTATUS(status) != 0)
            answer = why;
        else if (!read_file(w.paths[RESULT], out))
            answer = "the command's output could not be read";
        snprintf(why, sizeof why, "the command ended with exit code %d", WEXITSTATUS(status));
    }
    clear_away(&w);
    return answer;
}

const char *procedure_run(const char *procedure, const struct pair *pair, struct text *out)
{
    if (strcmp(procedure, "text") == 0)
        return merge_lines(MERGE_TEXT, pair, out);
    if (strcmp(procedure, "union") == 0)
        return merge_lines(MERGE_UNION, pair, out);
    return run_command(procedure, pair, out);
}
