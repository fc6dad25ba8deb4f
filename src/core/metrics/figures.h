/* SPDX-License-Identifier: MIT
 *
 * figures.h: figures for Prometheus, in its text format (version 0.0.4), which also other monitors
 * read.
 *
 * A figure has a name, a unit, and a sample for each set of labels. Samples are added in any order;
 * the text has those of one figure together, as the format wants it. That is also how the texts of
 * several processes become one.
 */
#ifndef PACTFS_FIGURES_FIGURES_H
#define PACTFS_FIGURES_FIGURES_H

#include <stdbool.h>

#include "core/base/histogram.h"
#include "core/base/text.h"

/* Static: who adds a sample names its figure by its address. */
struct figure {
    const char *name; /* pactfs_..., base units, _total when it only grows */
    const char *type; /* FIGURE_GAUGE, ... */
    const char *help; /* a sentence without its point */
};
#define FIGURE_GAUGE     "gauge"
#define FIGURE_COUNTER   "counter"
#define FIGURE_HISTOGRAM "histogram"

/* Of a sample; a list of them ends with one without a name. Values may be any bytes. */
struct figure_label {
    const char *name, *value;
};

struct figure_family;

/* Zero it to begin; figures_free to end. */
struct figures {
    struct figure_family *first, *last;
};

void figures_add(struct figures *figures, const struct figure *figure,
                 const struct figure_label *labels, double value);
/* Times in seconds. */
void figures_add_histogram(struct figures *figures, const struct figure *figure,
                           const struct figure_label *labels, const struct histogram *histogram);

/* Members of a struct that are figures as they are: numbers without a sign, and truths. */
struct figure_member {
    struct figure figure;
    size_t offset, size;
};
#define FIGURE_MEMBER(type, member) offsetof(type, member), sizeof(((type *)0)->member)
/* `members` ends with one without a name. */
void figures_add_members(struct figures *figures, const struct figure_label *labels,
                         const struct figure_member *members, const void *from);

/* Adds what figures_print made, maybe in another process. False: it is no such text, and nothing
 * has been added but what stands before the fault. */
bool figures_read(struct figures *figures, const char *text, size_t len);

void figures_print(const struct figures *figures, struct text *out);
size_t figures_bytes(const struct figures *figures); /* that figures_print would add */
void figures_free(struct figures *figures);

#endif
