/* SPDX-License-Identifier: MIT
 *
 * lagging.c: see lagging.h.
 */
#include "cli/lagging.h"

#include <string.h>

#include "admin/mounts.h"
#include "admin/wait.h"
#include "core/cell/report/usage.h"
#include "core/contract/effects.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/report_json.h"

#define NAMED_MOST 20u

static bool has_word(const char *words, const char *word, size_t length)
{
    for (size_t one; *words; words += one + (words[one] == ' ')) {
        one = strcspn(words, " ");
        if (one == length && memcmp(words, word, length) == 0)
            return true;
    }
    return false;
}

/* Adds those of the client's settings that the contract does not have. */
static void add_differences(struct text *out, const char *settings, const char *wanted)
{
    const size_t before = out->len;
    const char *word = settings;
    for (size_t length; *word; word += length + (word[length] == ' ')) {
        length = strcspn(word, " ");
        if (!has_word(wanted, word, length))
            text_add(out, " %.*s", (int)length, word);
    }
    if (out->len == before) /* some schemes do not print write-through */
        text_add(out, " cache=write-through+invalidate");
}

/* A client that has never described itself may be of a release that does not follow. */
static bool lags(const struct client_report *client, const char *wanted)
{
    return client->settings ? strcmp(client->settings, wanted) != 0
                            : client->state.is == CLIENT_CONNECTED;
}

static json_t *describe(const struct client_report *client, const char *wanted)
{
    struct text text = {0};
    if (client->mount_point)
        text_add(&text, "The mount %s", client->mount_point);
    else
        text_add(&text, "A client");
    text_add(&text, " on %s", client->machine ? client->machine : "an unknown machine");
    if (client->settings) {
        text_add(&text, " still goes by");
        add_differences(&text, client->settings, wanted);
    } else {
        text_add(&text, " runs PactFS %s, which keeps the settings that it started with",
                 client->version ? client->version : "0.5 or earlier");
    }
    text_add(&text, client->settings && client->state.is != CLIENT_ACTIVE
                        ? ", until it is reachable again."
                    : is_no(client->mounted) ? ", until its program is restarted."
                                             : ". Unmount it, and mount it again.");
    json_t *sentence = json_name(text_string(&text));
    text_free(&text);
    return sentence;
}

struct own_mounts {
    const struct cell_home *home;
    const char *uuid, *wanted;
    json_t *sentences;
};

static void ask_mount(void *ctx, const struct mount_entry *entry)
{
    const struct own_mounts *own = ctx;
    struct client link;
    if (strcmp(entry->uuid, own->uuid) != 0 || !mounts_open(own->home->path, entry, &link))
        return;
    json_auto_t *status = client_ask(&link, "status", ANSWER_MS);
    client_close(&link);
    const struct client_report client = {.machine = "this machine",
                                         .mount_point = entry->dir,
                                         .state.is = CLIENT_ACTIVE,
                                         .settings = json_get_string(status, "settings")};
    if (lags(&client, own->wanted))
        json_array_append_new(own->sentences, describe(&client, own->wanted));
}

static json_t *ask_own_mounts(const struct cell_home *home, const char *uuid, const char *wanted)
{
    struct own_mounts own = {home, uuid, wanted, json_array()};
    mounts_each(home->path, ask_mount, &own);
    return own.sentences;
}

static json_t *ask_once(const struct cell_home *home, const char *uuid, const char *wanted)
{
    LOCAL_ARENA(arena);
    json_auto_t *answer = cell_ask(home, cell_request("volume-usage", "volume", uuid), CELL_ASK_MS);
    if (!answer_ok(answer))
        return ask_own_mounts(home, uuid, wanted);
    json_t *sentences = json_array();
    size_t count = 0;
    const struct usage_report *report = REPORT_OF(usage_report, answer, &arena);
    EACH_ROW (client, report->clients)
        if (lags(client, wanted) && ++count <= NAMED_MOST)
            json_array_append_new(sentences, describe(client, wanted));
    if (count > NAMED_MOST)
        json_array_append_new(sentences,
                              json_sprintf("So do %zu more clients; pactfs volume clients "
                                           "--json has their settings.",
                                           count - NAMED_MOST));
    return sentences;
}

json_t *lagging_clients(const struct cell_home *home, const char *uuid,
                        const struct contract *contract, uint32_t within_ms)
{
    char wanted[CLIENT_SETTINGS_MAX];
    json_t *sentences = ask_once(home, uuid, contract_client_settings(contract, wanted));
    for (struct wait wait = {.interval_ms = 200, .deadline_ms = within_ms};
         within_ms && json_array_size(sentences) && wait_next(&wait);) {
        json_decref(sentences);
        sentences = ask_once(home, uuid, wanted);
    }
    return sentences;
}
