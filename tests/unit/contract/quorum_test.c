/* SPDX-License-Identifier: MIT
 *
 * quorum_test.c: contracts of replicas that vote: what follows from the votes, what they rule out,
 * and that the promise counts them as they are.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/contract/contract.h"
#include "core/contract/explain.h"
#include "core/contract/traits.h"

static enum err parse(const char *text, struct contract *c, struct contract_fault *fault)
{
    memset(fault, 0, sizeof *fault);
    return contract_parse((struct bytes){(const uint8_t *)text, strlen(text)}, c, fault);
}

static struct contract legal(const char *text)
{
    struct contract c;
    struct contract_fault fault;
    if (parse(text, &c, &fault) != OK)
        fail_msg("'%s' says: %s", text, fault.text);
    return c;
}

static void votes_give_the_rest(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t replicas, witnesses, votes, write, read, least;
    } cases[] = {
        {"preset = mirror", 3, 1, 3, 2, 2, 1},
        {"preset = mirror\nwitness = 0", 3, 0, 3, 2, 2, 2},
        {"preset = strong\nreplicate = quorum", 3, 0, 3, 2, 2, 2},
        {"preset = strong\nread = quorum(1)\nreplicate = quorum", 3, 0, 3, 3, 1, 2},
        {"preset = mirror\nreplicas = 5", 5, 1, 5, 3, 3, 2},
        {"preset = mirror\nreplicas = 4", 4, 1, 4, 3, 2, 2},
        {"preset = mirror\nreplicas = 5\nwrite = quorum(4)", 5, 1, 5, 4, 2, 2},
        {"preset = mirror\nvotes = alpha:2 beta:1 gamma:1", 3, 1, 4, 3, 2, 1},
        {"preset = mirror\nvotes = alpha:2, beta:0\nwitness = gamma", 3, 1, 3, 2, 2, 1},
        {"preset = mirror\nvotes = a:15 b:1 c:1 d:1", 4, 1, 18, 10, 9, 2},
        {"preset = mirror\nwitness = 3", 5, 3, 5, 3, 3, 1},
        {"preset = mirror\nleast = 2\nfailover = 1s\nversions = write(7d)", 3, 1, 3, 2, 2, 2},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct contract c = legal(cases[i].text);
        print_message("%s\n", cases[i].text);
        assert_int_equal(c.replicate, REPLICATE_QUORUM);
        assert_int_equal(c.replicas, cases[i].replicas);
        assert_int_equal(c.witnesses, cases[i].witnesses);
        assert_int_equal(contract_votes(&c), cases[i].votes);
        assert_int_equal(c.write_votes, cases[i].write);
        assert_int_equal(c.read_votes, cases[i].read);
        assert_int_equal(c.least, cases[i].least);
        assert_int_equal(c.access, ACCESS_CACHE);
        assert_int_equal(c.server, SERVER_STATEFUL);
        assert_int_equal(c.cache, CACHE_INVALIDATE);
    }
    struct contract mirror = contract_of(PRESET_MIRROR), read = legal("preset = mirror");
    assert_memory_equal(&mirror, &read, sizeof mirror);
}

/* The text that release 0.2 stored for the preset. */
static void released_mirror_stays_as_it_is(void **state)
{
    (void)state;
    static const char stored[] =
        "preset = mirror\nreplicate = quorum\nreplicas = 3\nwitness = 1\nleast = 1\n"
        "read = quorum(2)\nwrite = quorum(2)\nshare = unix\naccess = remote\nfailover = 500ms\n"
        "replace = 10m\nversions = none\nserver = stateless\nmount = explicit\ndurable = "
        "answered\n";
    struct contract old = legal(stored);
    char text[CONTRACT_PRINT_MAX];
    contract_print(&old, text, sizeof text);
    assert_string_equal(text, stored);
}

static void write_back_is_asked_for(void **state)
{
    (void)state;
    assert_int_equal(legal("preset = strong\nreplicate = quorum").cache, CACHE_INVALIDATE);
    assert_int_equal(legal("preset = vm\nreplicate = quorum").durable, DURABLE_ANSWERED);
    assert_int_equal(legal("preset = mirror\ncache = write-back").cache, CACHE_WRITE_BACK);
}

static void names_votes(void **state)
{
    (void)state;
    struct contract c =
        legal("preset = mirror\nvotes = Alpha:2 beta:0 node-3.x:1\nwitness = Alpha");
    assert_int_equal(contract_votes_of(&c, "Alpha"), 2);
    assert_int_equal(contract_votes_of(&c, "beta"), 0);
    assert_int_equal(contract_votes_of(&c, "elsewhere"), 1);
    assert_string_equal(c.witness, "alpha");
    assert_int_equal(c.replace_ns, 0); /* nobody else has that name */
}

static void refuses(void **state)
{
    (void)state;
#define MIRROR "preset = mirror\n"
    static const struct {
        const char *text;
        uint32_t line;
        const char *says;
    } illegal[] = {
        {MIRROR "write = quorum(1)", 2, "'write = quorum(2)'"},
        {MIRROR "replicas = 4\nwrite = quorum(2)", 3, "'write = quorum(3)'"},
        {MIRROR "write = quorum(2)\nread = quorum(1)", 3, "'read = quorum(2)'"},
        {MIRROR "write = quorum(4)", 2, "'write = quorum(3)'"},
        {MIRROR "read = quorum(0)", 2, "'read = quorum(1)'"},
        {MIRROR "read = quorum", 2, "'read = quorum(2)'"},
        {MIRROR "read = primary", 2, "'read = quorum(2)'"},
        {MIRROR "write = all", 2, "'write = quorum(3)'"},
        {MIRROR "replicate = primary", 2, "'replicate = quorum'"},
        {MIRROR "server = stateless\naccess = cache", 3, "'access = remote'"},
        {MIRROR "server = stateless\ncache = write-back", 3, "leave it out"},
        {MIRROR "server = stateless\nshare = session", 3, "'share = unix'"},
        {MIRROR "server = stateless\nisolate = 2pl", 3, "transactions need state"},
        {MIRROR "durable = synced", 2, "'durable = on-ack'"},
        {MIRROR "least = 3", 2, "'min-replicas = 2'"},
        {MIRROR "replicas = 2", 2, "'replicas = 3'"},
        {MIRROR "replicas = 3\nvotes = a:1 b:1 c:1 d:1", 2, "'replicas = 4'"},
        {MIRROR "votes = 3", 2, "votes = alpha:2"},
        {MIRROR "votes = alpha", 2, "votes = alpha:2"},
        {MIRROR "votes = alpha:", 2, "votes = alpha:2"},
        {MIRROR "votes = :2", 2, "votes = alpha:2"},
        {MIRROR "votes = 7:2", 2, "votes = alpha:2"},
        {MIRROR "votes = alpha:16", 2, "'alpha:15'"},
        {MIRROR "votes = alpha:1 alpha:2", 2, "twice"},
        {MIRROR "votes = a:0 b:0 c:0", 2, "no replica has a vote"},
        {MIRROR "votes = a:1 b:1 c:1 d:1 e:1 f:1 g:1 h:1 i:1 j:1 k:1 l:1 m:1 n:1 o:1 p:1 q:1", 2,
         "more than 16"},
        {MIRROR "votes = a:1 b:1 c:1 d:1 e:1 f:1 g:1 h:1 i:1 j:1 k:1 l:1 m:1 n:1 o:1 p:1\n"
                "witness = q",
         2, "at most 16"},
        {MIRROR "witness = 15", 2, "'witness = 14'"},
        {MIRROR "witness = alpha beta", 2, "'witness = 1'"},
        {MIRROR "votes = gamma:0\nwitness = gamma", 3, "'witness = 0'"},
        {MIRROR "witness = gamma\nreplace = 10m", 3, "'replace = never'"},
        {MIRROR "failover = 10s\nreplace = 5s", 3, "'replace = 10s'"},
        {"preset = strong\nvotes = alpha:2", 2, "replicate = quorum"},
        {"replicate = quorum", 1, "'replicate = primary'"},
    };
    struct contract_fault fault;
    struct contract c;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        if (parse(illegal[i].text, &c, &fault) == OK)
            fail_msg("'%s' is taken", illegal[i].text);
        if (fault.line != illegal[i].line || !strstr(fault.text, illegal[i].says))
            fail_msg("'%s' says, at line %u: %s", illegal[i].text, fault.line, fault.text);
    }
}

static void comes_back(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "preset = mirror",
        "preset = strong\nreplicate = quorum\nreplicas = 5",
        "preset = mirror\nvotes = alpha:2 beta:1\nwitness = gamma\nread = quorum(1)",
    };
    char text[CONTRACT_PRINT_MAX], name[CONTRACT_NODE_MAX], most[2048] = "preset = mirror\nvotes =";
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct contract before = legal(texts[i]), after;
        contract_print(&before, text, sizeof text);
        after = legal(text);
        assert_memory_equal(&before, &after, sizeof before);
    }
    memset(name, 'n', sizeof name - 1);
    name[sizeof name - 1] = 0;
    for (char i = 0; i < (char)GROUP_MAX; i++) {
        name[0] = (char)('a' + i);
        snprintf(most + strlen(most), sizeof most - strlen(most), " %s:15", name);
    }
    snprintf(most + strlen(most), sizeof most - strlen(most), "\nwitness = %s\n", name);
    struct contract before = legal(most), after;
    contract_print(&before, text, sizeof text);
    after = legal(text);
    assert_memory_equal(&before, &after, sizeof before);
}

static void words_move_the_votes(void **state)
{
    (void)state;
    struct contract before = contract_of(PRESET_MIRROR), after;
    struct contract_fault fault;
    char text[CONTRACT_PRINT_MAX];
    static const char *const five[] = {"replicas=5", NULL}, *const late[] = {"replace=1h", NULL};
    size_t len = contract_print(&before, text, sizeof text);
    struct bytes bytes = {(const uint8_t *)text, len};
    assert_int_equal(contract_compose(bytes, five, &after, &fault), OK);
    assert_int_equal(after.write_votes, 3);
    assert_int_equal(contract_change_legal(&before, &after, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'replicas'"));
    assert_int_equal(contract_compose(bytes, late, &after, &fault), OK);
    assert_int_equal(contract_change_legal(&before, &after, &fault), OK);
    after = before;
    after.read_votes = 3;
    assert_int_equal(contract_change_legal(&before, &after, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'read'"));
    after = contract_of(PRESET_STRONG);
    assert_int_equal(contract_change_legal(&before, &after, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'preset'"));
}

struct heard {
    char all[16384];
    uint32_t topics;
};

static void hear(void *ctx, enum explain_topic topic, const char *sentence)
{
    struct heard *h = ctx;
    h->topics |= UINT32_C(1) << topic;
    snprintf(h->all + strlen(h->all), sizeof h->all - strlen(h->all), "%s\n", sentence);
}

static void explains(void **state)
{
    (void)state;
    static const struct {
        const char *text, *must[5], *never;
    } cases[] = {
        {"preset = mirror",
         {"latest write", "2 of 3 votes", "Any 1 of the 3 replicas", "on 1 disk only",
          "1 of the replicas is a witness"},
         "any 1 may be lost"},
        {"preset = mirror",
         {"pactfs txn", "for 250ms at most", "not only fsync", "on all their disks"},
         "write-back"},
        {"preset = mirror\ncache = write-back",
         {"When fsync returns", "longer than 1m", "for another 500ms"},
         "not only fsync"},
        {"preset = mirror\nserver = stateless", {"cache nothing"}, "under leases"},
        {"preset = mirror\nleast = 2",
         {"on 2 disks at least", "failure of some replicas blocks calls", "any 1 may be lost"},
         "disk only"},
        {"preset = mirror\nreplicas = 5\nwitness = 0",
         {"on 3 disks", "Any 2 of the 5", "any 2 may be lost", "3 of 5 votes, and 3 replicas"},
         "witness ="},
        {"preset = mirror\nreplicas = 5",
         {"on 2 disks", "Any 2 of the 5", "any 1 may be lost", "on 2 disks only"},
         "each read asks for 2"},
        {"preset = mirror\nreplicas = 5", {"The others follow"}, "on all their disks"},
        {"preset = mirror\nreplicas = 5\nleast = 1",
         {"on 2 disks at least (min-replicas = 1)", "Any 2 of the 5"},
         "on 3 disks"},
        {"preset = mirror\nvotes = alpha:3 beta:1\nwitness = gamma",
         {"3 of 5 votes", "gamma is a witness", "failure of some replicas", "replace = never"},
         "without a noticeable pause"},
        {"preset = mirror\nwitness = 0\nwrite = quorum(3)",
         {"each read asks for 1", "on 3 disks", "failure of some replicas"},
         "disks only"},
    };
    static struct heard h;
    struct explain_replica replicas[] = {{.node = "alpha", .part = "primary"},
                                         {.node = "beta", .part = "away", .away_ms = 60000}};
    struct explain_state s = {
        .running = true, .serves = true, .writes = true, .replicas = replicas, .replica_count = 2};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct contract c = legal(cases[i].text);
        memset(&h, 0, sizeof h);
        explain(&c, &s, hear, &h);
        assert_int_equal(h.topics, (1u << EXPLAIN_TOPICS) - 1);
        assert_non_null(strstr(h.all, "Experimental"));
        assert_non_null(strstr(h.all, "beta has not answered for 60 s"));
        for (size_t k = 0; k < 5 && cases[i].must[k]; k++)
            if (!strstr(h.all, cases[i].must[k]))
                fail_msg("%s: never says '%s' in:\n%s", cases[i].text, cases[i].must[k], h.all);
        if (strstr(h.all, cases[i].never))
            fail_msg("%s: says '%s' in:\n%s", cases[i].text, cases[i].never, h.all);
        memset(&h, 0, sizeof h);
        explain_brief(&c, &s, hear, &h);
        assert_non_null(strstr(h.all, "latest write"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(votes_give_the_rest),
        cmocka_unit_test(released_mirror_stays_as_it_is),
        cmocka_unit_test(write_back_is_asked_for),
        cmocka_unit_test(names_votes),
        cmocka_unit_test(refuses),
        cmocka_unit_test(comes_back),
        cmocka_unit_test(words_move_the_votes),
        cmocka_unit_test(explains),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
