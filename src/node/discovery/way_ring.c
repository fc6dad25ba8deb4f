/* SPDX-License-Identifier: MIT
 *
 * way_ring.c: the cell's addresses from the Chord ring that it has joined. The machine enters the
 * ring at other cells (ring_file.h), and accepts only records that its own cell has signed.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "io/dns/dns.h"
#include "io/os/clock.h"
#include "io/tls/signer.h"
#include "node/cell_file.h"
#include "node/discovery/ring_file.h"
#include "node/discovery/search.h"
#include "node/home.h"

#define CALL_MS   1000u
#define LOOKUP_MS 4000u
#define TTL_S     60u

struct ring_search {
    const struct way_question *question;
    struct way_answers *answers; /* or NULL */
    const uint8_t *subject;      /* NULL: the cell */
    struct ring_location found;  /* of the record `reported` */
    struct signer *signer;
    uint8_t token[RING_TOKEN], authority[SIGN_KEY];
    bool loopback;     /* the cell runs on this machine alone, and so may the others */
    uint64_t reported; /* the number of the last record whose addresses were passed on */
    struct ring_lookup lookup;
    struct ring_message request, reply;
    struct cell_file file;
};

static bool is_stopped(const struct way_question *question)
{
    return question->stop > 0 &&
           poll(&(struct pollfd){.fd = question->stop, .events = POLLIN}, 1, 0) > 0;
}

static void report(struct ring_search *search)
{
    const struct ring_record *record = &search->lookup.record;
    if (!record->len || record->number <= search->reported ||
        memcmp(ring_record_authority(record), search->authority, SIGN_KEY) != 0)
        return;
    search->reported = record->number;
    ring_record_location(record, &search->found);
    for (uint32_t i = 0; search->answers && i < search->found.address_count; i++)
        way_found(search->answers, search->found.addresses[i], TTL_S);
}

static void ask_member(struct ring_search *search, const struct ring_record *member)
{
    struct store_error error = {""};
    char whom[RECORD_NAME_MAX + 16];
    struct ring_peer_call call = {.request = ring_peer_request(search->token, &search->request),
                                  .timeout_ms = CALL_MS,
                                  .stop = search->question->stop,
                                  .trusted = search->loopback};
    ring_record_location(member, &call.to);
    json_t *answer = ring_peer_ask(&call, &error);
    bool valid = ring_peer_read(search->signer, answer, &search->reply);
    ring_lookup_reply(&search->lookup, valid ? &search->reply : NULL);
    report(search);
    snprintf(whom, sizeof whom, "the cell %s", call.to.name);
    if (search->answers)
        way_asked(search->answers, whom,
                  !answer                                   ? error.text
                  : !valid || search->reply.kind != RING_OK ? "no valid reply"
                  : search->request.kind == RING_FIND       ? "its neighbours on the ring"
                                                            : "no newer record");
    json_decref(answer);
}

/* False: the home's files give no way into the ring. */
static bool begin(struct ring_search *search, struct bytes contents)
{
    struct ring_record members[RING_CONTACTS];
    struct store_error error;
    char path[HOME_PATH_MAX + 16];
    struct cursor cursor = cursor_over(contents.data, contents.len);
    const uint8_t *token = get_bytes(&cursor, RING_TOKEN);
    uint32_t count = ring_members_get(search->signer, &cursor, members, RING_CONTACTS);
    snprintf(path, sizeof path, "%s/tls/ca.crt", search->question->home);
    if (!token || count == 0 || signer_certified_key(path, search->authority, &error) != OK ||
        cell_file_load(search->question->home, &search->file, &error) != OK)
        return false;
    memcpy(search->token, token, RING_TOKEN);
    search->loopback = search->file.node_count && !dns_address_sound(search->file.nodes[0].address);
    ring_lookup_begin(&search->lookup, RING_GET,
                      ring_key(search->signer, search->authority,
                               search->subject ? search->subject : search->file.uuid));
    ring_lookup_skip(&search->lookup, ring_member(search->signer, search->authority));
    for (uint32_t i = 0; i < count; i++)
        ring_lookup_add(&search->lookup, &members[i]);
    return true;
}

static bool look_up(const struct way_question *question, struct way_answers *answers,
                    const uint8_t *subject, struct ring_location *out)
{
    uint8_t buffer[RING_FILE_MAX];
    struct bytes contents = {buffer, 0};
    uint64_t end_ms = monotonic_ms() + LOOKUP_MS;
    if (question->home)
        contents = ring_file_read(question->home, buffer);
    if (contents.len == 0)
        return false; /* the cell is in no ring */
    struct ring_search *search = zalloc(sizeof *search);
    const struct ring_record *member;
    search->question = question;
    search->answers = answers;
    search->subject = subject;
    search->signer = signer_new();
    if (search->signer && begin(search, contents))
        while (monotonic_ms() < end_ms && !is_stopped(question) &&
               (member = ring_lookup_next(&search->lookup, &search->request)))
            ask_member(search, member);
    else if (answers)
        way_asked(answers, "the ring", "this machine knows no other member");
    bool found = search->reported != 0;
    *out = search->found;
    signer_free(search->signer);
    free(search);
    return found;
}

void way_ring(const struct way_question *question, struct way_answers *answers)
{
    struct ring_location last;
    look_up(question, answers, NULL, &last);
}

bool way_ring_find(const struct way_question *question, const uint8_t subject[16],
                   struct ring_location *out)
{
    return look_up(question, NULL, subject, out);
}
