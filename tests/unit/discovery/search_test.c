/* SPDX-License-Identifier: MIT
 *
 * search_test.c: whom the resolver asks, in which order, and what it remembers (core/discovery).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/discovery/cache.h"
#include "core/discovery/heard.h"
#include "core/discovery/srv.h"
#include "core/discovery/where.h"
#include "io/dns/dns.h"

static void expect(struct where *where, uint64_t now, enum where_act act, const char *what)
{
    struct where_next next = where_step(where, now);
    assert_int_equal(next.act, act);
    if (act == WHERE_TRY)
        assert_string_equal(where->addresses[next.address].text, what);
    if (act == WHERE_ASK)
        assert_string_equal(where_way_name(next.way), what);
}

static void begin(struct where *where, uint32_t ways, const char *const *kept)
{
    memset(where, 0, sizeof *where);
    where_begin(where, ways, 1000);
    for (; *kept; kept++)
        where_heard(where, WHERE_KEPT, *kept);
    where_ended(where, WHERE_KEPT);
}

static void kept_first(void **state)
{
    static struct where where;
    (void)state;
    begin(&where, WHERE_ALL, (const char *const[]){"a:1", "b:1", NULL});
    expect(&where, 1000, WHERE_TRY, "a:1");
    expect(&where, 1000, WHERE_WAIT, NULL);
    assert_int_equal(where_step(&where, 1000).at_ms, 1000 + WHERE_STAGGER_MS);
    expect(&where, 1000 + WHERE_STAGGER_MS, WHERE_TRY, "b:1");
    expect(&where, 1249, WHERE_WAIT, NULL);
    expect(&where, 1250, WHERE_ASK, "dns"); /* W2 */
    expect(&where, 1250, WHERE_ASK, "lan");
    expect(&where, 1250, WHERE_ASK, "cell");
    expect(&where, 1250, WHERE_ASK, "ring");
    expect(&where, 1250, WHERE_WAIT, NULL);
    assert_true(where_heard(&where, WHERE_LAN, "c:1"));
    expect(&where, 1251, WHERE_TRY, "c:1"); /* beside those that are silent */
}

static void all_refuse(void **state)
{
    static struct where where;
    (void)state;
    begin(&where, WHERE_BIT(WHERE_DNS), (const char *const[]){"a:1", "b:1", NULL});
    expect(&where, 1000, WHERE_TRY, "a:1");
    where_failed(&where, 0);
    expect(&where, 1001, WHERE_TRY, "b:1");
    where_failed(&where, 1);
    expect(&where, 1002, WHERE_ASK, "dns");              /* nothing is left to wait for */
    assert_false(where_heard(&where, WHERE_DNS, "a:1")); /* W4 */
    where_ended(&where, WHERE_DNS);
    expect(&where, 1003, WHERE_OVER, NULL);
}

static void silence_ends(void **state)
{
    static struct where where;
    (void)state;
    begin(&where, 0, (const char *const[]){"a:1", NULL});
    expect(&where, 1000, WHERE_TRY, "a:1");
    expect(&where, 1000 + WHERE_THERE_MS - 1, WHERE_WAIT, NULL);
    expect(&where, 1000 + WHERE_THERE_MS, WHERE_OVER, NULL); /* W5 */
}

/* A liar with hundreds of addresses takes nobody's turn. */
static void a_crowd(void **state)
{
    static struct where where;
    char address[32];
    uint32_t taken = 0, tries = 0;
    (void)state;
    begin(&where, WHERE_ALL, (const char *const[]){NULL});
    expect(&where, 1000, WHERE_ASK, "dns");
    for (uint32_t i = 0; i < 500; i++) {
        snprintf(address, sizeof address, "10.9.%u.%u:4700", i / 250, i % 250);
        taken += where_heard(&where, WHERE_DNS, address);
    }
    assert_int_equal(taken, WHERE_EACH);
    while (where_step(&where, 1300).act != WHERE_WAIT)
        tries++;
    assert_int_equal(tries, 3 + 1); /* the other ways, and one address */
    assert_true(where_heard(&where, WHERE_LAN, "real:1"));
    expect(&where, 1300, WHERE_TRY, "real:1");
}

static void allowed_ways(void **state)
{
    (void)state;
    assert_int_equal(where_ways(NULL), WHERE_ALL);
    assert_int_equal(where_ways("  "), WHERE_ALL);
    assert_int_equal(where_ways("kept"), WHERE_BIT(WHERE_KEPT));
    assert_int_equal(where_ways(" DNS, lan;what\n"),
                     WHERE_BIT(WHERE_KEPT) | WHERE_BIT(WHERE_DNS) | WHERE_BIT(WHERE_LAN));
    assert_int_equal(where_ways("dn lans"), WHERE_BIT(WHERE_KEPT));
}

/* --- what is remembered --- */

static void keep(struct where_cache *cache, const char *cell, uint32_t count, uint32_t ttl,
                 uint64_t now)
{
    static struct where_cached answer;
    memset(&answer, 0, sizeof answer);
    snprintf(answer.cell, sizeof answer.cell, "%s", cell);
    answer.count = count;
    where_cache_keep(cache, &answer, ttl, now);
}

static void remembers(void **state)
{
    struct where_cache cache = {0};
    char name[32];
    (void)state;
    assert_null(where_cache_look(&cache, "lab", 0));
    keep(&cache, "lab", 1, 300, 100);
    assert_non_null(where_cache_look(&cache, "lab", 399));
    assert_null(where_cache_look(&cache, "lab", 400)); /* C1 */
    keep(&cache, "lab", 1, 0, 500);
    assert_non_null(where_cache_look(&cache, "lab", 500 + CACHE_LEAST_S - 1));
    keep(&cache, "lab", 1, UINT32_MAX, 500);
    assert_null(where_cache_look(&cache, "lab", 500 + CACHE_MOST_S));
    keep(&cache, "none", 0, 9999, 500); /* C2 */
    assert_int_equal(where_cache_look(&cache, "none", 501)->count, 0);
    assert_null(where_cache_look(&cache, "none", 500 + CACHE_LEAST_S));
    for (uint32_t i = 0; i < CACHE_CELLS; i++) { /* C3: "none" ended first, then "lab" */
        snprintf(name, sizeof name, "cell%u", i);
        keep(&cache, name, 1, 100 + i, 500);
    }
    assert_null(where_cache_look(&cache, "none", 501));
    assert_non_null(where_cache_look(&cache, "cell63", 501));
    where_cache_free(&cache);
}

/* --- DNS --- */

static void order(void **state)
{
    uint32_t first[3] = {0};
    (void)state;
    for (uint64_t seed = 0; seed < 1000; seed++) {
        struct srv records[] = {{.priority = 10, .port = 9},
                                {.priority = 1, .weight = 0, .port = 0},
                                {.priority = 1, .weight = 10, .port = 1},
                                {.priority = 1, .weight = 30, .port = 2}};
        srv_order(records, 4, seed);
        assert_int_equal(records[3].port, 9);
        first[records[0].port]++;
    }
    assert_in_range(first[1], 150, 350); /* a quarter */
    assert_in_range(first[2], 650, 850);
    srv_order(NULL, 0, 1);
}

static void records(void **state)
{
    static const struct srv_node nodes[] = {
        {1, "10.0.0.1:4700"}, {2, "[fd00::2]:4701"}, {3, "gamma.example.org:4700"}};
    struct text out = {0};
    (void)state;
    srv_print("lab.example.org", nodes, 3, SRV_ZONE, &out);
    assert_string_equal(
        text_string(&out),
        "pactfs-1.lab.example.org. 300 IN A 10.0.0.1\n"
        "_pactfs._tcp.lab.example.org. 300 IN SRV 0 10 4700 pactfs-1.lab.example.org.\n"
        "pactfs-2.lab.example.org. 300 IN AAAA fd00::2\n"
        "_pactfs._tcp.lab.example.org. 300 IN SRV 0 10 4701 pactfs-2.lab.example.org.\n"
        "_pactfs._tcp.lab.example.org. 300 IN SRV 0 10 4700 gamma.example.org.\n");
    text_clear(&out);
    srv_print("lab.example.org", nodes, 1, SRV_UPDATE, &out);
    assert_string_equal(
        text_string(&out),
        "update delete _pactfs._tcp.lab.example.org. SRV\n"
        "update delete pactfs-1.lab.example.org. A\n"
        "update add pactfs-1.lab.example.org. 300 A 10.0.0.1\n"
        "update add _pactfs._tcp.lab.example.org. 300 SRV 0 10 4700 pactfs-1.lab.example.org.\n"
        "send\n");
    text_clear(&out);
    srv_print("lab", nodes, 1, SRV_ZONE, &out); /* in the zone's file, the domain is added */
    assert_string_equal(text_string(&out), "pactfs-1.lab 300 IN A 10.0.0.1\n"
                                           "_pactfs._tcp.lab 300 IN SRV 0 10 4700 pactfs-1.lab\n");
    text_free(&out);
    assert_true(srv_domain("lab.example.org"));
    assert_false(srv_domain("cell"));
}

static void addresses(void **state)
{
    static const char *const sound[] = {"10.0.0.1:4700", "[fd00::1]:4700", "alpha:4700"};
    static const char *const not [] = {"127.0.0.1:1",       "0.0.0.0:1", "169.254.169.254:80",
                                       "224.0.0.1:1",       "[::1]:1",   "[fe80::1]:1",
                                       "[ff02::1]:1",       "[::]:1",    "[::ffff:127.0.0.1]:1",
                                       "255.255.255.255:1", "10.0.0.1",  ""};
    (void)state;
    for (size_t i = 0; i < sizeof sound / sizeof *sound; i++)
        assert_true(dns_address_sound(sound[i]));
    for (size_t i = 0; i < sizeof not / sizeof *not ; i++)
        assert_false(dns_address_sound(not [i]));
}

/* --- multicast --- */

static void services(void **state)
{
    static const char good[] =
        "=;eth0;IPv4;a\\032of\\032lab;_pactfs._tcp;local;a.local;10.0.0.9;4700;"
        "\"cell=00112233445566778899aabbccddeeff\" \"name=lab\" "
        "\"at=10.0.0.1:4700\"";
#define SERVICE "=;e;IPv4;a;_pactfs._tcp;local;h;1;2;"
#define CELL    "\"cell=00112233445566778899aabbccddeeff\" "
    static const char *const bad[] = {"",
                                      "=",
                                      "+;eth0;IPv4;a;_pactfs._tcp;local",
                                      SERVICE,
                                      (SERVICE "\"cell=0011\" \"name=lab\" \"at=a:4700\""),
                                      (SERVICE CELL "\"at=x:1\""),
                                      (SERVICE CELL "\"name=lab\" \"at=10.0.0.1\""),
                                      (SERVICE CELL "\"name=lab\" \"at=a:4700")};
    struct where_service service;
    (void)state;
    assert_true(where_service_read(good, &service));
    assert_string_equal(service.address, "10.0.0.1:4700");
    assert_string_equal(service.name, "lab");
    assert_int_equal(service.cell[15], 0xff);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(where_service_read(bad[i], &service));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(kept_first),   cmocka_unit_test(all_refuse),
                                       cmocka_unit_test(silence_ends), cmocka_unit_test(a_crowd),
                                       cmocka_unit_test(allowed_ways), cmocka_unit_test(remembers),
                                       cmocka_unit_test(order),        cmocka_unit_test(records),
                                       cmocka_unit_test(addresses),    cmocka_unit_test(services)};
    return cmocka_run_group_tests_name("search", tests, NULL, NULL);
}
