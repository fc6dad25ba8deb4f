/* SPDX-License-Identifier: MIT
 *
 * command_volume.c: pactfs volume create, list, show, label, rename, and all verbs' table.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/resolve.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/labels.h"
#include "cli/taken.h"
#include "cli/volume.h"
#include "cli/volume_root.h"
#include "cli/volume_tree.h"
#include "core/base/saved.h"
#include "core/cell/advice.h"
#include "core/contract/keys.h"
#include "core/contract/nearest.h"
#include "core/contract/pages.h"
#include "core/contract/traits.h"
#include "core/membership/view.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/client/trust.h"

#define CREATE_MS 60000

/* --- create --- */

/* What is to be made. `words` as for contract_compose, on top of preset or file
 * `contract` (NULL: preset strong). */
struct volume_wish {
    const char *name, *contract;
    const char *const *words;
    const char *const *nodes;          /* ended by NULL; or NULL: the cell chooses */
    const char *selector;              /* of nodes by labels, in place of `nodes`; or NULL */
    const char *owner;                 /* of its root directory; NULL: the caller */
    const char *path;                  /* in the tree; or NULL */
    const struct arguments *arguments; /* for a question; needed with a path */
    bool json;
};

/* A preset's name, or a file: its text, as it was saved, in `text`: the caller's, by free. */
static int contract_text(const char *word, char **text, size_t *len)
{
    enum contract_preset preset;
    const char *presets[PRESETS + 1] = {NULL};
    char all[CONTRACT_LIST_MAX];
    for (unsigned i = 0; i < PRESETS; i++)
        presets[i] = contract_preset_name((enum contract_preset)i);
    *text = NULL;
    *len = 0;
    if (!word)
        return EXIT_DONE;
    if (contract_preset_find(word, &preset)) {
        *len = (size_t)asprintf(text, "preset = %s\n", word);
        return EXIT_DONE;
    }
    *text = whole_file_read(word, len);
    int number = errno;
    const char *near = *text ? NULL : nearest_word(word, presets);
    if (near)
        return complain("there is no preset '%s'; did you mean '%s'?", word, near);
    if (!*text && (number == ENOENT || number == EACCES))
        return complain("'%s' is neither a preset (%s) nor a file that can be read; a file "
                        "holds KEY = VALUE lines, see pactfs(5)",
                        word, contract_preset_list(all));
    if (!*text)
        return complain("the contract %s cannot be read: %s", word, strerror(number));
    if (*len > CONTRACT_TEXT_MAX)
        return complain("%s is longer than a contract can be (%u bytes)", word, CONTRACT_TEXT_MAX);
    if (contract_text_empty((struct bytes){(uint8_t *)*text, *len}))
        return complain("the contract %s is empty; write KEY = VALUE lines into it, such as preset "
                        "= strong (see pactfs(5))",
                        word);
    return EXIT_DONE;
}

/* Case does not matter in a contract, but backup tools take 1M for a month. */
static void warn_of_months(const char *line)
{
    const size_t len = strcspn(line, "#\n");
    const char *key = line + strspn(line, " \t\"'");
    if (strncasecmp(key, "versions", strlen("versions")) != 0 &&
        strncasecmp(key, "cold-after", strlen("cold-after")) != 0)
        return;
    for (size_t i = 1; i < len; i++)
        if (line[i] == 'M' && isdigit((unsigned char)line[i - 1]) &&
            !isalpha((unsigned char)line[i + 1]))
            complain("warning: in '%.*s', M means minutes. For a month, write 30d", (int)len, line);
}

static void warn_of_units(struct bytes saved, const char *const *words)
{
    struct text plain = {0};
    saved_text(saved, &plain);
    for (const char *line = text_string(&plain); *line; line += *line == '\n') {
        warn_of_months(line);
        line += strcspn(line, "\n");
    }
    for (; words && *words; words++)
        warn_of_months(*words);
    text_free(&plain);
}

int volume_compose(const char *from, struct bytes text, const char *const *words, bool is_new,
                   struct contract *out)
{
    struct contract_fault fault = {.line = 0};
    enum err err = is_new ? contract_compose_new(PRESET_STRONG, text, words, out, &fault)
                          : contract_compose_for(PRESET_STRONG, text, words, out, &fault);
    if (err != OK && fault.line && from)
        return complain("%s, line %u: %s", from, fault.line, fault.text);
    if (err != OK)
        return complain("%s", fault.text);
    warn_of_units(text, words);
    return EXIT_DONE;
}

int volume_wished(const char *from, const char *const *words, struct contract *out)
{
    char *text;
    size_t len;
    int code = contract_text(from, &text, &len);
    if (code == EXIT_DONE)
        code = volume_compose(from, (struct bytes){(uint8_t *)text, len}, words, true, out);
    free(text);
    return code;
}

/* Who names the nodes has said how many copies there are, unless a file or a word says it. */
static const char *const *wished_words(const struct volume_wish *wish, char replicas[32],
                                       const char *words[CONTRACT_WORDS_MAX + 2])
{
    enum contract_preset preset;
    unsigned count = 0, nodes = 0;
    bool told = wish->contract && !contract_preset_find(wish->contract, &preset);
    for (; wish->words[count] && count < CONTRACT_WORDS_MAX; count++) {
        words[count] = wish->words[count];
        told = told || strncasecmp(words[count], "replicas", 8) == 0;
    }
    while (wish->nodes && wish->nodes[nodes])
        nodes++;
    if (told || !nodes || wish->words[count])
        return wish->words;
    snprintf(replicas, 32, "replicas=%u", nodes);
    words[count] = replicas;
    words[count + 1] = NULL;
    return words;
}

/* One node is named, and nothing is said of replicas. */
static int check_one_node(const struct volume_wish *wish)
{
    struct contract contract;
    int code = volume_wished(wish->contract, wish->words, &contract);
    if (code != EXIT_DONE || !contract_traits(&contract)->replicated)
        return code;
    return complain("--on names one node, '%s'. Name another as well (--on %s,NODE)%s",
                    wish->nodes[0], wish->nodes[0],
                    advice_may_be_single(&contract)
                        ? ", or add replicas=1 for a volume that survives no failure"
                        : "");
}

static int wished_contract(const struct volume_wish *wish, char text[CONTRACT_PRINT_MAX])
{
    const char *words[CONTRACT_WORDS_MAX + 2];
    char replicas[32];
    struct contract contract;
    int code = EXIT_DONE;
    const char *const *whole = wished_words(wish, replicas, words);
    if (whole != wish->words && !wish->nodes[1])
        code = check_one_node(wish);
    if (code == EXIT_DONE)
        code = volume_wished(wish->contract, whole, &contract);
    if (code == EXIT_DONE && wish->path)
        code = volume_tree_enter(wish->path, wish->words, &contract);
    if (code != EXIT_DONE)
        return code;
    if (!contract_traits(&contract)->replicated)
        return complain(
            "preset = local keeps one replica on one machine and needs no cell: create such a "
            "volume with pactfs up; in a cell, use preset = strong or another one");
    contract_print_portable(&contract, text, CONTRACT_PRINT_MAX);
    return EXIT_DONE;
}

json_t *volume_node_numbers(const struct cell_home *home, const char *const *words)
{
    json_t *nodes = cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    json_t *numbers = answer_ok(nodes) ? json_array() : NULL;
    if (!numbers)
        complain_answer(nodes);
    for (; numbers && *words; words++) {
        uint32_t number = cell_node_number(nodes, *words);
        if (number) {
            json_array_append_new(numbers, json_integer(number));
        } else {
            json_decref(numbers);
            numbers = NULL;
        }
    }
    json_decref(nodes);
    return numbers;
}

static void print_sentence(void *ctx, enum explain_topic topic, const char *sentence)
{
    (void)ctx;
    (void)topic;
    print_wrapped("  ", sentence);
}

void volume_print_missing(const char *indent, uint64_t missing, const struct contract *contract,
                          bool named)
{
    if (missing == 0)
        return;
    printf("%s%llu of its %u replicas %s no node: ", indent, (unsigned long long)missing,
           contract->replicas, missing == 1 ? "has" : "have");
    if (named)
        printf("they are pinned to certain nodes (--on), and those are too few\n");
    else
        say_hint("%llu more %s to join the cell (pactfs invite)\n", (unsigned long long)missing,
                 missing == 1 ? "machine has" : "machines have");
}

/* `node` is "" unless the cell is too small for a replicated registry. */
static void print_lone_registry(const char *node, const struct contract *contract)
{
    char sentence[512];
    if (!node[0] || contract->replicas == 1) /* whose own risk is the greater one */
        return;
    (void)snprintf(
        sentence, sizeof sentence,
        "WARNING: %s is a single point of failure. A cell of fewer than three nodes runs "
        "its registry only there, so while %s is down, %s. Three nodes end that risk.",
        node, node,
        contract_is_lazy(contract) || contract_traits(contract)->quorum
            ? "the cell cannot be changed"
            : "this volume cannot fail over, and programs wait");
    putchar('\n');
    print_wrapped("  ", sentence);
}

static void print_created(const json_t *answer, const struct volume_wish *wish, const char *text)
{
    struct contract contract;
    struct contract_fault fault;
    struct explain_state state = {.running = false};
    size_t there = json_array_size(json_object_get(json_object_get(answer, "view"), "members"));
    if (contract_parse(bytes_from(text), &contract, &fault) != OK)
        return;
    if (contract.replicas == 1)
        printf("volume '%s' is created, with 1 replica\n", wish->name);
    else
        printf("volume '%s' is created, with %zu of %u replicas\n", wish->name, there,
               contract.replicas);
    explain_brief(&contract, &state, print_sentence, NULL);
    uint64_t missing = answer_number(answer, "missing");
    if (missing)
        putchar('\n');
    volume_print_missing("  ", missing, &contract, wish->nodes || wish->selector);
    print_lone_registry(answer_text(answer, "registry_only_on"), &contract);
    if (there + missing < contract.replicas)
        say_hint("\n  watch the other replicas join: pactfs volume show %s --watch", wish->name);
    if (wish->path)
        say_hint("\n  its path:    %s      # in the tree of pactfs mount --all", wish->path);
    say_hint("\n"
             "  mount it:    pactfs mount %s%s DIR      # on any machine of the cell\n"
             "  guarantees:  pactfs explain %s\n",
             hint_table()->is_verb("mount", wish->name) ? "create " : "", wish->name, wish->name);
}

static int refuse_name(const char *name)
{
    return complain("'%s' is not a valid volume name: use letters, digits, '-', '_' and '.', at "
                    "most %u, not beginning with '-' or '.'",
                    name, RECORD_NAME_MAX - 1);
}

/* The cell's answer, which may be a refusal; NULL after saying what is wrong. */
static json_t *ask_create(const struct cell_home *home, const struct volume_wish *wish,
                          const char *text)
{
    json_t *request = json_pack("{s:s, s:s, s:s}", "request", "volume-create", "name", wish->name,
                                "contract", text);
    if (wish->path)
        json_object_set_new(request, "path", json_string(wish->path));
    if (wish->nodes || wish->selector) {
        json_t *numbers = wish->selector ? labels_on(home, wish->selector)
                                         : volume_node_numbers(home, wish->nodes);
        if (!numbers) {
            json_decref(request);
            return NULL;
        }
        json_object_set_new(request, "replicas", numbers);
    }
    if (volume_add_root_owner(wish->owner, request) != EXIT_DONE ||
        volume_add_owner(home->path, text, request) != EXIT_DONE) {
        json_decref(request);
        return NULL;
    }
    struct cell_work work = {.line = wish->json ? NULL : print_progress, .timeout_ms = CREATE_MS};
    json_t *answer = cell_ask_work(home, request, &work);
    if (answer_ok(answer) &&
        volume_check_owner(home->path, wish->name, text, answer) != EXIT_DONE) {
        json_decref(answer);
        return NULL;
    }
    return answer;
}

/* --- a volume of that name exists --- */

static void add_key(void *ctx, const char *key, const char *value)
{
    text_add(ctx, "; %s = %s", key, value);
}

static bool is_among(const json_t *on, const char *word)
{
    char number[24];
    for (size_t i = 0; i < json_array_size(on); i++) {
        snprintf(number, sizeof number, "%llu", answer_number(json_array_get(on, i), "node"));
        if (strcmp(word, number) == 0 ||
            strcmp(word, answer_text(json_array_get(on, i), "name")) == 0)
            return true;
    }
    return false;
}

/* A charter pins the replicas that the cell has chosen, too. */
static bool is_placed_as_wished(const json_t *volume, const struct volume_wish *wish)
{
    const json_t *on = json_object_get(volume, "on");
    const char *selector = answer_text(volume, "on_labels");
    size_t count = 0;
    if (wish->selector || selector[0])
        return wish->selector && strcmp(wish->selector, selector) == 0;
    if (!wish->nodes)
        return !json_array_size(on) || json_object_get(volume, "charter");
    for (; wish->nodes[count]; count++)
        if (!is_among(on, wish->nodes[count]))
            return false;
    return count == json_array_size(on);
}

/* Adds what the volume has, and was not asked for, each behind "; ". */
static void add_differences(struct text *out, const json_t *volume, const struct volume_wish *wish,
                            const char *text)
{
    struct contract wished, found;
    struct contract_fault fault;
    const char *role = answer_text(json_object_get(volume, "standby"), "role");
    if (contract_parse(bytes_from(text), &wished, &fault) != OK || !volume_contract(volume, &found))
        text_add(out, "; a contract of a newer version");
    else if (found.preset != wished.preset)
        add_key(out, "preset", contract_preset_name(found.preset));
    else
        contract_each_change(&wished, &found, add_key, out);
    if (wish->path && answer_text(volume, "path")[0] &&
        strcmp(wish->path, answer_text(volume, "path")) != 0)
        text_add(out, "; the path %s", answer_text(volume, "path"));
    if (!is_placed_as_wished(volume, wish))
        text_add(out, "; a placement that differs from --on");
    if (json_get_true(volume, "elsewhere") || strcmp(role, "standby") == 0)
        text_add(out, "; another cell that serves it");
}

static int accept_existing(const struct cell_home *home, const struct volume_wish *wish,
                           const char *text)
{
    struct text differences = {0};
    json_auto_t *volume =
        cell_ask_patiently(home, cell_request("volume-show", "volume", wish->name), CELL_ASK_MS);
    if (!answer_ok(volume))
        return print_answer(json_incref(volume));
    add_differences(&differences, volume, wish, text);
    int code = EXIT_DONE;
    if (differences.len) {
        output_code(err_name(ERR_EXIST));
        code = complain("There is a volume '%s' already, with %s. Choose another name, or change "
                        "it with: pactfs volume set %s",
                        wish->name, differences.data + strlen("; "), wish->name);
    }
    text_free(&differences);
    if (code == EXIT_DONE && wish->owner)
        code = volume_check_root_owner(home->path, wish->name, wish->owner);
    if (code == EXIT_DONE)
        code = volume_check_owner(home->path, wish->name, text, volume);
    if (code == EXIT_DONE && wish->path) /* an earlier attempt may have failed there */
        code = volume_tree_follow(home, answer_text(volume, "uuid"), volume);
    json_object_set_new(volume, "existed", json_true());
    if (code == EXIT_DONE && wish->json)
        print_json(json_incref(volume));
    else if (code == EXIT_DONE)
        printf("volume '%s' exists already, with this contract\n", wish->name);
    return code;
}

static int create(const struct cell_home *home, const struct volume_wish *wish)
{
    char text[CONTRACT_PRINT_MAX];
    if (!record_name_sound(wish->name))
        return refuse_name(wish->name);
    int code = wished_contract(wish, text);
    if (code == EXIT_DONE && wish->path)
        code = volume_tree_check(wish->arguments, home, "", wish->path);
    if (code != EXIT_DONE)
        return code;
    json_t *answer = ask_create(home, wish, text);
    if (!answer)
        return EXIT_FAILED;
    if (refusal_code(answer) == ERR_EXIST) {
        json_decref(answer);
        return accept_existing(home, wish, text);
    }
    if (!answer_ok(answer))
        return print_answer(answer);
    json_object_set_new(answer, "existed", json_false());
    code = volume_tree_follow(home, answer_text(answer, "uuid"), answer);
    if (code == EXIT_DONE && wish->json)
        print_json(json_incref(answer));
    else if (code == EXIT_DONE)
        print_created(answer, wish, text);
    json_decref(answer);
    return code;
}

char *volume_split_on(const struct arguments *arguments, const char *nodes[GROUP_MAX + 1])
{
    unsigned count = 0;
    char *list = option_given(arguments, "--on") ? strdup(option_value(arguments, "--on")) : NULL;
    char *rest = list;
    for (char *one; rest && (one = strsep(&rest, ",")) && count < GROUP_MAX;)
        if (*one)
            nodes[count++] = one;
    nodes[count] = NULL;
    return list;
}

/* What the options say; `nodes` is of split_on. */
static struct volume_wish wish_of(const struct arguments *arguments, const char *const *nodes)
{
    const char *on = option_value(arguments, "--on");
    return (struct volume_wish){.contract = option_value(arguments, "--contract"),
                                .nodes = nodes[0] && !labels_is_selector(on) ? nodes : NULL,
                                .selector = labels_is_selector(on) ? on : NULL,
                                .owner = option_value(arguments, "--owner"),
                                .path = option_value(arguments, "--path"),
                                .arguments = arguments,
                                .json = option_given(arguments, "--json")};
}

int volume_create(const struct arguments *arguments, const struct cell_home *home)
{
    const char *nodes[GROUP_MAX + 1];
    char *list = volume_split_on(arguments, nodes);
    struct volume_wish wish = wish_of(arguments, nodes);
    wish.name = arguments->words[0];
    wish.words = arguments->words + 1;
    int code = create(home, &wish);
    free(list);
    return code;
}

int volume_wished_new(const struct arguments *arguments, const char *const *words,
                      struct contract *out)
{
    const char *nodes[GROUP_MAX + 1];
    char text[CONTRACT_PRINT_MAX], *list = volume_split_on(arguments, nodes);
    struct contract_fault fault;
    struct volume_wish wish = wish_of(arguments, nodes);
    wish.name = "NAME";
    wish.words = words;
    int code = wished_contract(&wish, text);
    if (code == EXIT_DONE && contract_parse(bytes_from(text), out, &fault) != OK)
        code = complain("%s", fault.text);
    free(list);
    return code;
}

json_t *volume_create_quietly(const struct arguments *arguments, const struct cell_home *home,
                              const char *name, const char *text)
{
    const char *nodes[GROUP_MAX + 1];
    char *list = volume_split_on(arguments, nodes);
    struct volume_wish wish = wish_of(arguments, nodes);
    wish.name = name;
    wish.json = true;
    json_t *answer = ask_create(home, &wish, text);
    free(list);
    if (!answer || answer_ok(answer))
        return answer;
    complain_answer(answer);
    json_decref(answer);
    return NULL;
}

/* --- list, show --- */

static int list(const struct arguments *arguments, const struct cell_home *home,
                const struct text *selector)
{
    json_t *answer = labels_selected(home, cell_volumes_where(home, selector->data, CELL_ASK_MS),
                                     text_string(selector));
    if (answer_ok(answer) && option_given(arguments, "--ldif")) {
        int code = json_is_false(json_object_get(answer, "current"))
                       ? complain("the registry is unreachable, so the map might be incomplete; "
                                  "see: pactfs status")
                       : labels_print_ldif(arguments, home, answer);
        json_decref(answer);
        return code;
    }
    if (answer_ok(answer)) {
        volume_add_sizes(home, json_object_get(answer, "volumes"));
        volume_add_health(home, json_object_get(answer, "volumes"));
    }
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    json_t *volumes = json_object_get(answer, "volumes");
    volume_name_primaries(home, volumes);
    if (json_array_size(volumes))
        volume_print_list(volumes);
    else if (selector->len)
        printf("no volume matches %s\n", selector->data);
    else if (is_restricted_home(home->path))
        say_hint("this machine is restricted, and has no grant on a volume. An administrator gives "
                 "one with: pactfs grant create\n");
    else
        say_hint("the cell has no volume yet; create one with: pactfs volume create NAME\n");
    json_decref(answer);
    return EXIT_DONE;
}

int volume_list(const struct arguments *arguments, const struct cell_home *home)
{
    struct text selector = {0};
    if (option_given(arguments, "--map") && !option_given(arguments, "--ldif")) {
        complain("--map names the LDAP map that --ldif prints; add --ldif");
        return EXIT_USAGE;
    }
    if (!labels_where(arguments, &selector))
        return EXIT_USAGE;
    int code = list(arguments, home, &selector);
    text_free(&selector);
    return code;
}

static enum operation_state show_health(void *ctx, const json_t *answer)
{
    struct volume_health *last = ctx, now = volume_health(answer);
    if (isatty(STDOUT_FILENO)) {
        fputs("\033[H\033[J", stdout);
        volume_print(answer);
    } else if (strcmp(now.text, last->text) != 0) {
        printf("%s\n", now.text);
    }
    fflush(stdout);
    *last = now;
    return health_is_complete(&now) ? OPERATION_ENDED : OPERATION_RUNS;
}

/* Shows the volume again and again until it has all its copies. */
static int watch(const struct cell_home *home, const char *name, bool json)
{
    struct volume_health last = {.text = ""};
    json_t *first = cell_ask(home, cell_request("volume-show", "volume", name), CELL_ASK_MS);
    if (!answer_ok(first))
        return print_answer(first);
    const struct volume_id id = volume_id_of(first);
    json_decref(first);
    const struct operation repair = {
        .request = with_health(cell_request("volume-show", "volume", id.uuid)),
        .judge = show_health,
        .ctx = &last,
        .quiet = true};
    json_t *answer = cell_await(home, &repair);
    if (answer_ok(answer))
        volume_health_put(answer, answer);
    if (json || !answer_ok(answer))
        return print_answer(answer);
    json_decref(answer);
    return EXIT_DONE;
}

int volume_show(const struct arguments *arguments, const struct cell_home *home)
{
    const char *name = arguments->words[0];
    if (option_given(arguments, "--watch"))
        return watch(home, name, option_given(arguments, "--json"));
    json_t *answer = volume_ask(home, name);
    if (answer_ok(answer)) {
        json_t *taken = taken_find(home->path, answer_text(answer, "uuid"));
        volume_add_exports(home, answer);
        labels_add(home, answer);
        if (taken)
            json_object_set_new(answer, "taken", taken);
    }
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    volume_print(answer);
    json_decref(answer);
    return EXIT_DONE;
}

/* --- rename --- */

int volume_rename(const struct arguments *arguments, const struct cell_home *home)
{
    const char *name = arguments->words[1];
    struct store_error error;
    if (!record_name_sound(name))
        return refuse_name(name);
    json_t *request = cell_request("volume-rename", "volume", arguments->words[0]);
    json_object_set_new(request, "name", json_string(name));
    json_t *answer = cell_ask(home, dry_run_request(arguments, request), CREATE_MS);
    char was[RECORD_NAME_MAX];
    snprintf(was, sizeof was, "%s", answer_text(answer, "old_name"));
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "rename '%s' to '%s'", was, name);
    if (answer_ok(answer) && trust_rename(&(struct trust){.home = home->path, .name = name},
                                          answer_text(answer, "uuid"), &error) != OK)
        complain("%s", error.text);
    if (volume_tree_follow(home, answer_text(answer, "uuid"), answer) != EXIT_DONE) {
        json_decref(answer);
        return EXIT_FAILED;
    }
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("volume '%s' is now '%s'. Its mounts keep running; change the name in /etc/fstab and in "
           "scripts\n",
           was, name);
    volume_tree_print(answer);
    json_decref(answer);
    return EXIT_DONE;
}
