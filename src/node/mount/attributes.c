/* SPDX-License-Identifier: MIT
 *
 * attributes.c: see attributes.h.
 */
#include "node/mount/attributes.h"

#include "io/json.h"
#include "node/mount/mounting_private.h"

#define ASK_MS       1000u
#define ASK_EVERY_NS UINT64_C(500000000)

void attributes_of_state(void *ctx, struct fields *out)
{
    const struct mounting *mounting = OWNER(ctx, struct mounting, connection);
    fields_add_number(out, "failures", mounting->attributes.failures);
    fields_add_number(out, "hoarded", mounting->copy.state != COPY_NONE);
    fields_add_number(out, "disconnected", copy_host_alone(mounting));
    fields_add_number(out, "weak", mounting->connection.contract.sync != SYNC_ALWAYS);
}

static void took_labels(struct connection *connection, const json_t *answer)
{
    struct attributes *attributes = &OWNER(connection, struct mounting, connection)->attributes;
    struct text labels = {0}, word = {0};
    const char *key;
    json_t *value;
    if (!json_get_true(answer, "ok"))
        return;
    json_object_foreach(json_object_get(answer, "labels"), key, value)
    {
        text_clear(&word);
        text_add(&word, "%s=%s", key, json_is_string(value) ? json_string_value(value) : "");
        labels_change(&labels, word.data, NULL);
    }
    snprintf(attributes->labels, sizeof attributes->labels, "%s", text_string(&labels));
    text_free(&labels);
    text_free(&word);
}

/* Only while somebody reads the attribute, and between the connection's own questions. */
static void ask_for_labels(struct mounting *mounting)
{
    struct connection *connection = &mounting->connection;
    const uint64_t now = connection->env->ops->mono_ns(connection->env);
    if (connection->question.text || connection->closing || mounting->stopping ||
        now - mounting->attributes.labels_asked_ns < ASK_EVERY_NS)
        return;
    mounting->attributes.labels_asked_ns = now;
    location_ask(connection,
                 json_pack("{s:s, s:s}", "request", "labels", "node", connection->file->self),
                 ASK_MS, took_labels);
}

static bool answers_reads(const struct connection *connection)
{
    struct remote_status status = {0};
    const uint32_t node = connection->file->node;
    bool has_replica = false;
    if (connection->stack.remote)
        remote_status(connection->stack.remote, &status);
    for (uint32_t i = 0; i < connection->replica_count; i++)
        has_replica |= connection->replicas[i] == node;
    return status.view.primary == node ||
           (has_replica && (contract_reads_any(&connection->contract) ||
                            contract_reads_here(&connection->contract)));
}

void attributes_of_node(void *ctx, struct fields *out)
{
    struct mounting *mounting = OWNER(ctx, struct mounting, connection);
    fields_add(out, "node", mounting->connection.file->self);
    fields_add(out, "volume", mounting->connection.volume);
    if (mounting->relay_listener)
        fields_add(out, "relay", service_listener_name(mounting->relay_listener));
    if (mounting->txn_listener)
        fields_add(out, "transactions", service_listener_name(mounting->txn_listener));
    if (!mounting->connection.file->node)
        return;
    fields_add(out, "labels", mounting->attributes.labels);
    fields_add_number(out, "near", answers_reads(&mounting->connection));
    ask_for_labels(mounting);
}
