/* SPDX-License-Identifier: MIT
 *
 * cluster_cold.c: see cluster_cold.h.
 */
#include "sim/cluster/cluster_cold.h"

#define MS       UINT64_C(1000000)
#define AFTER_NS (100 * MS)
#define TURN_NS  (2000 * MS)

bool cluster_cold_refuses(const struct scenario *s, uint64_t domains)
{
    uint64_t data = scenario_option_number(s, "cold-data", 0);
    uint64_t parity = scenario_option_number(s, "chunks", 0) - 1;
    return data && (parity < 1 || parity > COLD_PARITY_MAX || data > COLD_FRAGMENTS_MAX - parity ||
                    data + parity > domains);
}

void cluster_cold_init(struct cluster_cold *cold, const struct scenario *s)
{
    uint32_t data = (uint32_t)scenario_option_number(s, "cold-data", 0);
    uint32_t parity = (uint32_t)scenario_option_number(s, "chunks", 0) - 1;
    cold->s3.fail_per_mille = (uint32_t)scenario_option_number(s, "cold-s3", 0);
    if (cold->s3.fail_per_mille)
        cold->policies[cold->count++] =
            (struct cold_policy){.kind = COLD_S3, .store = "sim", .after_ns = AFTER_NS};
    if (data)
        cold->policies[cold->count++] = (struct cold_policy){
            .kind = COLD_RS, .data = data, .parity = parity, .after_ns = AFTER_NS};
    cold->count += cold->count != 1; /* COLD_NONE */
}

struct cold_policy cluster_cold_policy(const struct cluster_cold *cold, uint64_t now_ns)
{
    return cold->policies[cold->healed ? 0 : now_ns / TURN_NS % cold->count];
}

void cluster_cold_heal(struct cluster_cold *cold)
{
    cold->healed = true;
    cold->policies[0].after_ns = 0; /* after jumps of the clocks, ids may lie in the future */
    cold->s3.fail_per_mille = 0;
}

const char *cluster_cold_fault(const struct cluster_cold *cold, const uint8_t volume[16],
                               const struct chunk_record *record)
{
    enum cold_kind kind = cold->policies[0].kind;
    char key[BUCKET_KEY_MAX];
    if (cold->healed && kind != COLD_NONE && record->length &&
        record->encoding != (kind == COLD_RS ? CHUNK_CODED : CHUNK_IN_S3))
        return "an old chunk does not become cold";
    if (record->encoding != CHUNK_IN_S3)
        return NULL;
    bucket_key(volume, (struct chunk_name){record->id, record->object}, key);
    const struct sim_object *object = sim_s3_find(&cold->s3, record->store, key);
    bool whole = object && object->len == (size_t)chunk_copy_pages(record) * CHUNK_FRAME &&
                 chunk_frames_verify(&(struct chunk_place){volume, record->id, 0},
                                     (struct bytes){object->data, object->len});
    return whole ? NULL : "an object is missing or damaged";
}

const char *cluster_cold_stray(const struct cluster_cold *cold, const uint8_t volume[16],
                               struct store *store)
{
    for (uint32_t i = 0; i < cold->s3.count; i++) {
        struct chunk_record record;
        struct chunk_name name;
        if (!bucket_key_parse(volume, cold->s3.objects[i].key, &name) ||
            chunk_record_get(store, name.chunk, &record) != OK || record.object != name.copy)
            return "the S3 store keeps an object that no record lists";
    }
    return NULL;
}
