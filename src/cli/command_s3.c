/* SPDX-License-Identifier: MIT
 *
 * command_s3.c: pactfs s3. Keys come from a file or standard input,
 * because every user of the machine can read a command line.
 */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "cli/cli.h"
#include "cli/s3_options.h"
#include "core/base/assert.h"
#include "core/base/hex.h"
#include "io/json.h"
#include "io/s3/store.h"

#define CHANGE_MS 150000 /* four calls to a store that hardly answers */

enum verb { ADD, SET, LIST, REMOVE, KEY };

static const char *const parts[] = {"--endpoint", "--bucket", "--prefix", "--region", NULL};

/* --- the request --- */

static int check_definition(const struct arguments *arguments, enum verb verb)
{
    static const char *const needed[] = {"--endpoint", "--bucket", "--keys", NULL};
    bool has_key = option_given(arguments, "--encryption-key");
    bool plain = option_given(arguments, "--no-encryption");
    bool defines = option_given(arguments, "--keys") || has_key || plain;
    const char *wrong = NULL;
    for (size_t i = 0; parts[i]; i++)
        defines = defines || option_given(arguments, parts[i]);
    for (size_t i = 0; verb == ADD && needed[i]; i++)
        if (!option_given(arguments, needed[i]))
            wrong = "needs --endpoint URL, --bucket BUCKET and --keys FILE";
    if (verb == SET && !defines)
        wrong = "needs something to change, such as --keys FILE";
    if (has_key && plain)
        wrong = "takes --encryption-key or --no-encryption, not both";
    if (wrong)
        complain("pactfs %s %s; see: pactfs %s --help", arguments->command, wrong,
                 arguments->command);
    return wrong ? EXIT_USAGE : EXIT_DONE;
}

static int add_text(json_t *request, const char *member, const char *text)
{
    if (!text || json_object_set_new(request, member, json_string(text)) == 0)
        return EXIT_DONE;
    complain("the %s is not UTF-8; retype it", member);
    return EXIT_USAGE;
}

struct key_file {
    uint8_t text[S3_KEYS_FILE_MAX];
    size_t len;
    bool can_be_read_again;
};

/* The path is not repeated in a message: a user may have given the key in its place. */
static int read_key_file(const struct arguments *arguments, const char *option,
                         struct key_file *out)
{
    const char *path = option_value(arguments, option);
    struct stat status;
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    out->len = file ? fread(out->text, 1, sizeof out->text, file) : 0;
    int number = !file || ferror(file) ? errno : out->len == sizeof out->text ? EFBIG : 0;
    out->can_be_read_again =
        file && file != stdin && fstat(fileno(file), &status) == 0 && S_ISREG(status.st_mode);
    if (file && file != stdin)
        fclose(file);
    return number ? complain("the file of %s cannot be read: %s", option, strerror(number))
                  : EXIT_DONE;
}

/* Symbolic links stay in the path, because tools renew keys by replacing a link. */
static int add_keys_file(json_t *request, const char *path)
{
    struct text whole = {0};
    char *here = path[0] == '/' ? NULL : getcwd(NULL, 0);
    text_add(&whole, "%s%s%s", here ? here : "", here ? "/" : "", path);
    int code = add_text(request, "keys_file", whole.data);
    text_free(&whole);
    free(here);
    return code;
}

static int add_keys(const struct arguments *arguments, json_t *request)
{
    struct key_file file;
    struct s3_keys keys;
    struct store_error error = {""};
    int code = read_key_file(arguments, "--keys", &file);
    if (code != EXIT_DONE)
        return code;
    if (s3_keys_parse((struct bytes){file.text, file.len}, &keys, &error) != OK)
        return complain("the file of --keys is wrong. %s", error.text);
    if (keys.token[0] && !file.can_be_read_again)
        return complain("keys with a session token expire, so --keys must name a regular file that "
                        "every node can read again");
    if (keys.token[0])
        return add_keys_file(request, option_value(arguments, "--keys"));
    json_object_set_new(request, "key_id", json_string(keys.key_id));
    json_object_set_new(request, "secret", json_string(keys.secret));
    return EXIT_DONE;
}

int s3_options_add(const struct arguments *arguments, json_t *object)
{
    int code = EXIT_DONE;
    for (size_t i = 0; parts[i] && code == EXIT_DONE; i++)
        code = add_text(object, parts[i] + 2, option_value(arguments, parts[i]));
    return code == EXIT_DONE && option_given(arguments, "--keys") ? add_keys(arguments, object)
                                                                  : code;
}

static int add_encryption_key(const struct arguments *arguments, json_t *request)
{
    struct key_file file;
    uint8_t key[S3_KEY_BYTES];
    char text[S3_KEY_TEXT];
    int code = read_key_file(arguments, "--encryption-key", &file);
    if (code != EXIT_DONE)
        return code;
    if (!s3_key_parse((struct bytes){file.text, file.len}, key))
        return complain("the file of --encryption-key must have 64 hexadecimal digits");
    return add_text(request, "encryption_key", hex_print(key, sizeof key, text));
}

static void add_encryption(const struct arguments *arguments, enum verb verb, json_t *request)
{
    bool plain = option_given(arguments, "--no-encryption");
    bool encrypts = (verb == ADD && !plain) || option_given(arguments, "--encryption-key");
    if (encrypts || plain)
        json_object_set_new(request, "encrypt", json_boolean(encrypts));
}

/* Contracts take capitals for small letters, so names do. */
static int fill_request(const struct arguments *arguments, json_t *request)
{
    char *name = arguments->word_count ? allocated(strdup(arguments->words[0])) : NULL;
    for (char *at = name; at && *at; at++)
        *at = (char)tolower((unsigned char)*at);
    int code = add_text(request, "name", name);
    free(name);
    if (option_given(arguments, "--force"))
        json_object_set_new(request, "force", json_true());
    if (code == EXIT_DONE)
        code = s3_options_add(arguments, request);
    if (code == EXIT_DONE && option_given(arguments, "--encryption-key"))
        code = add_encryption_key(arguments, request);
    return code;
}

/* --- the answer --- */

static void print_stores(const json_t *stores)
{
    static const char *const heads[] = {"NAME",   "ENDPOINT", "REGION",
                                        "BUCKET", "VOLUMES",  "ENCRYPTED"};
    struct table table = {.columns = 6};
    struct text list = {0};
    for (size_t i = 0; i < json_array_size(stores); i++) {
        const json_t *store = json_array_get(stores, i);
        const json_t *volumes = json_object_get(store, "volumes");
        const char *prefix = answer_text(store, "prefix");
        text_clear(&list);
        for (size_t j = 0; j < json_array_size(volumes); j++) {
            const char *name = json_string_value(json_array_get(volumes, j));
            text_add(&list, "%s%s", j ? ", " : "", name ? name : "");
        }
        table_cell(&table, "%s", answer_text(store, "name"));
        table_cell(&table, "%s", answer_text(store, "endpoint"));
        table_cell(&table, "%s", answer_text(store, "region"));
        table_cell(&table, "%s%s%s", answer_text(store, "bucket"), prefix[0] ? "/" : "", prefix);
        table_cell(&table, "%s", list.len ? list.data : "-");
        table_cell(&table, "%s", json_get_true(store, "encrypted") ? "yes" : "no");
    }
    text_free(&list);
    if (json_array_size(stores))
        table_print(&table, heads);
    else
        printf("the cell has no S3 store; see: pactfs s3 --help\n");
}

static void print_definition(enum verb verb, const json_t *answer)
{
    const char *name = answer_text(answer, "name");
    bool encrypted = json_get_true(answer, "encrypted");
    printf("s3(%s) works, and keeps its objects in %s/%s/%s\n", name,
           answer_text(answer, "endpoint"), answer_text(answer, "bucket"),
           answer_text(answer, "folder"));
    if (encrypted && verb == ADD)
        say_hint("they are encrypted; keep the key outside the cell: pactfs s3 key %s\n", name);
    if (!encrypted && strncmp(answer_text(answer, "endpoint"), "http:", 5) == 0)
        printf("with http://, the files' contents cross the network unencrypted\n");
    if (answer_text(answer, "keys_file")[0])
        printf("every node reads the keys from %s; renew them there\n",
               shell_word(answer_text(answer, "keys_file")));
    if (json_object_get(answer, "hides_deleted"))
        printf("deleted objects stay as hidden versions, so let a lifecycle rule expire noncurrent "
               "versions: %s\n",
               answer_text(answer, "hides_deleted"));
}

static void print_result(enum verb verb, const json_t *answer)
{
    if (verb == LIST)
        print_stores(json_object_get(answer, "stores"));
    else if (verb == REMOVE)
        printf("removed s3(%s)\n", answer_text(answer, "name"));
    else if (verb == KEY)
        printf("%s\n", answer_text(answer, "key"));
    else
        print_definition(verb, answer);
}

static int ask(const struct arguments *arguments, const struct cell_home *home, enum verb verb)
{
    static const char *const requests[] = {"s3-create", "s3-change", "s3-list", "s3-remove",
                                           "s3-key"};
    json_t *request = cell_request(requests[verb], NULL, NULL);
    int code = fill_request(arguments, request);
    if (code != EXIT_DONE) {
        json_decref(request);
        return code;
    }
    add_encryption(arguments, verb, request);
    json_t *answer = cell_ask(home, dry_run_request(arguments, request),
                              verb == LIST || verb == KEY ? CELL_ASK_MS : CHANGE_MS);
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "%s s3(%s)%s", verb == SET ? "change" : "remove",
                              arguments->words[0],
                              option_given(arguments, "--force")
                                  ? " without a check, so files may become unreadable"
                                  : "; every file stays readable");
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    print_result(verb, answer);
    json_decref(answer);
    return EXIT_DONE;
}

static int define(const struct arguments *arguments, enum verb verb)
{
    int code = check_definition(arguments, verb);
    if (code != EXIT_DONE)
        return code;
    struct cell_home *home = cell_home_find(arguments, NULL);
    code = home ? ask(arguments, home, verb) : EXIT_FAILED;
    free(home);
    return code;
}

int command_s3_create(const struct arguments *arguments)
{
    return define(arguments, ADD);
}

int command_s3_set(const struct arguments *arguments)
{
    return define(arguments, SET);
}

int command_s3_list(const struct arguments *arguments, const struct cell_home *home)
{
    return ask(arguments, home, LIST);
}

int command_s3_key(const struct arguments *arguments, const struct cell_home *home)
{
    return ask(arguments, home, KEY);
}

int command_s3_delete(const struct arguments *arguments, const struct cell_home *home)
{
    return ask(arguments, home, REMOVE);
}
