/* SPDX-License-Identifier: MIT
 *
 * print.c: who uses each volume, and which files, as tables.
 */
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/top/top.h"
#include "core/base/assert.h"
#include "core/metrics/shown.h"
#include "io/json.h"

#define ROWS_USUAL  10u
#define KINDS_SHOWN 5u
#define BESIDE_PATH 58u /* columns that the other cells of a file's row take */
#define PATH_LEAST  20u

const char *const top_sorts[SORT_COUNT + 1] = {"operations", "time",    "read",
                                               "written",    "longest", NULL};

/* --- numbers --- */

/* "85 us", "1.2 ms", "3.4 s" */
static const char *print_time(double us, char buf[32])
{
    if (us < 1000)
        snprintf(buf, 32, "%.0f us", us);
    else if (us < 1e6)
        snprintf(buf, 32, us < 1e4 ? "%.1f ms" : "%.0f ms", us / 1e3);
    else
        snprintf(buf, 32, "%.1f s", us / 1e6);
    return buf;
}

static const char *print_rate(double bytes, char buf[32])
{
    return bytes < 1 ? "" : print_bytes((uint64_t)bytes, buf, 32);
}

/* --- rows, in the order that is wanted --- */

struct row {
    const json_t *json;
    double key;
};

/* Without what belongs to those whose row it was before (core/metrics/busiest.h, V3). */
static uint64_t own(const json_t *row)
{
    return answer_number(row, "operations") - answer_number(row, "too_many");
}

static double key_of(const json_t *row, enum top_sort sort)
{
    static const char *const names[SORT_COUNT] = {NULL, "took_us", "read_bytes", "written_bytes",
                                                  "longest_us"};
    return sort == SORT_OPERATIONS ? (double)own(row) : (double)answer_number(row, names[sort]);
}

static int greater_first(const void *a, const void *b)
{
    double x = ((const struct row *)a)->key, y = ((const struct row *)b)->key;
    return (x < y) - (x > y);
}

/* The caller's; *count is cut to `most`. */
static struct row *rows_of(const json_t *list, enum top_sort sort, unsigned most, size_t *count)
{
    struct row *rows = allocated(calloc(json_array_size(list) + 1, sizeof *rows));
    *count = json_array_size(list);
    for (size_t i = 0; i < *count; i++) {
        rows[i].json = json_array_get(list, i);
        rows[i].key = key_of(rows[i].json, sort);
    }
    qsort(rows, *count, sizeof *rows, greater_first);
    *count = *count < most ? *count : most;
    return rows;
}

static void add_numbers(struct table *table, const json_t *row, double seconds)
{
    char read[32], written[32], mean[32], longest[32];
    double count = (double)own(row);
    table_cell(table, "%.1f", count / seconds);
    table_cell(table, "%s", print_rate((double)answer_number(row, "read_bytes") / seconds, read));
    table_cell(table, "%s",
               print_rate((double)answer_number(row, "written_bytes") / seconds, written));
    table_cell(table, "%s",
               print_time(count > 0 ? (double)answer_number(row, "took_us") / count : 0, mean));
    table_cell(table, "%s", print_time((double)answer_number(row, "longest_us"), longest));
}

/* --- tables --- */

static void print_users(const json_t *volume, const struct top_view *view, unsigned most,
                        double seconds)
{
    const char *heads[] = {json_get_true(volume, "mounted") ? "PROGRAM" : "MACHINE",
                           "USER",
                           "OPS/S",
                           "READ/S",
                           "WRITTEN/S",
                           "MEAN",
                           "LONGEST"};
    struct table table = {.columns = 7, .indent = "  "};
    size_t count;
    struct row *rows = rows_of(json_object_get(volume, "users"), view->sort, most, &count);
    for (size_t i = 0; i < count; i++) {
        unsigned long long uid = answer_number(rows[i].json, "uid");
        const struct passwd *user = getpwuid((uid_t)uid);
        unsigned long long alike = answer_number(rows[i].json, "count");
        if (alike > 1)
            table_cell(&table, "%s (%llu)", answer_text(rows[i].json, "who"), alike);
        else
            table_cell(&table, "%s", answer_text(rows[i].json, "who"));
        if (uid == UINT32_MAX) /* GATE_NOBODY */
            table_cell(&table, "(guest)");
        else if (user)
            table_cell(&table, "%.32s", user->pw_name);
        else
            table_cell(&table, "%llu", uid);
        add_numbers(&table, rows[i].json, seconds);
    }
    if (count)
        table_print(&table, heads);
    free(rows);
}

/* Its end says most; whole letters of it. */
static const char *last_part(const char *path, unsigned columns)
{
    size_t room = columns > BESIDE_PATH + PATH_LEAST ? columns - BESIDE_PATH : PATH_LEAST;
    size_t len = strlen(path);
    if (!columns || len <= room)
        return path;
    const char *at = path + len - room;
    while ((*at & 0xc0) == 0x80)
        at++;
    return at;
}

static void add_path(struct table *table, const json_t *row, const struct top_view *view)
{
    const char *path = answer_text(row, "path");
    if (path[0])
        table_cell(table, "%s", last_part(path, view->columns));
    else
        table_cell(table, "inode %llu", (unsigned long long)answer_number(row, "inode"));
}

static void print_files(const json_t *volume, const struct top_view *view, unsigned most,
                        double seconds)
{
    static const char *const heads[] = {"FILE", "OPS/S", "READ/S", "WRITTEN/S", "MEAN", "LONGEST"};
    struct table table = {.columns = 6, .indent = "  "};
    size_t count;
    struct row *rows = rows_of(json_object_get(volume, "files"), view->sort, most, &count);
    for (size_t i = 0; i < count; i++) {
        add_path(&table, rows[i].json, view);
        add_numbers(&table, rows[i].json, seconds);
    }
    if (count)
        table_print(&table, heads);
    free(rows);
}

static void print_kinds(const json_t *volume)
{
    json_t *kinds = json_object_get(volume, "kinds"), *value;
    const char *name;
    double all = (double)answer_number(volume, "operations");
    for (unsigned shown = 0; shown < KINDS_SHOWN; shown++) {
        const char *most = NULL;
        json_int_t count = 0;
        json_object_foreach(kinds, name, value)
        {
            if (json_integer_value(value) > count) {
                most = name;
                count = json_integer_value(value);
            }
        }
        if (!most)
            break;
        printf("%s%s %.0f %%", shown ? ", " : "  ", most, 100 * (double)count / all);
        json_object_set_new(kinds, most, json_integer(0));
    }
    putchar('\n');
}

#define HANGS_US 1000000u

static void print_running(const json_t *volume)
{
    char time[32];
    const char *awaits = answer_text(volume, "awaits");
    if (answer_number(volume, "oldest_us") < HANGS_US)
        return;
    printf("  %llu in progress, the oldest for %s%s%s\n", answer_number(volume, "running"),
           print_time((double)answer_number(volume, "oldest_us"), time),
           awaits[0] ? "; most wait for " : "", awaits);
}

static void print_volume(const json_t *volume, const struct top_view *view, unsigned most)
{
    char title[512], half[32], slow[32], longest[32], read[32], written[32];
    double seconds = json_number_value(json_object_get(volume, "seconds"));
    uint64_t operations = answer_number(volume, "operations");
    snprintf(title, sizeof title, "%.200s%s%.250s", answer_text(volume, "volume"),
             json_get_true(volume, "mounted") ? ", mounted at " : ", primary on node ",
             answer_text(volume, "at"));
    print_heading(title);
    print_running(volume);
    if (seconds <= 0) {
        puts("  looking ...");
        return;
    }
    if (operations == 0) {
        printf("  no operations in %.1f s\n", seconds);
        return;
    }
    printf("  %.1f operations/s; latency: median %s, 99th percentile %s, maximum %s\n",
           (double)operations / seconds,
           print_time((double)answer_number(volume, "median_us"), half),
           print_time((double)answer_number(volume, "slow_us"), slow),
           print_time((double)answer_number(volume, "longest_us"), longest));
    printf("  read %s/s, written %s/s\n",
           print_bytes((uint64_t)((double)answer_number(volume, "read_bytes") / seconds), read, 32),
           print_bytes((uint64_t)((double)answer_number(volume, "written_bytes") / seconds),
                       written, 32));
    print_kinds(volume);
    print_users(volume, view, most, seconds);
    print_files(volume, view, most, seconds);
}

void top_print(json_t *volumes, const struct top_view *view)
{
    const unsigned beside = 7; /* lines of a volume beside its rows */
    unsigned count = (unsigned)json_array_size(volumes), most = ROWS_USUAL;
    size_t i;
    json_t *volume;
    if (view->rows && count)
        most = view->rows / count > beside + 4 ? (view->rows / count - beside) / 2 : 2;
    json_array_foreach(volumes, i, volume)
    {
        if (i)
            putchar('\n');
        print_volume(volume, view, most);
    }
}
