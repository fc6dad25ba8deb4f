/* SPDX-License-Identifier: MIT
 *
 * proof.c: see proof.h.
 */
#include "node/client/proof.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/client/connection.h"

#define CALL_MS    4000u
#define ASKERS_MAX (4 * GROUP_MAX)

struct asker {
    uint32_t node;
    uint64_t poll;
};

struct proof {
    struct ring_location target;
    json_t *question; /* "user" and "grants" are what the old cell gives it, if they are there */
    struct asker askers[ASKERS_MAX];
    uint32_t asker_count;
    pthread_t thread;
    int stop;
    atomic_bool over;
    /* the thread's, until `over` */
    struct connection *there;
    char *request, *answer;
    enum err err;
    struct store_error why;
};

static void tell(struct connection *connection, struct asker asker, const char *why)
{
    json_t *answer = json_pack("{s:s, s:I, s:b, s:o}", "request", "migration-follows", "poll",
                               (json_int_t)asker.poll, "can", !why[0], "why", json_name(why));
    char *text = allocated(json_dumps(answer, JSON_COMPACT));
    const struct message call = {.kind = MESSAGE_CALL, .call.text = bytes_from(text)};
    /* If it is lost, the move is refused, and can be tried again. */
    (void)wire_send(connection->net, asker.node, &call, NULL, 0, &connection->arena);
    free(text);
    json_decref(answer);
}

/* --- the call --- */

static void *call_new_cell(void *ctx)
{
    struct proof *proof = ctx;
    const struct connection *there = proof->there;
    const char *addresses[CELL_NODES_MAX + 1] = {NULL};
    for (uint32_t i = 0; i < there->file->node_count && i < CELL_NODES_MAX; i++)
        addresses[i] = there->file->nodes[i].address;
    const struct transport_call call = {.dir = there->tls,
                                        .name = there->certificate,
                                        .addresses = addresses,
                                        .text = proof->request,
                                        .timeout_ms = CALL_MS,
                                        .stop = proof->stop};
    proof->err = transport_call(&call, &proof->answer, &proof->why);
    atomic_store(&proof->over, true);
    return NULL;
}

static void proof_free(struct proof *proof)
{
    if (proof->stop >= 0)
        close(proof->stop);
    connection_free(proof->there);
    free(proof->there);
    json_decref(proof->question);
    free(proof->request);
    free(proof->answer);
    free(proof);
}

static bool start_thread(struct proof *proof)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* signals are for the program's own threads */
    bool started =
        proof->stop >= 0 && pthread_create(&proof->thread, NULL, call_new_cell, proof) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return started;
}

/* NULL, with a sentence. */
static struct proof *proof_begin(const struct connection *connection,
                                 const struct ring_location *target, json_t *question,
                                 struct store_error *why)
{
    struct connection *there = forward_open(connection, target, why);
    if (!there)
        return NULL;
    struct proof *proof = zalloc(sizeof *proof);
    char uuid[33];
    record_uuid_print(target->subject, uuid);
    json_t *request = json_pack("{s:s, s:s}", "request", "migration-access", "uuid", uuid);
    proof->target = *target;
    proof->question = json_incref(question);
    proof->there = there;
    proof->request = allocated(json_dumps(request, JSON_COMPACT));
    proof->stop = eventfd(0, EFD_CLOEXEC);
    json_decref(request);
    if (start_thread(proof))
        return proof;
    proof_free(proof);
    err_say(why, ERR_NOMEM, "it has no resources to start a thread. Try again");
    return NULL;
}

/* --- its result --- */

/* The first grant of the old cell that the new one lacks, or NULL. */
static const json_t *missing_grant(const struct proof *proof, const json_t *answer)
{
    const json_t *had = json_object_get(proof->question, "grants");
    const json_t *has = json_object_get(answer, "grants");
    for (size_t i = 0; i < json_array_size(had); i++) {
        size_t at = 0;
        while (at < json_array_size(has) &&
               !json_equal(json_array_get(had, i), json_array_get(has, at)))
            at++;
        if (at == json_array_size(has))
            return json_array_get(had, i);
    }
    return NULL;
}

static enum err check_grants(const struct connection *connection, const json_t *answer,
                             struct store_error *why)
{
    const struct proof *proof = connection->forward.proof;
    const json_t *grant = missing_grant(proof, answer);
    const char *directory = json_get_string(grant, "directory");
    const char *machine = json_get_string(answer, "machine");
    struct text path = {0}, word = {0};
    if (!grant)
        return OK;
    text_add(&path, "%s", connection->volume);
    if (directory && directory[0])
        text_add(&path, "/%s", directory);
    text_add_shell(&word, path.data);
    err_say(why, ERR_ACCES,
            "it lacks a grant in the cell '%s'. Run there: pactfs grant create %.250s --machine "
            "%s%s%s",
            proof->target.name, word.data, machine ? machine : "NAME",
            json_get_true(grant, "read_only") ? " --read-only" : "",
            json_get_true(grant, "root_squash") ? " --root-squash" : "");
    text_free(&path);
    text_free(&word);
    return ERR_ACCES;
}

static enum err judge(const struct connection *connection, const json_t *answer,
                      struct store_error *why)
{
    const struct proof *proof = connection->forward.proof;
    const json_t *user = json_object_get(proof->question, "user");
    const char *cell = proof->target.name, *error = json_get_string(answer, "error");
    long long uid = connection->uid;
    if (proof->err != OK)
        return err_say(why, proof->err,
                       "it cannot connect to the cell '%s' (%.250s). Repair the network; or run "
                       "%s there, and here: pactfs join CODE NEW-HOME",
                       cell, proof->why.text, certificate_invite(connection).text);
    if (!json_get_true(answer, "ok"))
        return err_say(why, ERR_PERM, "the cell '%s' refuses it: %.400s", cell, error ? error : "");
    if (json_is_object(user) && !json_equal(user, json_object_get(answer, "user")))
        return err_say(why, ERR_PERM,
                       "user %lld has other groups in the cell '%s'. Give the user the same groups "
                       "on its nodes, and then run there: %s",
                       uid, cell, certificate_invite(connection).text);
    return check_grants(connection, answer, why);
}

void proof_stop(struct connection *connection)
{
    struct proof *proof = connection->forward.proof;
    if (!proof)
        return;
    INVARIANT(eventfd_write(proof->stop, 1) == 0);
    pthread_join(proof->thread, NULL);
    proof_free(proof);
    connection->forward.proof = NULL;
}

void proof_tick(struct connection *connection)
{
    const struct proof *proof = connection->forward.proof;
    struct store_error why = {""};
    if (!proof || !atomic_load(&proof->over))
        return;
    json_t *answer = proof->err == OK ? json_loads(proof->answer, 0, NULL) : NULL;
    enum err err = judge(connection, answer, &why);
    INVARIANT((err == OK) == !why.text[0]);
    for (uint32_t i = 0; i < proof->asker_count; i++)
        tell(connection, proof->askers[i], why.text);
    json_decref(answer);
    proof_stop(connection);
}

void proof_asked(struct connection *connection, uint32_t from, const struct message *message)
{
    struct proof **proof = &connection->forward.proof;
    const struct asker asker = {from, message->serial};
    struct store_error why = {"it is busy with another move. Try again"};
    struct ring_location target;
    json_t *question =
        json_loadb((const char *)message->call.text.data, message->call.text.len, 0, NULL);
    if (!connection->closing && pointer_read(json_object_get(question, "can_follow"), &target)) {
        if (!*proof)
            *proof = proof_begin(connection, &target, question, &why);
        if (*proof && (*proof)->asker_count < ASKERS_MAX &&
            memcmp((*proof)->target.cell, target.cell, sizeof target.cell) == 0)
            (*proof)->askers[(*proof)->asker_count++] = asker;
        else
            tell(connection, asker, why.text);
    }
    json_decref(question);
}
