/* SPDX-License-Identifier: MIT
 *
 * command_scrub.c: verify every byte: of a home, through the node when it runs, otherwise directly
 * and read-only; or of all copies of a cell's volume, through its nodes.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/hint.h"
#include "admin/next_command.h"
#include "admin/progress.h"
#include "admin/resolve.h"
#include "cli/cell_status.h"
#include "cli/cli.h"
#include "cli/scrub_files.h"
#include "io/json.h"
#include "node/local/offline.h"

#define SILENCE_MS 120000 /* a scrub that says nothing for so long is stuck */

struct report {
    bool json, bar, drawn;
    json_t *problems;
    uint64_t bytes, records, count;
    bool unrepaired; /* files may be unreadable */
};

static void clear_bar(struct report *report)
{
    if (report->drawn)
        fputs("\r\033[K", stdout);
    report->drawn = false;
}

static void on_progress(void *ctx, uint64_t done, uint64_t total)
{
    struct report *report = ctx;
    if (!report->bar || total == 0)
        return;
    progress_draw(done, total);
    report->drawn = true;
}

/* Consumes `problem`. */
static void add_problem(struct report *report, json_t *problem)
{
    const json_t *node = json_object_get(problem, "node");
    clear_bar(report);
    if (!report->json && node)
        printf("damaged: node %llu, ", answer_number(problem, "node"));
    else if (!report->json)
        printf("damaged: ");
    if (!report->json)
        printf("%s at %llu: %s\n", answer_text(problem, "file"), answer_number(problem, "offset"),
               answer_text(problem, "what"));
    json_array_append_new(report->problems, problem);
}

static void on_problem(void *ctx, const char *file, uint64_t offset, const char *what)
{
    add_problem(ctx, json_pack("{s:s, s:I, s:s}", "file", file, "offset", (json_int_t)offset,
                               "what", what));
}

/* Of a node, while it scrubs. */
static void on_line(void *ctx, const json_t *line)
{
    json_t *problem = json_object_get(line, "problem");
    const json_t *progress = json_object_get(line, "progress");
    if (problem)
        add_problem(ctx, json_incref(problem));
    if (progress)
        on_progress(ctx, answer_number(progress, "bytes_done"),
                    answer_number(progress, "bytes_total"));
}

static int print_report(struct report *report)
{
    char bytes[32];
    clear_bar(report);
    if (report->json)
        print_json(json_pack("{s:b, s:I, s:I, s:I, s:O}", "ok", 1, "bytes",
                             (json_int_t)report->bytes, "records", (json_int_t)report->records,
                             "problems", (json_int_t)report->count, "damaged", report->problems));
    else if (report->count == 0)
        printf("clean: %s in %llu records were verified\n",
               print_bytes(report->bytes, bytes, sizeof bytes),
               (unsigned long long)report->records);
    else
        printf("%llu damaged places in %s; restore the files concerned from a backup: one replica "
               "cannot be repaired\n",
               (unsigned long long)report->count, print_bytes(report->bytes, bytes, sizeof bytes));
    report->unrepaired = report->count > 0;
    return report->count ? EXIT_DAMAGE : EXIT_DONE;
}

static int scrub_online(struct client *client, struct report *report)
{
    struct cell_work work = {.line = on_line, .ctx = report, .timeout_ms = SILENCE_MS};
    json_t *answer = client_ask_work(client, cell_request("scrub", NULL, NULL), &work);
    int code;
    report->bytes = answer_number(answer, "bytes");
    report->records = answer_number(answer, "records");
    report->count = answer_number(answer, "problems");
    if (answer_ok(answer)) {
        code = print_report(report);
    } else {
        clear_bar(report);
        code = complain_answer(answer);
    }
    json_decref(answer);
    return code;
}

/* What cannot even be opened for its damage counts as damage. */
static bool is_damage(enum err err)
{
    return err == ERR_CORRUPT || err == ERR_MISSING_SEGMENT || err == ERR_SHORT_SEGMENT ||
           err == ERR_DAMAGED_RECORD || err == ERR_INDEX;
}

static int scrub_offline(const char *home, struct report *report)
{
    struct store_error error = {""};
    struct offline_scrub scrub = {.problem = on_problem, .progress = on_progress, .ctx = report};
    enum err err = offline_scrub_run(home, &scrub, &error);
    if (err != OK) {
        clear_bar(report);
        complain_error(&error, err);
        return is_damage(err) ? EXIT_DAMAGE : EXIT_FAILED;
    }
    report->bytes = scrub.bytes;
    report->records = scrub.records;
    report->count = scrub.problems;
    return print_report(report);
}

/* --- all copies of a volume of a cell --- */

static void print_repair(const json_t *row)
{
    uint64_t objects = answer_number(row, "objects"), mended = answer_number(row, "mended");
    uint64_t left = answer_number(row, "left"), replaced = answer_number(row, "replaced");
    printf("node %llu: %llu damaged places, %llu damaged objects", answer_number(row, "node"),
           answer_number(row, "problems"), (unsigned long long)objects);
    if (mended)
        printf("; repaired %llu from node %llu", (unsigned long long)mended,
               answer_number(row, "from"));
    if (left)
        printf("; %llu could not be repaired", (unsigned long long)left);
    if (answer_number(row, "rebuilt_from"))
        printf("; its files differed from those of node %llu, and it was rebuilt",
               answer_number(row, "rebuilt_from"));
    else if (replaced)
        printf("; %llu intact objects differed from the majority, and were replaced",
               (unsigned long long)replaced);
    printf("\n");
}

static void print_witnesses(const json_t *witnesses)
{
    for (size_t i = 0; i < json_array_size(witnesses); i++)
        printf("node %lld is a witness: it stores only votes\n",
               (long long)json_integer_value(json_array_get(witnesses, i)));
}

static void print_incomplete(const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        printf("node %llu: the oldest snapshots are unreadable, %llu in all\n",
               answer_number(json_array_get(rows, i), "node"),
               answer_number(json_array_get(rows, i), "count"));
    if (json_array_size(rows))
        say_hint(
            "a backup now copies those that its primary has. For the others, see: pactfs doctor\n");
}

static void complain_undone(const json_t *undone, const json_t *chunks)
{
    fflush(stdout);
    for (size_t i = 0; i < json_array_size(undone); i++)
        complain("node %llu: %s", answer_number(json_array_get(undone, i), "node"),
                 answer_text(json_array_get(undone, i), "why"));
    if (json_object_get(chunks, "s3_failure"))
        complain("the unreadable chunks may be intact in S3, so keep their files until the store "
                 "works: %s",
                 answer_text(chunks, "s3_failure"));
    else if (answer_number(chunks, "s3_bytes"))
        complain("the primary's release does not read objects in S3; upgrade its node");
    else if (answer_number(chunks, "origin_bytes"))
        complain("chunks that are still in the volume's old cell were not verified");
    else if (json_is_false(json_object_get(chunks, "complete")))
        complain("not all replicas of chunks were verified: a disk or the primary does not answer");
    else if (json_array_size(undone) == 0)
        complain("not all replicas were compared, as when the primary or the replicas change "
                 "during a scrub");
    complain(
        "the scrub is not complete; run it again when pactfs volume show calls the volume healthy");
}

static void print_chunks(const json_t *chunks)
{
    char bytes[32];
    printf("chunks: %s in %llu replicas were verified",
           print_bytes(answer_number(chunks, "bytes"), bytes, sizeof bytes),
           answer_number(chunks, "copies"));
    if (answer_number(chunks, "damaged") && answer_number(chunks, "left"))
        printf("; %llu were missing or damaged, and %llu could not be replaced: see pactfs volume "
               "show",
               answer_number(chunks, "damaged"), answer_number(chunks, "left"));
    else if (answer_number(chunks, "damaged"))
        printf("; %llu were missing or damaged, and are replaced",
               answer_number(chunks, "damaged"));
    if (answer_number(chunks, "skipped"))
        printf("; %llu are on disks or in stores that do not answer",
               answer_number(chunks, "skipped"));
    if (answer_number(chunks, "s3_bytes"))
        printf("; %s in S3 were not read",
               print_bytes(answer_number(chunks, "s3_bytes"), bytes, sizeof bytes));
    putchar('\n');
}

static int print_volume(struct report *report, json_t *answer)
{
    char bytes[32];
    uint64_t problems = answer_number(answer, "problems") + answer_number(answer, "replaced");
    const json_t *repairs = json_object_get(answer, "repairs"),
                 *chunks = json_object_get(answer, "chunks");
    const json_t *incomplete = json_object_get(answer, "incomplete_snapshots");
    bool damaged = answer_number(chunks, "damaged") > 0 || json_array_size(incomplete) > 0;
    /* Nodes of earlier releases say neither. */
    bool compared = !json_is_false(json_object_get(answer, "compared"));
    bool complete = !json_is_false(json_object_get(answer, "complete"));
    const char *needless = answer_text(answer, "not_compared");
    clear_bar(report);
    if (!answer_ok(answer))
        return complain_answer(answer);
    if (report->json) {
        json_object_set(answer, "damaged", report->problems);
        print_json(json_incref(answer));
    } else if (problems == 0) {
        printf("%s: %s in %llu records were verified%s%s%s\n",
               damaged    ? "replicas"
               : complete ? "clean"
                          : "incomplete",
               print_bytes(answer_number(answer, "bytes"), bytes, sizeof bytes),
               answer_number(answer, "records"),
               !compared                     ? "; the replicas were not compared"
               : json_array_size(incomplete) ? ", and their live files are the same"
                                             : ", and all replicas are the same",
               needless[0] ? ": " : "", needless);
    } else {
        for (size_t i = 0; i < json_array_size(repairs); i++)
            print_repair(json_array_get(repairs, i));
    }
    if (!report->json && chunks)
        print_chunks(chunks);
    if (!report->json) {
        print_incomplete(incomplete);
        print_witnesses(json_object_get(answer, "witnesses"));
    }
    if (!complete)
        complain_undone(json_object_get(answer, "undone"), chunks);
    report->unrepaired = answer_number(answer, "left") || answer_number(chunks, "left") ||
                         answer_number(chunks, "skipped") || answer_number(chunks, "origin_bytes");
    return problems || damaged ? EXIT_DAMAGE : complete ? EXIT_DONE : EXIT_FAILED;
}

static int scrub_volume(const struct cell_home *home, const char *name, struct report *report)
{
    struct cell_work work = {.line = on_line, .ctx = report, .timeout_ms = CELL_WORK_MS};
    json_t *answer = cell_ask_work(home, cell_request("scrub", "volume", name), &work);
    int code = print_volume(report, answer);
    json_decref(answer);
    return code;
}

/* --- --- */

static int scrub_home(const char *home, struct report *report)
{
    struct client client;
    if (!client_open(&client, home))
        return scrub_offline(home, report);
    int code = scrub_online(&client, report);
    client_close(&client);
    return code;
}

int command_scrub(const struct arguments *arguments)
{
    const bool json = option_given(arguments, "--json");
    const char *word = arguments->words[0];
    struct volume_ref ref;
    if (volume_resolve(arguments, word, RESOLVE_LOCAL, &ref) != EXIT_DONE)
        return EXIT_FAILED;
    struct report report = {.json = json, .bar = !json && on_terminal(), .problems = json_array()};
    bool snapshots = option_given(arguments, "--snapshots");
    int code = snapshots || option_given(arguments, "--files")
                   ? scrub_files(ref.cell ? ref.cell->path : ref.home, ref.cell ? &ref.id : NULL,
                                 snapshots, json)
               : ref.cell ? scrub_volume(ref.cell, volume_key(&ref.id), &report)
                          : scrub_home(ref.home, &report);
    if (report.unrepaired && !json)
        printf("to list the files that cannot be read: %s\n",
               NEXT_COMMAND(arguments, .options = {{"--files"}}));
    volume_ref_free(&ref);
    json_decref(report.problems);
    return code;
}
