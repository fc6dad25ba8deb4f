/* SPDX-License-Identifier: MIT
 *
 * output.c: see output.h.
 */
#include "admin/output.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/admin.h"
#include "admin/format.h"
#include "admin/output_list.h"
#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "core/metrics/shown.h"

#define KEPT_MAX (64u << 10) /* bytes of errors in a document */
#define ASIDE_FD 64          /* above what --ready-fd is likely to name */

static struct {
    FILE *document; /* the real standard output, with --json; else NULL */
    bool printed, lost;
    struct text errors;
    const char *code;
} output;

int output_vprint(FILE *stream, const char *format, va_list arguments)
{
    struct text text = {0};
    if (stream != stdout && stream != stderr)
        /* NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized): the caller has started it */
        return (vfprintf)(stream, format, arguments);
    format_escaped(&text, NULL, format, arguments);
    int len = fputs(text_string(&text), stream) < 0 ? -1 : (int)text.len;
    text_free(&text);
    return len;
}

int output_print(FILE *stream, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int len = output_vprint(stream, format, arguments);
    va_end(arguments);
    return len;
}

static void add_lines(struct text *out, const char *text)
{
    while (*text) {
        size_t len = strcspn(text, "\n"), end = text[len] == '\n';
        text_add_shown(out, (struct bytes){(const uint8_t *)text, len});
        text_add_bytes(out, "\n", end);
        text += len + end;
    }
}

void output_lines(FILE *stream, const char *text)
{
    struct text escaped = {0};
    add_lines(&escaped, text);
    fputs(text_string(&escaped), stream);
    text_free(&escaped);
}

void output_error(const char *sentence)
{
    fflush(stdout);
    (fprintf)(stderr, "pactfs: %s\n", sentence);
    if (output.errors.len < KEPT_MAX)
        text_add(&output.errors, "%s%s", output.errors.len ? "\n" : "", sentence);
}

void output_code(const char *name)
{
    output.code = name;
}

static const char *error_name(int code)
{
    if (output.code)
        return output.code;
    return err_name(code == EXIT_USAGE     ? ERR_USAGE
                    : code == EXIT_STOPPED ? ERR_UNREACHABLE
                                           : ERR_FAILED);
}

/* jansson escapes the control characters below U+0020, but neither DEL nor those from U+0080. */
static void write_line(const char *text, FILE *stream)
{
    while (*text) {
        uint32_t code = 0;
        size_t len = utf8_decode(text, UTF8_MAX, &code);
        INVARIANT(len > 0);
        if (code >= 0x7f && code < 0xa0)
            fprintf(stream, "\\u%04x", code);
        else
            fwrite(text, 1, len, stream);
        text += len;
    }
    fputc('\n', stream);
}

static void write_document(const char *text, FILE *stream)
{
    write_line(text, stream);
    fflush(stream);
}

void output_list_add(FILE *spool, json_t *element)
{
    char *text = allocated(json_dumps(element, 0));
    write_line(text, spool);
    free(text);
    json_decref(element);
}

bool output_list_print(const char *name, FILE *spool)
{
    FILE *stream = output.document ? output.document : stdout;
    const char *before = "\n    ";
    char *line = NULL;
    size_t size = 0;
    INVARIANT(!output.printed); /* O2 */
    (fprintf)(stream, "{\n  \"%s\": [", name);
    for (ssize_t len;
         !ferror(stream) && (len = getline(&line, &size, spool)) > 0 && line[len - 1] == '\n';
         before = ",\n    ") {
        fputs(before, stream);
        fwrite(line, 1, (size_t)len - 1, stream);
    }
    bool whole = feof(spool) || ferror(stream); /* output_json_end reports the latter */
    free(line);
    write_document(whole ? "\n  ],\n  \"ok\": true\n}" : "\n  ],\n  \"ok\": false\n}", stream);
    output.printed = true;
    return whole;
}

void print_json(json_t *json)
{
    char *text = json ? json_dumps(json, JSON_INDENT(2)) : NULL;
    if (!text) {
        output_error("the result cannot be written as JSON, because a name in it is not valid "
                     "UTF-8; leave --json out to see it");
        output.lost = true;
    } else if (!output.document || !output.printed) {
        write_document(text, output.document ? output.document : stdout);
        output.printed = true;
    }
    free(text);
    json_decref(json);
}

void output_json_begin(void)
{
    int real = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, ASIDE_FD);
    if (real < 0)
        real = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (real < 0)
        return;
    int held = memfd_create("output", MFD_CLOEXEC);
    output.document = allocated(fdopen(real, "w"));
    dup2(held >= 0 ? held : STDERR_FILENO, STDOUT_FILENO);
    if (held >= 0)
        close(held);
}

static void add_text(json_t *json, const char *name, const char *text)
{
    struct text escaped = {0};
    add_lines(&escaped, text);
    json_object_set_new(json, name, json_string(text_string(&escaped)));
    text_free(&escaped);
}

static json_t *outcome(int code)
{
    json_t *json = json_pack("{s:b}", "ok", code == EXIT_DONE);
    fflush(stdout);
    off_t end = lseek(STDOUT_FILENO, 0, SEEK_CUR);
    size_t size = end > 0 ? (size_t)end : 0;
    char *held = allocated(calloc(1, size + 1));
    bool any = pread(STDOUT_FILENO, held, size, 0) > 0;
    if (code != EXIT_DONE) {
        add_text(json, "error", output.errors.len ? output.errors.data : "the command failed");
        add_text(json, "code", error_name(code));
    }
    json_object_set_new(json, "exit_code", json_integer(code));
    if (any)
        add_text(json, "output", held);
    free(held);
    return json;
}

/* A reader that leaves a pipe has got what it wanted. */
static bool text_is_lost(void)
{
    struct stat st;
    if (fflush(stdout) == 0 && !ferror(stdout))
        return false;
    return fstat(STDOUT_FILENO, &st) != 0 || !(S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode));
}

int output_json_end(int code)
{
    if (!output.document && code == EXIT_DONE && text_is_lost()) {
        output_error("standard output cannot be written");
        return EXIT_FAILED;
    }
    if (!output.document)
        return code;
    if (output.lost && code == EXIT_DONE)
        code = EXIT_FAILED;
    if (!output.printed)
        print_json(outcome(code));
    if (ferror(output.document) && code == EXIT_DONE) {
        output_error("standard output cannot be written");
        code = EXIT_FAILED;
    }
    return code;
}
