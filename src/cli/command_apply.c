/* SPDX-License-Identifier: MIT
 *
 * command_apply.c: pactfs apply: a rule that finds out by itself what it changes, on every replica
 * of a volume that all of them change (core/rule).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "admin/hint.h"
#include "admin/snapshot.h"
#include "cli/cli.h"
#include "core/base/saved.h"
#include "core/rule/request.h"
#include "io/json_name.h"
#include "io/os/volume_inode.h"
#include "io/whole_file.h"

struct applying {
    const char *file;
    struct rule_request request;
    struct text text; /* of the rule */
    struct arena arena;
    const char *dir;
    struct volume_ref volume;
    uint64_t ino;
    uint32_t umask;
};

/* --- what is asked for --- */

static int say_fault(const struct applying *a, const char *text, uint64_t line)
{
    return line ? complain("%s:%llu: %s; nothing was changed", a->file, (unsigned long long)line,
                           text)
                : complain("%s; nothing was changed", text);
}

static int read_rule(struct applying *a)
{
    struct rule_outcome compiled;
    size_t len;
    char *raw = whole_file_read(a->file, &len);
    if (!raw)
        return complain("%s cannot be read: %s", a->file, strerror(errno));
    bool whole = saved_text((struct bytes){(const uint8_t *)raw, len}, &a->text);
    free(raw);
    if (!whole)
        return complain("%s ends in the middle of a character", a->file);
    a->request.text = (struct bytes){(const uint8_t *)text_string(&a->text), a->text.len};
    rule_run_lua(a->request.text, NULL, &a->arena, &compiled);
    return compiled.failed ? say_fault(a, compiled.fault.text, compiled.fault.line) : EXIT_DONE;
}

static int take_words(struct applying *a, const struct arguments *arguments)
{
    size_t all = 0;
    for (unsigned i = 2; i < arguments->word_count; i++) {
        a->request.words[a->request.count++] = bytes_from(arguments->words[i]);
        all += strlen(arguments->words[i]);
    }
    return all <= RULE_WORDS_BYTES
               ? EXIT_DONE
               : complain("a rule's arguments may have at most %u bytes together",
                          RULE_WORDS_BYTES);
}

static int find_dir(struct applying *a, const struct arguments *arguments)
{
    struct stat st;
    struct volume_ref *volume = &a->volume;
    int code = volume_resolve(arguments, arguments->words[1], RESOLVE_PATH_FIRST, volume);
    if (code != EXIT_DONE)
        return code;
    a->dir = volume->by_path ? volume->path : arguments->words[1];
    a->umask = umask(0);
    umask(a->umask);
    a->ino = FS_ROOT_INO;
    if (!volume->by_path)
        return EXIT_DONE;
    if (volume_stat(a->dir, &st) != 0 || !S_ISDIR(st.st_mode))
        return complain("%s is not a directory; name the one with the files that the rule uses",
                        a->dir);
    a->ino = st.st_ino;
    return EXIT_DONE;
}

/* --- what became of it --- */

static int refused(const struct applying *a, enum err err)
{
    if (err == ERR_IO || err == ERR_TIMEOUT || err == ERR_UNSURE) {
        complain("it is not known whether the rule was applied: check %s", a->dir);
        return EXIT_UNKNOWN;
    }
    return complain("the rule cannot be applied: %s", err_text(err));
}

static enum err submit(struct applying *a, struct errand *errand)
{
    struct fs_op *op = &errand_request(errand)->op;
    op->code = FS_SETXATTR;
    op->ino = a->ino;
    op->name = bytes_from(RULE_ATTRIBUTE);
    op->value = rule_pack(&a->request, &a->arena);
    op->umask = a->umask;
    return errand_do(errand);
}

static int ask(struct applying *a, struct errand *errand, bool json)
{
    enum err err = submit(a, errand);
    const struct fs_result *result = errand_result(errand);
    char answer[RULE_ANSWER_MAX + 1];
    size_t len = result->value.len < sizeof answer ? result->value.len : sizeof answer - 1;
    if (err != OK)
        return refused(a, err);
    if (len)
        memcpy(answer, result->value.data, len);
    answer[len] = 0;
    if (result->rule_failed)
        return say_fault(a, answer, result->fault_line);
    if (json)
        print_json(json_pack("{s:b, s:s, s:o}", "ok", 1, "volume", a->volume.id.name, "answer",
                             json_name(answer)));
    else if (len) {
        output_lines(stdout, answer);
        putchar('\n');
    }
    return EXIT_DONE;
}

int command_apply(const struct arguments *arguments)
{
    struct applying a = {.file = arguments->words[0]};
    struct errand *errand = NULL;
    arena_init(&a.arena);
    int code = read_rule(&a);
    if (code == EXIT_DONE)
        code = take_words(&a, arguments);
    if (code == EXIT_DONE)
        code = find_dir(&a, arguments);
    if (code == EXIT_DONE)
        errand = volume_errand(&a.volume);
    if (code == EXIT_DONE)
        code = errand && !errand_refuses(errand, FEATURE_RULES)
                   ? ask(&a, errand, option_given(arguments, "--json"))
                   : EXIT_FAILED;
    errand_close(errand);
    volume_ref_free(&a.volume);
    text_free(&a.text);
    arena_free(&a.arena);
    return code;
}
