/* SPDX-License-Identifier: MIT
 *
 * reports.c: the reader of reports, and the diagnosis of whatever it has read. Mutated JSON rarely
 * parses, so the input chooses each member's value, by the schema.
 */
#include "fuzz.h"

#include "core/base/assert.h"
#include "core/cell/diagnosis/diagnosis.h"
#include "node/report_json.h"

#define PICK(input, values) (values)[next(input) % (sizeof(values) / sizeof *(values))]

struct input {
    const uint8_t *data;
    size_t left;
};

static unsigned next(struct input *input)
{
    if (!input->left)
        return 0;
    input->left--;
    return *input->data++;
}

static json_t *any_value(struct input *input, bool is_text)
{
    static const json_int_t numbers[] = {1, 2,  3,          0,  1,         2,
                                         3, 30, 1800000000, -1, INT64_MAX, INT64_MIN};
    static const char *const texts[] = {"n1",
                                        "n2",
                                        "v",
                                        "",
                                        "%s",
                                        "preset = strong",
                                        "preset = mirror\nwitness = n2",
                                        "preset = large",
                                        "preset = edge"};
    return is_text ? json_string(PICK(input, texts)) : json_integer(PICK(input, numbers));
}

static json_t *any_report(struct input *input, const struct report_schema *schema);

static json_t *any_member(struct input *input, const struct report_member *member)
{
    size_t words = 1;
    json_t *rows;
    switch (member->kind) {
    case HOLDS_FLAG:
    case HOLDS_MARK:
        return json_boolean(next(input) & 1);
    case HOLDS_WORD:
        while (member->words[words])
            words++;
        return json_string(member->words[next(input) % words]);
    case HOLDS_PART:
    case HOLDS_PART_OR_NULL:
        return any_report(input, member->of());
    case HOLDS_NODES:
    case HOLDS_TEXTS:
    case HOLDS_ROWS:
        rows = json_array();
        for (unsigned count = next(input) % 4; count > 0; count--)
            json_array_append_new(rows, member->of ? any_report(input, member->of())
                                                   : any_value(input, member->kind == HOLDS_TEXTS));
        return rows;
    default:
        return any_value(input, member->kind == HOLDS_TEXT || member->kind == HOLDS_NAME);
    }
}

/* Some members are missing, and a few have another type. */
static json_t *any_report(struct input *input, const struct report_schema *schema)
{
    json_t *object = json_object();
    const unsigned density = next(input);
    for (size_t i = 0; i < schema->count; i++) {
        const unsigned choice = next(input);
        if (choice == UINT8_MAX)
            json_object_set_new(object, schema->members[i].key, any_value(input, density & 1));
        else if (choice > density)
            json_object_set_new(object, schema->members[i].key,
                                any_member(input, &schema->members[i]));
    }
    return object;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    json_auto_t *json = any_report(&(struct input){data, size}, cell_facts_schema());
    struct cell_facts *facts = REPORT_OF(cell_facts, json, &arena);
    json_auto_t *written = REPORT_WRITE(cell_facts, facts);
    json_auto_t *again = REPORT_WRITE(cell_facts, REPORT_OF(cell_facts, written, &arena));
    INVARIANT(json_equal(written, again));
    const struct diagnosis diagnosis = diagnose(facts, &arena);
    EACH_ROW (finding, diagnosis.findings)
        INVARIANT((*finding)->severity <= diagnosis.severity && (*finding)->text);
    for (const struct step *step = diagnosis.next; step; step = step->otherwise)
        INVARIANT(!step->loses || !step->otherwise);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    uint64_t state = number + 1;
    if (number >= 200)
        return 0;
    for (size_t i = 0; i < FUZZ_INPUT_MAX; i++) {
        state = state * UINT64_C(6364136223846793005) + 1;
        out[i] = (uint8_t)(state >> 56);
    }
    return FUZZ_INPUT_MAX;
}
