/* SPDX-License-Identifier: MIT
 *
 * contract_test.c: what is a contract, what is not, and that the promise names what matters.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/contract/contract.h"
#include "core/contract/duration.h"
#include "core/contract/explain.h"
#include "core/contract/keys.h"
#include "core/contract/nearest.h"
#include "core/contract/size.h"
#include "core/membership/view.h"

static enum err parse(const char *text, struct contract_fault *fault)
{
    struct contract c;
    memset(fault, 0, sizeof *fault);
    return contract_parse((struct bytes){(const uint8_t *)text, strlen(text)}, &c, fault);
}

static void accepts(void **state)
{
    (void)state;
    static const char *const legal[] = {
        "",
        "\n\n# nothing\n",
        "preset = local",
        "preset=local\r\n",
        "  preset\t=  local  # the one there is\nversions = none\nshare = unix\n",
        "replicate = primary\n",
        "preset = local\nreplicas = 1",
        "preset = strong",
        "preset = strong\nreplicas = 16\nleast = 16\nread = one\naccess = remote",
        "preset = strong\nread = one",
        "preset = strong\naccess = cache\ncache = write-through+invalidate",
        "preset = strong\ncache = write-back",
        "preset = strong\ncache = expire(1500ms)",
        "preset = strong\ndurable = synced",
        "preset = strong\ndurable = synced\naccess = remote",
        "preset = strong\nfailover = 500ms\nreplace = 500ms",
        "preset = strong\nfailover = 300s\nreplace = never",
        "preset = strong\nleast = 5\nreplicas = 5",
        "preset = strong\nsize = 100GiB",
        "size = 500mb",
        "size = 1.3 Gi",
        "size = unlimited",
        "preset = strong\nshare = session\nconflict = serial\nversions = close",
        "preset = offline",
        "preset = offline\napart = no\ncache = write-back",
        "preset = offline\ncache = write-back",
        "preset = strong\napart = yes",
        "preset = strong\napart = yes(30d)",
        "preset = edge\npropagate = rumour(2)\nreplicas = 16\nsize = 10G",
        "preset = edge\nreplicate = bayou",
        "preset = strong\nshare = session\nconflict = keep-both\ndurable = synced",
        "preset = strong\nshare = transaction\ncache = write-through+invalidate",
        "preset = strong\nshare = immutable\ncache = expire(5s)\nisolate = 2pl",
    };
    struct contract_fault fault;
    for (size_t i = 0; i < sizeof legal / sizeof *legal; i++)
        if (parse(legal[i], &fault) != OK)
            fail_msg("'%s' says: %s", legal[i], fault.text);
}

/* The same two lines as editors, spreadsheets and people write them. */
static void accepts_what_people_save(void **state)
{
    (void)state;
#define SAVED(text)            \
    {                          \
        text, sizeof(text) - 1 \
    }
    static const struct {
        const char *text;
        size_t len;
    } saved[] = {
        SAVED("preset = strong\nreplicas = 2"),
        SAVED("\xef\xbb\xbfpreset = strong\r\nreplicas = 2\r\n"),
        SAVED("preset = strong\rreplicas = 2\r"),
        SAVED("PRESET = Strong\nReplicas=2"),
        SAVED("\"preset\" = \"strong\"\n'replicas' = '2'  # two\n"),
        SAVED("\xff\xfep\0r\0e\0s\0e\0t\0=\0s\0t\0r\0o\0n\0g\0\r\0\n\0r\0e\0p\0l\0i\0c\0a\0s\0"
              "=\0002\0"),
        SAVED("\xfe\xff\0p\0r\0e\0s\0e\0t\0=\0s\0t\0r\0o\0n\0g\0\n\0r\0e\0p\0l\0i\0c\0a\0s\0=\0"
              "2"),
    };
#undef SAVED
    for (size_t i = 0; i < sizeof saved / sizeof *saved; i++) {
        struct contract c;
        struct contract_fault fault;
        struct bytes text = {(const uint8_t *)saved[i].text, saved[i].len};
        if (contract_parse(text, &c, &fault) != OK)
            fail_msg("text %zu, line %u: %s", i, fault.line, fault.text);
        assert_int_equal(c.preset, PRESET_STRONG);
        assert_int_equal(c.replicas, 2);
    }
}

static void refuses(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t line;
        const char *says;
    } illegal[] = {
        {"preset = stron", 1, "'preset = strong'"},
        {"preset = elephant", 1, "vm and large"},
        {"\n\npreset = elephant", 3, "the presets are local"},
        {"preset = stronk", 1, "'preset = strong'"},
        {"replicate = quorum", 1, "'replicate = primary'"},
        {"replicas = 3", 1, "preset strong keeps several"},
        {"preset = mirror\nreplicas = 1", 2, "needs the preset strong"},
        {"preset = strong\nreplicas = 0", 2, "'replicas = 1'"},
        {"preset = strong\nreplicas = 17", 2, "'replicas = 16'"},
        {"preset = strong\nreplicas = two", 2, "whole number"},
        {"preset = strong\nreplicas = -3", 2, "whole number"},
        {"preset = strong\nreplicas = 4294967299", 2, "whole number"},
        {"preset = strong\nleast = 4", 2, "'min-replicas = 3'"},
        {"preset = strong\nleast = 3\n\nreplicas = 2", 2, "'min-replicas = 2'"},
        {"preset = strong\nleast = 0", 2, "'least = 1'"},
        {"preset = strong\nread = on", 2, "'read = one'"},
        {"preset = strong\nread = quorum", 2, "choose primary or one"},
        {"preset = strong\nwrite = gossip", 2, "'write = primary'"},
        {"preset = strong\nread = one\naccess = cache", 3, "'access = remote'"},
        {"preset = strong\naccess = whole-file\nshare = unix", 2, "share = session"},
        {"preset = strong\ncache = expire", 2, "'cache = expire(5s)'"},
        {"preset = strong\ncache = expire()", 2, "'cache = expire(5s)'"},
        {"preset = strong\ncache = expire(5s", 2, "'cache = expire(5s)'"},
        {"preset = strong\ncache = expire(2h)", 2, "100ms to 1h"},
        {"preset = strong\naccess = remote\ncache = write-through+invalidate", 3,
         "nothing is cached"},
        {"preset = strong\ndurable = synced\ncache = write-back", 2, "write-through+invalidate'"},
        {"preset = strong\nfailover = 499ms", 2, "'failover = 500ms'"},
        {"preset = strong\nfailover = 301s", 2, "'failover = 5m'"},
        {"preset = strong\nfailover = 2", 2, "duration"},
        {"preset = strong\nfailover = 2 s", 2, "duration"},
        {"preset = strong\nfailover = never", 2, "duration"},
        {"preset = strong\nreplace = soon", 2, "never"},
        {"preset = strong\nreplace = 0s", 2, "'replace = 10m'"},
        {"preset = strong\nreplace = 9000h", 2, "duration"},
        {"preset = strong\nfailover = 10s\nreplace = 5s", 3, "'replace = 10s'"},
        {"preset = strong\nreplace = 1s", 2, "'replace = 2s'"},
        {"preset = strong\nversions = write", 2, "'versions = write(7d)'"},
        {"preset = strong\nversions = write()", 2, "'versions = write(7d)'"},
        {"preset = strong\nversions = write(367d)", 2, "a year at most"},
        {"preset = strong\nversions = write(10ms)", 2, "'versions = write(1s)'"},
        {"preset = strong\nversions = close()", 2, "'versions = close(30d)'"},
        {"preset = strong\nsnapshots = hourly*300 daily*7", 2, "'snapshots = hourly*193 daily*7'"},
        {"versions = write(7d)", 1, "'versions = none'"},
        {"preset = strong\nvotes = 3", 2, "leave it out"},
        {"least = 1", 1, "leave it out"},
        {"prest = local", 1, "did you mean 'preset'"},
        {"colour = blue", 1, "the keys are"},
        {"preset = local\nfailover = 2s", 2, "leave it out"},
        {"share = unix\nshare = unix", 2, "twice"},
        {"share = unix\npreset = local", 2, "first"},
        {"preset", 1, "KEY = VALUE"},
        {"= local", 1, "characters"},
        {"preset =", 1, "characters"},
        {"preset = l\001cal", 1, "printable"},
        {"preset = l\xc3\xb6kal", 1, "after 'preset = l' comes the character U+00F6"},
        {"# caf\xc3\xa9\npreset\xc2\xa0= strong", 2, "after 'preset' comes the character U+00A0"},
        {"preset = \xe2\x80\x9cstrong\xe2\x80\x9d", 1, "U+201C"},
        {"preset = l\xf6kal", 1, "after 'preset = l' comes a byte (0xf6)"},
    };
    struct contract_fault fault;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(parse(illegal[i].text, &fault), ERR_CONTRACT);
        assert_int_equal(fault.line, illegal[i].line);
        if (!strstr(fault.text, illegal[i].says))
            fail_msg("'%s' says: %s", illegal[i].text, fault.text);
    }
}

/* Each replica answers alone. */
static void refuses_what_needs_others(void **state)
{
    (void)state;
    static const char *const illegal[][2] = {
        {"preset = edge\nleast = 2", "never needs others; leave it out"},
        {"preset = edge\nreplace = 10m", "pactfs volume set"},
        {"preset = edge\nversions = write(7d)", "'versions = none'"},
        {"preset = edge\napart = yes", "give the machine one"},
        {"preset = edge\npropagate = rumour(0)", "1 in 1 to 9"},
    };
    struct contract_fault fault;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(parse(illegal[i][0], &fault), ERR_CONTRACT);
        if (!strstr(fault.text, illegal[i][1]))
            fail_msg("'%s' says: %s", illegal[i][0], fault.text);
    }
}

static void refuses_sharing(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t line;
        const char *says;
    } illegal[] = {
        {"share = session", 1, "'share = unix'"},
        {"preset = strong\nshare = sesion", 2, "'share = session'"},
        {"preset = strong\nconflict = ignore", 2, "leave it out"},
        {"preset = strong\nshare = transaction\nconflict = abort", 3, "leave it out"},
        {"preset = strong\nshare = session\nconflict = merge", 3, "choose abort, ignore,"},
        {"preset = strong\nshare = session\nread = one", 3, "'read = primary'"},
        {"preset = strong\nshare = session\naccess = remote", 3, "'access = cache'"},
        {"preset = strong\nshare = transaction\nisolate = 2pl", 3, "'isolate = optimistic'"},
        {"preset = strong\ncache = write-back\nshare = session", 2, "write-through+invalidate'"},
        {"preset = strong\nshare = session\ncache = expire(5s)", 3, "write-through+invalidate'"},
        {"preset = local\napart = yes", 2, "is always reachable"},
    };
    struct contract_fault fault;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(parse(illegal[i].text, &fault), ERR_CONTRACT);
        assert_int_equal(fault.line, illegal[i].line);
        if (!strstr(fault.text, illegal[i].says))
            fail_msg("'%s' says: %s", illegal[i].text, fault.text);
    }
}

static void refuses_hostile(void **state)
{
    (void)state;
    static char big[CONTRACT_TEXT_MAX + 1];
    struct contract_fault fault;
    memset(big, '\n', sizeof big);
    struct contract c;
    assert_int_equal(contract_parse((struct bytes){(uint8_t *)big, sizeof big}, &c, &fault),
                     ERR_CONTRACT);
    assert_int_equal(contract_parse((struct bytes){(uint8_t *)big, sizeof big - 1}, &c, &fault),
                     OK);
    memset(big, 'a', 1000);
    big[500] = '=';
    assert_int_equal(contract_parse((struct bytes){(uint8_t *)big, 1000}, &c, &fault),
                     ERR_CONTRACT);
    assert_int_equal(contract_parse((struct bytes){(const uint8_t *)"a\0b = c", 7}, &c, &fault),
                     ERR_CONTRACT);
}

static void same(const struct contract *a, const struct contract *b)
{
    assert_int_equal(a->preset, b->preset);
    assert_int_equal(a->read, b->read);
    assert_int_equal(a->access, b->access);
    assert_int_equal(a->cache, b->cache);
    assert_int_equal(a->share, b->share);
    assert_int_equal(a->conflict, b->conflict);
    assert_int_equal(a->replicas, b->replicas);
    assert_int_equal(a->least, b->least);
    assert_int_equal(a->failover_ns, b->failover_ns);
    assert_int_equal(a->replace_ns, b->replace_ns);
    assert_int_equal(a->versions, b->versions);
    assert_int_equal(a->apart, b->apart);
    assert_int_equal(a->away_ns, b->away_ns);
    assert_int_equal(a->versions_ns, b->versions_ns);
    assert_int_equal(a->mount, b->mount);
    assert_int_equal(a->guests, b->guests);
}

static void comes_back(const struct contract *a)
{
    char text[CONTRACT_PRINT_MAX];
    struct contract b;
    struct contract_fault fault;
    size_t len = contract_print(a, text, sizeof text);
    assert_int_equal(len, strlen(text));
    assert_int_equal(contract_parse((struct bytes){(uint8_t *)text, len}, &b, &fault), OK);
    same(a, &b);
}

static void round_trip(void **state)
{
    (void)state;
    struct contract c = contract_default();
    comes_back(&c);
    c = contract_of(PRESET_STRONG);
    comes_back(&c);
    c.cache = CACHE_INVALIDATE;
    comes_back(&c);
    c.share = SHARE_SESSION;
    c.conflict = CONFLICT_KEEP_BOTH;
    comes_back(&c);
    c.conflict = CONFLICT_ABORT;
    c.share = SHARE_IMMUTABLE;
    comes_back(&c);
    c.replicas = 7;
    c.least = 1;
    c.read = READ_ONE;
    c.access = ACCESS_REMOTE;
    c.failover_ns = 2500 * DURATION_MS;
    c.replace_ns = 0;
    comes_back(&c);
    c.replace_ns = DURATION_MAX;
    comes_back(&c);
    c.versions = VERSIONS_WRITE;
    c.versions_ns = 90 * DURATION_M;
    comes_back(&c);
    c.versions_ns = DURATION_MAX;
    comes_back(&c);
}

/* Nodes of the first release know `mount = explicit` only, and want to read just that. */
static void mounts(void **state)
{
    (void)state;
    struct contract c = contract_of(PRESET_STRONG);
    struct contract_fault fault;
    char text[CONTRACT_TEXT_MAX];
    contract_print(&c, text, sizeof text);
    assert_non_null(strstr(text, "\nmount = explicit\n"));
    c.mount = MOUNT_AUTO;
    comes_back(&c);
    c.mount = MOUNT_BOOT;
    comes_back(&c);
    assert_int_equal(parse("preset = local\nmount = auto", &fault), ERR_CONTRACT);
}

/* Nodes of the first release do not know the key, and need not read it where no guests may. */
static void guests(void **state)
{
    (void)state;
    static const enum contract_preset cells[] = {PRESET_STRONG, PRESET_MIRROR, PRESET_FAST_READ};
    struct contract_fault fault;
    char text[CONTRACT_TEXT_MAX];
    for (size_t i = 0; i < sizeof cells / sizeof *cells; i++) {
        struct contract c = contract_of(cells[i]);
        contract_print(&c, text, sizeof text);
        assert_null(strstr(text, "guests"));
        c.guests = GUESTS_READ;
        comes_back(&c);
    }
    assert_int_equal(parse("preset = strong\nguests = write", &fault), ERR_CONTRACT);
    assert_int_equal(parse("preset = local\nguests = read", &fault), ERR_CONTRACT);
}

static void refuses_apart(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t line;
        const char *says;
    } illegal[] = {
        {"preset = strong\nreplicate = quorum\napart = yes", 3, "each change needs votes"},
        {"preset = strong\napart = yes(5m)", 2, "at least an hour"},
        {"preset = strong\napart = yes(long)", 2, "is not a duration"},
        {"preset = offline\nread = one", 2, "is not legal with 'offline = yes'"},
        {"preset = offline\nshare = session", 2, "is not legal with 'offline = yes'"},
        {"preset = offline\naccess = remote", 2, "is not legal with 'offline = yes'"},
        {"preset = offline\nserver = stateless", 2, "is not legal with 'offline = yes'"},
        {"preset = offline\ndurable = synced", 2, "is not legal with 'offline = yes'"},
        {"preset = offline\ncache = expire(5s)", 2, "'cache = expire' is not legal with"},
    };
    struct contract_fault fault;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(parse(illegal[i].text, &fault), ERR_CONTRACT);
        assert_int_equal(fault.line, illegal[i].line);
        if (!strstr(fault.text, illegal[i].says))
            fail_msg("'%s' says: %s", illegal[i].text, fault.text);
    }
}

static void apart(void **state)
{
    (void)state;
    static const char *const words[] = {"apart=yes", NULL};
    struct contract_fault fault;
    char text[CONTRACT_TEXT_MAX];
    struct contract c = contract_of(PRESET_OFFLINE), before = contract_of(PRESET_STRONG);
    comes_back(&c);
    c.apart = false;
    c.away_ns = 0;
    comes_back(&c);
    contract_print(&before, text, sizeof text);
    assert_null(strstr(text, "apart")); /* nodes of the first release do not know the key */
    /* It comes to a volume that lives, and stays. */
    const struct bytes all = {(const uint8_t *)text, strlen(text)};
    assert_int_equal(contract_compose(all, words, &c, &fault), OK);
    assert_true(c.apart && c.cache == CACHE_WRITE_BACK); /* as before */
    assert_int_equal(contract_change_legal(&before, &c, &fault), OK);
    assert_int_equal(contract_change_legal(&c, &before, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "may still have changes to reintegrate"));
}

static void presets(void **state)
{
    (void)state;
    struct contract c = contract_of(PRESET_STRONG);
    enum contract_preset preset;
    assert_int_equal(c.replicas, 3);
    assert_int_equal(c.least, 2);
    assert_int_equal(c.failover_ns, UINT64_C(2000000000));
    assert_int_equal(c.replace_ns, UINT64_C(600000000000));
    assert_int_equal(c.read, READ_PRIMARY);
    for (unsigned i = 1; i <= GROUP_MAX; i++)
        assert_int_equal(contract_default_least(i), i - i / 2);
    assert_true(contract_preset_find("strong", &preset) && preset == PRESET_STRONG);
    assert_false(contract_preset_find("elephant", &preset));
}

static enum err compose(const char *text, const char *const *words, struct contract *c,
                        struct contract_fault *fault)
{
    memset(fault, 0, sizeof *fault);
    return contract_compose((struct bytes){(const uint8_t *)text, strlen(text)}, words, c, fault);
}

/* Words of the command line take the place of the file's lines. */
static void composes(void **state)
{
    (void)state;
    struct contract c;
    struct contract_fault fault;
    static const char *const two[] = {"replicas=2", "failover = 1s", NULL};
    assert_int_equal(compose("preset = strong\nreplicas = 5\n", two, &c, &fault), OK);
    assert_int_equal(c.replicas, 2);
    assert_int_equal(c.least, 1);
    assert_int_equal(c.failover_ns, DURATION_S);
    static const char *const preset[] = {"preset=strong", "least=1", NULL};
    assert_int_equal(compose("", preset, &c, &fault), OK);
    assert_int_equal(c.preset, PRESET_STRONG);
    assert_int_equal(c.least, 1);
    char text[CONTRACT_PRINT_MAX];
    static const char *const near[] = {"read=one", NULL}, *const asks[] = {"access=remote", NULL};
    c = contract_of(PRESET_STRONG);
    contract_print(&c, text, sizeof text);
    assert_int_equal(compose(text, near, &c, &fault), OK);
    assert_int_equal(c.access, ACCESS_REMOTE); /* the text did not know of it */
    assert_int_equal(compose(text, asks, &c, &fault), OK);
    assert_int_equal(c.access, ACCESS_REMOTE);
    static const char *const unix_again[] = {"share=unix", NULL};
    assert_int_equal(
        compose("preset = strong\nshare = session\nconflict = ignore", unix_again, &c, &fault), OK);
    assert_int_equal(c.conflict, CONFLICT_ABORT);
    /* What the text says counts with the words: least stays. */
    assert_int_equal(compose("preset = strong\nleast = 3", two, &c, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'min-replicas = 2'"));
    assert_int_equal(fault.line, 2);
}

/* Both names mean the same, and the stored text has the one that older nodes know. */
static void takes_both_spellings(void **state)
{
    (void)state;
    static const char *const none[] = {NULL}, *const three[] = {"Min-Replicas=3", NULL};
    static const char *const differ[] = {"offline=yes", "apart=yes(30d)", NULL};
    static const char *const pairs[][2] = {{"min-replicas = 3\n", "least = 3\n"},
                                           {"offline = yes(30d)\n", "apart = yes(30d)\n"},
                                           {"durable = on-fsync\n", "durable = synced\n"},
                                           {"durable = on-ack\n", "durable = answered\n"}};
    char given[128], text[CONTRACT_PRINT_MAX];
    struct contract c;
    struct contract_fault fault;
    for (size_t i = 0; i < 2 * sizeof pairs / sizeof *pairs; i++) {
        snprintf(given, sizeof given, "preset = strong\n%s", pairs[i / 2][i % 2]);
        assert_int_equal(compose(given, none, &c, &fault), OK);
        contract_print_plain(&c, text, sizeof text);
        assert_non_null(strstr(text, pairs[i / 2][0]));
        contract_print(&c, text, sizeof text);
        assert_non_null(strstr(text, pairs[i / 2][1]));
        assert_null(strstr(text, pairs[i / 2][0]));
    }
    assert_int_equal(compose("preset = strong\nleast = 1", three, &c, &fault), OK);
    assert_int_equal(c.least, 3);
    assert_int_equal(compose("preset = strong\napart = yes\noffline = yes(90d)", none, &c, &fault),
                     OK);
    assert_int_equal(compose("preset = strong\nleast = 1\nmin-replicas = 3", none, &c, &fault),
                     ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'least' and 'min-replicas' are the same key"));
    assert_int_equal(fault.line, 3);
    assert_int_equal(compose("preset = strong", differ, &c, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'offline' and 'apart' are the same key"));
    assert_int_equal(compose("preset = strong\nleest = 1", none, &c, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "did you mean 'min-replicas'"));
}

/* Where nobody names a preset, it is that of the place where contracts are read. */
static void composes_for_a_cell(void **state)
{
    (void)state;
    struct contract c;
    struct contract_fault fault;
    static const char *const none[] = {NULL}, *const local[] = {"Preset=\"local\"", NULL};
    static const struct bytes two = {(const uint8_t *)"replicas = 2\n", 13}, empty = {NULL, 0};
    assert_int_equal(contract_compose_for(PRESET_STRONG, two, none, &c, &fault), OK);
    assert_int_equal(c.preset, PRESET_STRONG);
    assert_int_equal(c.replicas, 2);
    assert_int_equal(contract_compose_for(PRESET_STRONG, empty, local, &c, &fault), OK);
    assert_int_equal(c.preset, PRESET_LOCAL);
    assert_int_equal(c.replicas, 1);
}

/* What help lists is what the parser takes; a key that may not change is not said to. */
static void lists_keys(void **state)
{
    (void)state;
    char is[512] = "";
    struct contract_key key;
    for (unsigned place = 0; contract_next_key(PRESET_STRONG, &place, &key);) {
        snprintf(is + strlen(is), sizeof is - strlen(is), key.changes ? "%s* " : "%s ", key.name);
        if (strcmp(key.name, "versions") == 0)
            assert_string_equal(key.values, "none, write(7d), close(30d)");
    }
    assert_string_equal(
        is, "replicate replicas* witness votes min-replicas* read* write share access* cache* "
            "page-cache* "
            "failover lease grace* replace* repair-rate* versions* snapshots* size* data* cold* "
            "cold-after* domain* "
            "server mount* isolate* commit* durable conflict* guests* offline* ");
    for (unsigned place = 0; contract_next_key(PRESET_LOCAL, &place, &key);)
        assert_string_equal(key.name, "size");
}

static void refuses_words(void **state)
{
    (void)state;
    static const struct {
        const char *text, *words[3], *says;
    } illegal[] = {
        {"preset = strong", {"preset=strong"}, "has one already"},
        {"", {"replicas=2", "preset=strong"}, "first key"},
        {"preset = strong", {"replicas=2", "replicas=3"}, "twice"},
        {"preset = strong", {"replicas"}, "KEY=VALUE"},
        {"preset = strong", {"=2"}, "characters"},
        {"preset = strong", {""}, "KEY=VALUE"},
        {"preset = strong", {"replica=2"}, "did you mean 'replicas'"},
        {"preset = strong", {"replicas=2\nread=one"}, "printable"},
    };
    struct contract_fault fault;
    struct contract c;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(compose(illegal[i].text, illegal[i].words, &c, &fault), ERR_CONTRACT);
        assert_int_equal(fault.line, 0);
        if (!strstr(fault.text, illegal[i].says))
            fail_msg("case %zu says: %s", i, fault.text);
    }
    const char *many[CONTRACT_WORDS_MAX + 2];
    for (size_t i = 0; i <= CONTRACT_WORDS_MAX; i++)
        many[i] = "read=one";
    many[CONTRACT_WORDS_MAX + 1] = NULL;
    assert_int_equal(compose("preset = strong", many, &c, &fault), ERR_CONTRACT);
}

static void changes(void **state)
{
    (void)state;
    struct contract_fault fault;
    struct contract before = contract_of(PRESET_STRONG), after = before;
    after.replicas = 5;
    after.least = 1;
    after.read = READ_ONE;
    after.replace_ns = 0;
    after.versions = VERSIONS_WRITE;
    after.versions_ns = 7 * DURATION_D;
    assert_int_equal(contract_change_legal(&before, &after, &fault), OK);
    after.failover_ns *= 2;
    assert_int_equal(contract_change_legal(&before, &after, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'failover'"));
    after = before;
    after.share = SHARE_SESSION;
    assert_int_equal(contract_change_legal(&before, &after, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'share'"));
    after = contract_default();
    assert_int_equal(contract_change_legal(&before, &after, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'preset'"));
}

static void durations(void **state)
{
    (void)state;
    static const struct {
        const char *text, *prints;
        uint64_t ms;
    } good[] = {{"500ms", "500ms", 500},    {"2s", "2s", 2000},       {"1000ms", "1s", 1000},
                {"90s", "90s", 90000},      {"60s", "1m", 60000},     {"0s", "0ms", 0},
                {"1h", "1h", 3600000},      {"24h", "24h", 86400000}, {"007s", "7s", 7000},
                {"1500ms", "1500ms", 1500}, {"7d", "168h", 604800000}};
    static const char *const bad[] = {"",    "s",  "5",   "5 s",  "-1s",   "1.5s",        "1w",
                                      "1S",  "s1", "1ss", "1ms ", "0x1s",  "+1s",         "8785h",
                                      "1hm", "m",  "1 h", "1\n",  "1e3ms", "9999999999ms"};
    char buf[DURATION_TEXT_MAX];
    uint64_t ns;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(duration_parse(good[i].text, &ns));
        assert_int_equal(ns, good[i].ms * DURATION_MS);
        assert_string_equal(duration_print(ns, buf), good[i].prints);
    }
    assert_string_equal(duration_print_days(7 * DURATION_D, buf), "7d");
    assert_string_equal(duration_print_days(36 * DURATION_H, buf), "36h");
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (duration_parse(bad[i], &ns))
            fail_msg("'%s' passes", bad[i]);
}

static void sizes(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t kib;
    } good[] = {{"1.5T", 1536 << 20},   {"500 GB", 500 << 20}, {"500Gi", 500 << 20},
                {"0.25gib", 256 << 10}, {"1.5M", 1536},        {"1024P", UINT64_C(1) << 50}};
    static const char *const bad[] = {"",       "1.5",      "1.T",  ".5T", "1,5T",
                                      "1.500G", "1024.01P", "5Gbi", "5 ",  "1.2.3G"};
    uint64_t bytes;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(size_parse(good[i].text, &bytes));
        assert_int_equal(bytes, good[i].kib << 10);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (size_parse(bad[i], &bytes))
            fail_msg("'%s' passes", bad[i]);
}

static void nearest(void **state)
{
    (void)state;
    static const char *const words[] = {"up", "down", "status", "scrub", NULL};
    assert_string_equal(nearest_word("statsu", words), "status");
    assert_string_equal(nearest_word("scrb", words), "scrub");
    assert_string_equal(nearest_word("donw", words), "down");
    assert_string_equal(nearest_word("u", words), "up");
    assert_null(nearest_word("elephant", words));
    assert_null(nearest_word("", words));
}

struct heard {
    char all[8192];
    uint32_t topics;
    enum explain_topic last;
};

static void hear(void *ctx, enum explain_topic topic, const char *sentence)
{
    struct heard *h = ctx;
    assert_true(topic >= h->last);
    assert_true(sentence[strlen(sentence) - 1] == '.');
    h->last = topic;
    h->topics |= UINT32_C(1) << topic;
    strncat(h->all, sentence, sizeof h->all - strlen(h->all) - 1);
    strncat(h->all, "\n", sizeof h->all - strlen(h->all) - 1);
}

static void explains_state(void **state)
{
    (void)state;
    static struct heard h;
    struct contract c = contract_default();
    struct explain_state s = {.unsynced_ms = 1000,
                              .dirty_expire_ms = 30000,
                              .dirty_writeback_ms = 5000,
                              .writeback = true,
                              .running = true,
                              .mount = "/m",
                              .full = true,
                              .failed = true,
                              .problems = 3};
    memset(&h, 0, sizeof h);
    explain(&c, &s, hear, &h);
    assert_int_equal(h.topics, (1u << EXPLAIN_TOPICS) - 1);
    static const char *const must[] = {"fsync", "30 s", "5 s",           "at most 1 s", "syncfs",
                                       "/m",    "full", "disk reported", "3 damaged"};
    for (size_t i = 0; i < sizeof must / sizeof *must; i++)
        if (!strstr(h.all, must[i]))
            fail_msg("never says '%s' in:\n%s", must[i], h.all);
}

static void explains_only_what_holds(void **state)
{
    (void)state;
    static struct heard h;
    struct contract c = contract_default();
    struct explain_state s = {.unsynced_ms = 500, .dirty_expire_ms = 30000};
    memset(&h, 0, sizeof h);
    explain(&c, &s, hear, &h);
    assert_null(strstr(h.all, "page cache until")); /* nothing is held back without write-back */
    assert_null(strstr(h.all, "mounted at"));
    assert_non_null(strstr(h.all, "500 ms"));
    assert_non_null(strstr(h.all, "not running"));
}

static const char *tell(const struct contract *c, const struct explain_state *s, struct heard *h)
{
    memset(h, 0, sizeof *h);
    explain(c, s, hear, h);
    assert_int_equal(h->topics, (1u << EXPLAIN_TOPICS) - 1);
    assert_true(strlen(h->all) + 600 < sizeof h->all);
    return h->all;
}

static void says(const char *all, const char *const *must, const char *const *never)
{
    for (; *must; must++)
        if (!strstr(all, *must))
            fail_msg("never says '%s' in:\n%s", *must, all);
    for (; *never; never++)
        if (strstr(all, *never))
            fail_msg("says '%s' in:\n%s", *never, all);
}

static void explains_sharing(void **state)
{
    (void)state;
    static struct heard h;
    struct contract c = contract_of(PRESET_STRONG);
    struct explain_state s = {.running = false, .patience_ms = 600000};
    c.share = SHARE_IMMUTABLE;
    says(tell(&c, &s, &h), (const char *[]){"linearisable", "never change", "EPERM", NULL},
         (const char *[]){"was last closed", NULL});
    c.share = SHARE_SESSION;
    c.cache = CACHE_INVALIDATE;
    says(tell(&c, &s, &h),
         (const char *[]){"was last closed", "(conflict = abort)", "ESTALE", "or synced",
                          "When close, or fsync, returns", "except for reads outside", NULL},
         (const char *[]){"linearisable", "latest write", "to be seen elsewhere", NULL});
    c.conflict = CONFLICT_IGNORE;
    says(tell(&c, &s, &h), (const char *[]){"wins", "never a mixture", NULL},
         (const char *[]){"(conflict = abort)", NULL});
    c.conflict = CONFLICT_ABORT;
    c.share = SHARE_TRANSACTION;
    says(tell(&c, &s, &h), (const char *[]){"close fails", NULL},
         (const char *[]){"or synced", "conflict = ", NULL});
}

static void explains_strong(void **state)
{
    (void)state;
    static struct heard h;
    struct contract c = contract_of(PRESET_STRONG);
    struct explain_state s = {.running = false, .patience_ms = 600000};
    says(tell(&c, &s, &h),
         (const char *[]){"linearisable", "any 2 of them", "min-replicas = 2", "within 2s", "800ms",
                          "1s", "on 2 disks at least", "Up to 1 replica may", "10m",
                          "wait for 10m at most", "mmap", "state is not known", NULL},
         (const char *[]){"sequentially", "min-replicas = 1", NULL});
    c.cache = CACHE_INVALIDATE;
    c.durable = DURABLE_SYNCED;
    says(tell(&c, &s, &h),
         (const char *[]){"in memory (durable = on-fsync)", "within a second", "the next fsync",
                          "for 10s at most", NULL},
         (const char *[]){"everything that was answered", NULL});
    c.durable = DURABLE_ANSWERED;
    c.read = READ_ONE;
    c.replicas = 2;
    c.least = 1;
    c.replace_ns = 0;
    c.failover_ns = 500 * DURATION_MS;
    says(tell(&c, &s, &h),
         (const char *[]){"sequentially consistent, not linearisable", "either may be lost",
                          "one replica alone accepts changes", "500ms",
                          "not replaced automatically", "a replica that lags", NULL},
         (const char *[]){"latest write", "operations are linearisable", "spare node, if", NULL});
    c.replicas = c.least = 5;
    says(tell(&c, &s, &h),
         (const char *[]){"any 4 of them", "on 5 disks", "wait while any replica is down", NULL},
         (const char *[]){"may fail or stop", "replicas may fail", NULL});
}

static void promises_only_what_the_code_survives(void **state)
{
    (void)state;
    static struct heard h;
    struct contract c = contract_of(PRESET_STRONG);
    struct explain_state s = {.running = false};
    struct explain_aspect lines[EXPLAIN_ASPECTS];
    c.data = DATA_CHUNKS;
    c.cold = (struct cold_policy){.kind = COLD_RS, .data = 4, .parity = 2, .after_ns = DURATION_H};
    says(tell(&c, &s, &h), (const char *[]){"any 2 of them may", "any 1 more may", NULL},
         (const char *[]){"have only", NULL});
    c.cold.parity = 1;
    c.replicas = 5;
    says(tell(&c, &s, &h), (const char *[]){"any 1 node may be lost", "Up to 1 replica", NULL},
         (const char *[]){"of them may be lost", "more may be lost", NULL});
    explain_summary(&c, lines);
    assert_non_null(strstr(lines[EXPLAIN_ASPECTS - 1].text, "1 of 5"));
    for (c.least = 4; c.least <= 5; c.least++) {
        memset(&h, 0, sizeof h);
        explain_brief(&c, &s, hear, &h);
        assert_non_null(strstr(h.all, "any 1 may be lost"));
    }
}

static void explains_strong_now(void **state)
{
    (void)state;
    static struct heard h;
    struct contract c = contract_of(PRESET_STRONG);
    struct explain_replica replicas[] = {
        {.node = "alpha", .part = "primary"},
        {.node = "beta", .part = "joining", .lag_bytes = 7 << 20, .repair_left_ms = 90000},
        {.node = "gamma", .part = "away", .away_ms = 7200000}};
    struct explain_state s = {.running = true,
                              .view = 9,
                              .serves = true,
                              .replicas = replicas,
                              .replica_count = 3,
                              .problems = 4};
    says(tell(&c, &s, &h),
         (const char *[]){"changes wait, because the view has 1 member and min-replicas = 2",
                          "alpha is the primary",
                          "beta is catching up: 7 MiB, about "
                          "90 s",
                          "gamma has not answered for 2 h", "registry is unreachable",
                          "no spare node", "4 damaged", NULL},
         (const char *[]){"The volume is available", NULL});
    replicas[1].part = "backup";
    replicas[1].lag_ms = 3000;
    s.writes = s.registry = true;
    s.spares = 2;
    says(tell(&c, &s, &h),
         (const char *[]){"The volume is available. View 9 has 2 of 3",
                          "beta is a backup, 3 s behind", "2 spare nodes", NULL},
         (const char *[]){"changes wait, because", "unreachable", NULL});
    s.serves = false;
    says(tell(&c, &s, &h), (const char *[]){"no primary answers", NULL},
         (const char *[]){"The volume is available", NULL});
}

static void explains_briefly(void **state)
{
    (void)state;
    static struct heard h;
    struct contract c = contract_of(PRESET_STRONG);
    struct explain_state s = {.unsynced_ms = 1000};
    memset(&h, 0, sizeof h);
    explain_brief(&c, &s, hear, &h);
    assert_non_null(strstr(h.all, "latest write"));
    assert_non_null(strstr(h.all, "at least 2 of 3"));
    assert_non_null(strstr(h.all, "at most 2s"));
    c.least = 3;
    memset(&h, 0, sizeof h);
    explain_brief(&c, &s, hear, &h);
    assert_null(strstr(h.all, "at most 2s"));
    assert_non_null(strstr(h.all, "until it is back"));
    memset(&h, 0, sizeof h);
    c = contract_default();
    explain_brief(&c, &s, hear, &h);
    assert_non_null(strstr(h.all, "One replica"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(accepts),
        cmocka_unit_test(accepts_what_people_save),
        cmocka_unit_test(composes_for_a_cell),
        cmocka_unit_test(refuses),
        cmocka_unit_test(refuses_sharing),
        cmocka_unit_test(refuses_what_needs_others),
        cmocka_unit_test(refuses_hostile),
        cmocka_unit_test(round_trip),
        cmocka_unit_test(mounts),
        cmocka_unit_test(guests),
        cmocka_unit_test(refuses_apart),
        cmocka_unit_test(apart),
        cmocka_unit_test(presets),
        cmocka_unit_test(composes),
        cmocka_unit_test(takes_both_spellings),
        cmocka_unit_test(lists_keys),
        cmocka_unit_test(refuses_words),
        cmocka_unit_test(changes),
        cmocka_unit_test(durations),
        cmocka_unit_test(sizes),
        cmocka_unit_test(nearest),
        cmocka_unit_test(explains_state),
        cmocka_unit_test(explains_only_what_holds),
        cmocka_unit_test(explains_strong),
        cmocka_unit_test(explains_sharing),
        cmocka_unit_test(promises_only_what_the_code_survives),
        cmocka_unit_test(explains_strong_now),
        cmocka_unit_test(explains_briefly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
