/* SPDX-License-Identifier: MIT
 *
 * figures.c: samples, by figure; their text, written and read.
 *
 * A node may have hundreds of volumes, and its loop waits for the text, so samples are put together
 * from bytes, not by printf.
 */
#include "core/metrics/figures.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/metrics/shown.h"

struct figure_family {
    struct figure_family *next;
    const struct figure *figure; /* of this process, or NULL */
    char *name;
    struct text head, samples; /* "# HELP ...", "# TYPE ..." */
};

static void add_word(struct text *text, const char *word)
{
    text_add_bytes(text, word, strlen(word));
}

/* --- families --- */

static struct figure_family *family_new(struct figures *figures, const char *name, size_t len)
{
    struct figure_family *family = allocated(calloc(1, sizeof *family));
    family->name = allocated(malloc(len + 1));
    memcpy(family->name, name, len);
    family->name[len] = 0;
    if (figures->last)
        figures->last->next = family;
    else
        figures->first = family;
    figures->last = family;
    return family;
}

static struct figure_family *family_named(const struct figures *figures, const char *name,
                                          size_t len)
{
    struct figure_family *family = figures->first;
    while (family && (strncmp(family->name, name, len) != 0 || family->name[len]))
        family = family->next;
    return family;
}

static struct figure_family *family_of(struct figures *figures, const struct figure *figure)
{
    for (struct figure_family *family = figures->first; family; family = family->next)
        if (family->figure == figure)
            return family;
    size_t len = strlen(figure->name);
    struct figure_family *family = family_named(figures, figure->name, len);
    if (!family) {
        family = family_new(figures, figure->name, len);
        text_add(&family->head, "# HELP %s %s.\n# TYPE %s %s\n", figure->name, figure->help,
                 figure->name, figure->type);
    }
    family->figure = figure;
    return family;
}

/* --- samples --- */

/* The format wants UTF-8, and people read it on terminals: all else is shown in hexadecimal. */
static void add_value(struct text *text, const char *value)
{
    const uint8_t *at = (const uint8_t *)value, *end = at + strlen(value);
    while (at < end) {
        size_t len = shown_letter(at, (size_t)(end - at));
        if (*at == '\\' || *at == '"')
            text_add_bytes(text, "\\", 1);
        if (len)
            text_add_bytes(text, at, len);
        else
            text_add(text, "\\\\x%02x", *at);
        at += len ? len : 1;
    }
}

/* "a="1",b="2"" */
static void add_labels(struct text *text, const struct figure_label *labels)
{
    for (const struct figure_label *label = labels; label && label->name; label++) {
        if (label != labels)
            text_add_bytes(text, ",", 1);
        add_word(text, label->name);
        text_add_bytes(text, "=\"", 2);
        add_value(text, label->value);
        text_add_bytes(text, "\"", 1);
    }
}

static void add_number(struct text *text, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;
    do
        digits[--at] = (char)('0' + number % 10);
    while ((number /= 10) != 0);
    text_add_bytes(text, digits + at, sizeof digits - at);
}

void figures_add(struct figures *figures, const struct figure *figure,
                 const struct figure_label *labels, double value)
{
    struct text *text = &family_of(figures, figure)->samples;
    add_word(text, figure->name);
    if (labels && labels->name) {
        text_add_bytes(text, "{", 1);
        add_labels(text, labels);
        text_add_bytes(text, "}", 1);
    }
    text_add(text, " %.15g\n", value);
}

static double member_value(const void *at, size_t size)
{
    if (size == sizeof(uint64_t))
        return (double)*(const uint64_t *)at;
    if (size == sizeof(uint32_t))
        return *(const uint32_t *)at;
    INVARIANT(size == sizeof(bool));
    return *(const bool *)at;
}

void figures_add_members(struct figures *figures, const struct figure_label *labels,
                         const struct figure_member *members, const void *from)
{
    for (const struct figure_member *member = members; member->figure.name; member++) {
        const void *at = (const uint8_t *)from + member->offset;
        figures_add(figures, &member->figure, labels, member_value(at, member->size));
    }
}

/* --- histograms: a bucket for every second doubling, 1 us to 69 s --- */

#define BUCKET_STEP 2u
#define BUCKETS     ((HISTOGRAM_LAST - 1 - HISTOGRAM_FIRST) / BUCKET_STEP + 1)

struct series {
    struct text *text;
    const char *name;
    struct text labels;
};

static void add_series(const struct series *series, const char *suffix, const char *bound,
                       uint64_t count)
{
    struct text *text = series->text;
    add_word(text, series->name);
    add_word(text, suffix);
    if (series->labels.len || bound)
        text_add_bytes(text, "{", 1);
    text_add_bytes(text, text_string(&series->labels), series->labels.len);
    if (bound) {
        add_word(text, series->labels.len ? ",le=\"" : "le=\"");
        add_word(text, bound);
        text_add_bytes(text, "\"", 1);
    }
    add_word(text, series->labels.len || bound ? "} " : " ");
    add_number(text, count);
    text_add_bytes(text, "\n", 1);
}

void figures_add_histogram(struct figures *figures, const struct figure *figure,
                           const struct figure_label *labels, const struct histogram *histogram)
{
    struct series series = {&family_of(figures, figure)->samples, figure->name, {0}};
    uint64_t count = 0;
    uint32_t place = 0;
    char bound[32];
    add_labels(&series.labels, labels);
    for (uint32_t i = 0; i < BUCKETS; i++) {
        uint32_t doubling = HISTOGRAM_FIRST + i * BUCKET_STEP;
        uint32_t end = 1 + (doubling - HISTOGRAM_FIRST) * 4;
        for (; place < end; place++)
            count += histogram->places[place];
        snprintf(bound, sizeof bound, "%.9g", (double)(UINT64_C(1) << doubling) / 1e9);
        add_series(&series, "_bucket", bound, count);
    }
    for (; place < HISTOGRAM_PLACES; place++)
        count += histogram->places[place];
    add_series(&series, "_bucket", "+Inf", count);
    text_add(series.text, "%s_sum%s%s%s %.15g\n", series.name, series.labels.len ? "{" : "",
             text_string(&series.labels), series.labels.len ? "}" : "",
             (double)histogram->sum_ns / 1e9);
    add_series(&series, "_count", NULL, count);
    text_free(&series.labels);
}

/* --- reading --- */

static size_t name_length(const char *at, size_t len)
{
    size_t n = 0;
    while (n < len && ((at[n] >= 'a' && at[n] <= 'z') || (at[n] >= 'A' && at[n] <= 'Z') ||
                       at[n] == '_' || at[n] == ':' || (n && at[n] >= '0' && at[n] <= '9')))
        n++;
    return n;
}

/* Does a line that begins with this belong to the family? Those of histograms have more to say. */
static bool belongs(const struct figure_family *family, const char *name, size_t len)
{
    static const char *const suffixes[] = {"", "_bucket", "_sum", "_count"};
    size_t own = strlen(family->name);
    if (len < own || strncmp(family->name, name, own) != 0)
        return false;
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (strlen(suffixes[i]) == len - own && strncmp(suffixes[i], name + own, len - own) == 0)
            return true;
    return false;
}

/* A line with its end. A head that is known already is left out. */
static bool read_line(struct figures *figures, struct figure_family **family, const char *line,
                      size_t len)
{
    static const char help[] = "# HELP ", type[] = "# TYPE ";
    const size_t head = sizeof help - 1;
    if (len > head && strncmp(line, help, head) == 0) {
        size_t name = name_length(line + head, len - head);
        if (name == 0)
            return false;
        *family = family_named(figures, line + head, name);
        if (*family)
            return true;
        *family = family_new(figures, line + head, name);
        text_add_bytes(&(*family)->head, line, len);
        return true;
    }
    if (!*family)
        return false;
    if (len > head && strncmp(line, type, head) == 0) {
        size_t name = name_length(line + head, len - head);
        if (name != strlen((*family)->name) || strncmp((*family)->name, line + head, name) != 0)
            return false;
        if (!strstr(text_string(&(*family)->head), type))
            text_add_bytes(&(*family)->head, line, len);
        return true;
    }
    if (!belongs(*family, line, name_length(line, len)))
        return false;
    text_add_bytes(&(*family)->samples, line, len);
    return true;
}

bool figures_read(struct figures *figures, const char *text, size_t len)
{
    struct figure_family *family = NULL;
    while (len) {
        const char *end = memchr(text, '\n', len);
        size_t line = end ? (size_t)(end - text) + 1 : 0;
        if (!end || memchr(text, 0, line) || !read_line(figures, &family, text, line))
            return false;
        text += line;
        len -= line;
    }
    return true;
}

/* --- all of it --- */

void figures_print(const struct figures *figures, struct text *out)
{
    for (const struct figure_family *family = figures->first; family; family = family->next) {
        text_add_bytes(out, text_string(&family->head), family->head.len);
        text_add_bytes(out, text_string(&family->samples), family->samples.len);
    }
}

size_t figures_bytes(const struct figures *figures)
{
    size_t bytes = 0;
    for (const struct figure_family *family = figures->first; family; family = family->next)
        bytes += family->head.len + family->samples.len;
    return bytes;
}

void figures_free(struct figures *figures)
{
    while (figures->first) {
        struct figure_family *family = figures->first;
        figures->first = family->next;
        text_free(&family->head);
        text_free(&family->samples);
        free(family->name);
        free(family);
    }
    *figures = (struct figures){0};
}
