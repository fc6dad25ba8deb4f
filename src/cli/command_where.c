/* SPDX-License-Identifier: MIT
 *
 * command_where.c: where a volume is, and how its cell was found. The registry of a cell knows
 * where its volumes are; to ask it, any node of the cell will do.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "admin/resolve.h"
#include "cli/cli.h"
#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/migration/migration.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/os/clock.h"
#include "node/discovery/homes.h"
#include "node/discovery/pointer.h"

#define QUICK_MS 700 /* for a cell that is well, when there are others to ask */

struct looking {
    const struct arguments *arguments;
    struct volume_place place;
    json_t *steps;
    const char *cell;            /* of the steps */
    uint64_t begun_ms, asked_ms; /* asked_ms: since then, the cell */
    struct text hints;
    int patience_ms;   /* with one cell */
    json_t *chain;     /* the cells that the volume has left, by their forwarding pointers */
    uint64_t followed; /* the number of the last of those */
};

/* --- the steps --- */

struct step {
    const char *way, *asked, *answer, *belief;
    uint64_t at_ms, took_ms; /* when the answer came */
};

/* In the order in which they began. */
static void add_step(struct looking *looking, const struct step *step)
{
    uint64_t at = step->at_ms > step->took_ms ? step->at_ms - step->took_ms : 0;
    size_t place = json_array_size(looking->steps);
    while (place && answer_number(json_array_get(looking->steps, place - 1), "at_ms") > at)
        place--;
    json_array_insert_new(looking->steps, place,
                          json_pack("{s:o, s:o, s:s, s:s, s:s, s:s, s:s}", "at_ms", json_number(at),
                                    "took_ms", json_number(step->took_ms), "cell", looking->cell,
                                    "way", step->way, "asked", step->asked, "answer", step->answer,
                                    "belief", step->belief));
}

static void noted(void *ctx, const struct where_note *note)
{
    struct looking *looking = ctx;
    const char *belief = note->believed ? "yes: its certificate is the cell's"
                         : note->tried  ? "no"
                         : note->hints  ? "a hint, to be tried"
                                        : "";
    add_step(looking, &(struct step){.way = where_way_name(note->way),
                                     .asked = note->asked,
                                     .answer = note->answer,
                                     .belief = belief,
                                     .at_ms = looking->asked_ms + note->at_ms,
                                     .took_ms = note->took_ms});
}

static void print_steps(const json_t *steps)
{
    static const char *const heads[] = {"MS", "TOOK", "BY", "ASKED", "ANSWER", "BELIEVED"};
    struct table table = {.columns = 6};
    size_t i;
    json_t *step;
    if (json_array_size(steps) == 0)
        return;
    json_array_foreach((json_t *)(uintptr_t)steps, i, step)
    {
        table_cell(&table, "%llu", answer_number(step, "at_ms"));
        table_cell(&table, "%llu", answer_number(step, "took_ms"));
        table_cell(&table, "%s", answer_text(step, "way"));
        table_cell(&table, "%s", answer_text(step, "asked"));
        table_cell(&table, "%s", answer_text(step, "answer"));
        table_cell(&table, "%s", answer_text(step, "belief"));
    }
    table_print(&table, heads);
    putchar('\n');
}

/* --- the volume --- */

static bool lists(const json_t *numbers, unsigned long long number)
{
    size_t i;
    json_t *one;
    json_array_foreach((json_t *)(uintptr_t)numbers, i, one)
    {
        if ((unsigned long long)json_integer_value(one) == number)
            return true;
    }
    return false;
}

static const char *part_of(const json_t *answer, unsigned long long node)
{
    const json_t *view = json_object_get(answer, "view"), *votes = json_object_get(answer, "votes");
    if (!lists(json_object_get(view, "members"), node) ||
        lists(json_object_get(votes, "away"), node))
        return "away";
    if (answer_number(view, "primary") == node)
        return "primary";
    return lists(json_object_get(votes, "witnesses"), node) ? "witness" : "backup";
}

/* The nodes that have a copy, as the registry names them. */
static json_t *holders(const json_t *answer)
{
    json_t *found = json_array(), *node;
    size_t i;
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        unsigned long long number = answer_number(node, "number");
        if (lists(json_object_get(answer, "replicas"), number))
            json_array_append_new(
                found, json_pack("{s:o, s:s, s:s, s:s}", "node", json_number(number), "name",
                                 answer_text(node, "name"), "address", answer_text(node, "address"),
                                 "part", part_of(answer, number)));
    }
    return found;
}

static int print_volume(const struct looking *looking, const struct cell_home *home,
                        const json_t *answer)
{
    static const char *const heads[] = {"NODE", "NAME", "ADDRESS", "PART"};
    struct table table = {.columns = 4};
    bool trace = option_given(looking->arguments, "--trace");
    char uuid[33];
    size_t i;
    json_t *nodes = holders(answer), *node;
    record_uuid_print(home->file.uuid, uuid);
    if (option_given(looking->arguments, "--json")) {
        json_t *json =
            json_pack("{s:b, s:s, s:s, s:{s:s, s:s}, s:s, s:o}", "ok", 1, "volume",
                      answer_text(answer, "name"), "uuid", answer_text(answer, "uuid"), "cell",
                      "name", home->file.name, "uuid", uuid, "home", home->path, "nodes", nodes);
        if (json_array_size(looking->chain))
            json_object_set(json, "moved", looking->chain);
        if (trace)
            json_object_set(json, "trace", looking->steps);
        print_json(json);
        return EXIT_DONE;
    }
    if (trace)
        print_steps(looking->steps);
    printf("volume  %s  %s\n", answer_text(answer, "name"), answer_text(answer, "uuid"));
    for (i = 0; i < json_array_size(looking->chain); i++)
        printf("%s%s -> ", i ? "" : "moved   ",
               answer_text(json_array_get(looking->chain, i), "from"));
    if (i)
        printf("%s\n", home->file.name);
    printf("cell    %s  %s\nhome    %s\n\n", home->file.name, uuid, home->path);
    json_array_foreach(nodes, i, node)
    {
        table_cell(&table, "%llu", answer_number(node, "node"));
        table_cell(&table, "%s", answer_text(node, "name"));
        table_cell(&table, "%s", answer_text(node, "address"));
        table_cell(&table, "%s", answer_text(node, "part"));
    }
    table_print(&table, heads);
    json_decref(nodes);
    return EXIT_DONE;
}

/* --- asking a cell --- */

/* The cell says that it has no such volume. */
static bool is_elsewhere(const json_t *answer)
{
    return refusal_code(answer) == ERR_NO_VOLUME;
}

static json_t *ask(struct looking *looking, const struct cell_home *home)
{
    char whom[HOME_PATH_MAX + 32];
    struct cell_work work = {.note = noted, .ctx = looking, .timeout_ms = looking->patience_ms};
    uint64_t begun = monotonic_ms();
    size_t before = json_array_size(looking->steps);
    looking->cell = home->file.name;
    looking->asked_ms = begun - looking->begun_ms;
    json_t *answer =
        cell_ask_work(home, cell_request("resolve", "volume", looking->place.volume), &work);
    bool here = json_array_size(looking->steps) == before; /* no node had to be found */
    if (json_object_get(answer, "moved"))
        return answer; /* follow() notes the step */
    snprintf(whom, sizeof whom, "%s%s", looking->place.volume,
             here ? ", of this machine's node" : "");
    add_step(looking, &(struct step){.way = "registry",
                                     .asked = whom,
                                     .answer = answer_ok(answer) ? answer_text(answer, "uuid")
                                                                 : answer_text(answer, "error"),
                                     .belief = !answer_ok(answer) && !is_elsewhere(answer) ? ""
                                               : here ? "yes: it is this machine"
                                                      : "yes: a node of the cell says it",
                                     .at_ms = monotonic_ms() - looking->begun_ms,
                                     .took_ms = monotonic_ms() - begun});
    return answer;
}

static int refused(const struct looking *looking, json_t *answer)
{
    if (option_given(looking->arguments, "--trace") && !option_given(looking->arguments, "--json"))
        print_steps(looking->steps);
    int code = complain_answer(answer);
    json_decref(answer);
    return code;
}

/* The home in the cell to which the volume has moved from `home`, which gave *answer or was not
 * reached. NULL: it has not moved, or *answer is replaced by why it cannot be followed. */
static struct cell_home *follow(struct looking *looking, const struct cell_home *home,
                                json_t **answer)
{
    struct ring_location pointer;
    struct store_error why, whole;
    char path[HOME_PATH_MAX], said[RECORD_NAME_MAX + 32];
    uint64_t begun = looking->begun_ms + looking->asked_ms;
    const char *way = pointer_read(json_object_get(*answer, "moved"), &pointer) ? "registry" : NULL;
    if (!way && !answer_ok(*answer) && !json_object_get(*answer, "migration") &&
        !is_elsewhere(*answer)) {
        begun = monotonic_ms();
        way = pointer_recall(home->path, looking->place.volume, 0, &pointer);
    }
    if (!way || !migration_follows(looking->followed, &pointer))
        return NULL;
    snprintf(said, sizeof said, "moved to the cell %s", pointer.name);
    add_step(looking, &(struct step){.way = way,
                                     .asked = looking->place.volume,
                                     .answer = said,
                                     .belief = "a forwarding pointer, to be tried",
                                     .at_ms = monotonic_ms() - looking->begun_ms,
                                     .took_ms = monotonic_ms() - begun});
    json_array_append_new(looking->chain, json_pack("{s:s, s:s, s:s}", "from", home->file.name,
                                                    "to", pointer.name, "by", way));
    looking->followed = pointer.number;
    if (pointer_home(&pointer, home->path, path, &why) == OK) {
        pointer_volume(&pointer, looking->place.volume, looking->place.volume);
        return cell_home_at(path);
    }
    err_say(&whole, ERR_MOVED, "the volume has moved to the cell '%s', but %.380s", pointer.name,
            why.text);
    json_decref(*answer);
    *answer = json_refusal(ERR_MOVED, whole.text);
    return NULL;
}

/* Asks the cell, and those that pointers lead to. Returns the last answer; if that has the volume,
 * *code says what came of printing it. */
static json_t *look_from(struct looking *looking, const struct cell_home *first, int *code)
{
    struct cell_home *home = NULL, *next;
    json_t *answer = ask(looking, first);
    while ((next = follow(looking, home ? home : first, &answer))) {
        free(home);
        home = next;
        json_decref(answer);
        answer = ask(looking, home);
    }
    if (answer_ok(answer))
        *code = print_volume(looking, home ? home : first, answer);
    looking->cell = "";
    free(home);
    return answer;
}

static int look_in(struct looking *looking, const struct cell_home *home)
{
    int code = EXIT_FAILED;
    json_t *answer = look_from(looking, home, &code);
    if (!answer_ok(answer))
        return refused(looking, answer);
    json_decref(answer);
    return code;
}

/* True: the volume is in this cell, and *code says what came of printing it. */
static bool is_in(struct looking *looking, const struct joined_cell *cell, json_t **last, int *code)
{
    struct cell_home *home = cell_home_at(cell->home);
    json_array_clear(looking->chain);
    looking->followed = 0;
    json_t *answer = home ? look_from(looking, home, code) : NULL;
    bool found = answer_ok(answer);
    free(home);
    json_decref(*last);
    *last = answer;
    return found;
}

/* A UUID says nothing of its cell: all that this machine has joined are asked. One that is out of
 * reach holds up the others for a moment only: it has more time when all have been asked. */
static int look_everywhere(struct looking *looking, const char *usual)
{
    static const int patience_ms[] = {QUICK_MS, CELL_ASK_MS};
    struct joined_cell *cells;
    uint32_t count = homes_list(usual, &cells);
    bool *over = allocated(calloc(count + 1, sizeof *over)), found = false;
    json_t *last = NULL;
    int code = EXIT_FAILED;
    for (uint32_t i = 0; i < 2 * count && !found; i++) {
        looking->patience_ms = patience_ms[i / count];
        if (over[i % count])
            continue;
        found = is_in(looking, &cells[i % count], &last, &code);
        over[i % count] = is_elsewhere(last);
    }
    free(over);
    free(cells);
    if (!found && last)
        return refused(looking, last);
    json_decref(last);
    return found ? code
                 : complain("this machine has joined no cell. To join one: pactfs join CODE");
}

/* --- a cell that this machine has not joined --- */

static void hint(void *ctx, const char *address, uint32_t ttl_s)
{
    struct looking *looking = ctx;
    (void)ttl_s;
    text_add(&looking->hints, "%s%s", looking->hints.len ? ", " : "", address);
}

/* Without the cell's authority nobody here can say whether the addresses are right. */
static int only_hints(struct looking *looking, const struct store_error *why)
{
    struct where_search search = {.cell = looking->place.cell, .note = noted, .ctx = looking};
    looking->cell = looking->place.cell;
    where_gather(&search, WHERE_ALL, 0, hint);
    if (option_given(looking->arguments, "--trace"))
        print_steps(looking->steps);
    if (!looking->hints.len)
        return complain("%s", why->text);
    return complain("%s. It may be at %s, but only a machine that has joined can verify that",
                    hint_sentence(why->text), text_string(&looking->hints));
}

/* The resolver's sentence suggests a joined cell. */
static int unknown_cell(struct looking *looking, const struct store_error *why)
{
    struct volume_ref ref;
    struct store_error better;
    enum err err = volume_find(looking->arguments, looking->arguments->words[0],
                               RESOLVE_NAME_ONLY | RESOLVE_ANY_STATE, &ref, &better);
    volume_ref_free(&ref);
    return only_hints(looking, err == ERR_NOENT ? &better : why);
}

/* --- */

static int print_local(const struct looking *looking, const struct volume_ref *ref)
{
    if (option_given(looking->arguments, "--json"))
        print_json(json_pack("{s:b, s:b, s:o}", "ok", 1, "local", 1, "home", json_name(ref->home)));
    else
        printf("volume  local\nhome    %s\n", ref->home);
    return EXIT_DONE;
}

/* False: the word is to be looked up as a name, step by step. */
static bool look_by_path(struct looking *looking, int *code)
{
    const char *word = looking->arguments->words[0];
    struct volume_ref ref;
    struct store_error why;
    const bool is_name = volume_place_read(word, &looking->place, &why) == OK;
    if (word[0] != '/' && access(word, F_OK) != 0)
        return false;
    enum err err =
        volume_find(looking->arguments, word, RESOLVE_LOCAL | RESOLVE_ANY_STATE, &ref, &why);
    const bool is_path = err == OK ? ref.by_path || !ref.cell : !is_name;
    if (is_path && err != OK) {
        *code = complain_error(&why, err);
    } else if (is_path && ref.cell) {
        snprintf(looking->place.volume, sizeof looking->place.volume, "%s", volume_key(&ref.id));
        *code = look_in(looking, ref.cell);
    } else if (is_path) {
        *code = print_local(looking, &ref);
    }
    volume_ref_free(&ref);
    return is_path;
}

static int look(struct looking *looking)
{
    char usual[HOME_PATH_MAX], path[HOME_PATH_MAX];
    struct store_error error = {""};
    const struct volume_place *place = &looking->place;
    const char *named = option_value(looking->arguments, "--home");
    const char *word = looking->arguments->words[0];
    if (volume_place_read(word, &looking->place, &error) != OK) {
        complain("%s", error.text);
        return EXIT_USAGE;
    }
    bool some = resolve_home(named, usual, &error) == OK;
    if (place->by_uuid && !place->cell[0] && !named)
        return look_everywhere(looking, some ? usual : NULL);
    struct cell_home *home = NULL;
    if (!place->cell[0] || named)
        home = cell_home_find(looking->arguments, NULL); /* it says why not */
    else if (homes_find(place->cell, some ? usual : NULL, path, &error) != OK)
        return unknown_cell(looking, &error);
    else if (!(home = cell_home_at(path)))
        complain("the home %s cannot be read", path);
    if (home && named && place->cell[0] && !homes_is_cell(&home->file, place->cell)) {
        complain("the home %s is of the cell '%s'", home->path, home->file.name);
        free(home);
        return EXIT_FAILED;
    }
    int code = home ? look_in(looking, home) : EXIT_FAILED;
    free(home);
    return code;
}

int command_where(const struct arguments *arguments)
{
    struct looking looking = {.arguments = arguments,
                              .steps = json_array(),
                              .chain = json_array(),
                              .cell = "",
                              .begun_ms = monotonic_ms(),
                              .patience_ms = CELL_ASK_MS};
    int code;
    if (!look_by_path(&looking, &code))
        code = look(&looking);
    json_decref(looking.steps);
    json_decref(looking.chain);
    text_free(&looking.hints);
    return code;
}
