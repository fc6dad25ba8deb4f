/* SPDX-License-Identifier: MIT
 *
 * explain.c: see explain.h for the law. The sentences are those of the contract's scheme:
 * explain_one.c, explain_primary.c.
 */
#include "core/contract/explain_private.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/base/assert.h"
#include "core/contract/rules.h"

static const struct {
    const char *name, *heading;
} topics[EXPLAIN_TOPICS] = {
    [EXPLAIN_SEE] = {"see", "Consistency: who sees a write, and when"},
    [EXPLAIN_DURABLE] = {"durable", "Durability: what is on the disk, and when"},
    [EXPLAIN_CRASH] = {"crash", "Crash recovery"},
    [EXPLAIN_LOSS] = {"loss", "Fault tolerance"},
    [EXPLAIN_PARTITION] = {"partition", "Network partitions"},
    [EXPLAIN_VERSIONS] = {"versions", "Snapshots and versions"},
    [EXPLAIN_PROOF] = {"proof", "How this was tested"},
    [EXPLAIN_NOW] = {"now", "Current state"},
};

const char *explain_topic_name(enum explain_topic topic)
{
    INVARIANT((unsigned)topic < EXPLAIN_TOPICS);
    return topics[topic].name;
}

const char *explain_topic_heading(enum explain_topic topic)
{
    INVARIANT((unsigned)topic < EXPLAIN_TOPICS);
    return topics[topic].heading;
}

void say(const struct speaker *s, const char *format, ...)
{
    char sentence[SENTENCE_MAX];
    va_list arguments;
    va_start(arguments, format);
    int n = vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    INVARIANT(n > 0 && (size_t)n < sizeof sentence);
    s->say(s->ctx, s->topic, sentence);
}

static void say_mount(struct speaker *s, const struct contract *contract)
{
    s->topic = EXPLAIN_SEE;
    if (contract->mount != MOUNT_EXPLICIT)
        say(s,
            "On every machine that runs pactfs mount --all, or pactfs-names.service, the volume is "
            "in /pactfs, below the name of its cell. It is mounted %s (mount = %s).",
            contract->mount == MOUNT_AUTO ? "when a program first goes there" : "from the start",
            contract_mount_name(contract->mount));
}

static void say_guests(struct speaker *s, const struct contract *contract)
{
    s->topic = EXPLAIN_SEE;
    if (contract->guests == GUESTS_READ)
        say(s, "Guests may read the volume (guests = read): machines that joined with a code of "
               "pactfs invite --guest, which may be published. They can read what is "
               "world-readable, and see a change within a few seconds.");
}

static void say_limits(struct speaker *s, const struct explain_state *state)
{
    s->topic = EXPLAIN_NOW;
    if (state->limits)
        say(s, "Quotas are set for users, groups or directories: a call that exceeds one gets an "
               "error (Disk quota exceeded). pactfs quota show lists them.");
}

void explain(const struct contract *contract, const struct explain_state *state,
             void (*callback)(void *ctx, enum explain_topic topic, const char *sentence), void *ctx)
{
    struct speaker s = {.say = callback, .ctx = ctx};
    say_mount(&s, contract);
    say_guests(&s, contract);
    scheme_of(contract)->explain(&s, contract, state);
    say_limits(&s, state);
}

void explain_brief(const struct contract *contract, const struct explain_state *state,
                   void (*callback)(void *ctx, enum explain_topic topic, const char *sentence),
                   void *ctx)
{
    struct speaker s = {.say = callback, .ctx = ctx};
    scheme_of(contract)->explain_brief(&s, contract, state);
}
