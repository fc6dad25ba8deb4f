/* SPDX-License-Identifier: MIT
 *
 * where.c: what strangers say of where a cell is: answers of name servers, services on a LAN, and
 * names as people write them; and the resolver under whatever order of events the bytes give.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/discovery/heard.h"
#include "core/discovery/where.h"
#include "core/registry/invitation.h"
#include "fuzz.h"
#include "io/dns/dns.h"
#include "node/discovery/homes.h"

#define STEPS 200u

static void check_answer(const uint8_t *data, size_t size)
{
    struct srv *records = malloc(DNS_RECORDS * sizeof *records);
    int count = dns_read_srv((struct bytes){data, size}, records);
    INVARIANT(count <= (int)DNS_RECORDS);
    for (int i = 0; i < count; i++)
        INVARIANT(records[i].port && records[i].host[0] &&
                  memchr(records[i].host, '\0', SRV_HOST_MAX));
    if (count > 0)
        srv_order(records, (uint32_t)count, size);
    free(records);
}

static void check_texts(const uint8_t *data, size_t size)
{
    struct where_service service;
    struct volume_place place;
    char name[RECORD_NAME_MAX], again[RECORD_NAME_MAX], *text = malloc(size + 1);
    memcpy(text, data, size);
    text[size] = '\0';
    if (where_service_read(text, &service))
        INVARIANT(invitation_address_sound(service.address) && record_name_sound(service.name));
    dns_address_sound(text);
    where_ways(text);
    if (cell_name_plain(text, name)) /* what is plain stays as it is */
        INVARIANT(record_name_sound(name) && cell_name_plain(name, again) &&
                  strcmp(name, again) == 0);
    if (volume_place_read(text, &place, NULL) == OK)
        INVARIANT(record_name_sound(place.volume));
    free(text);
}

/* Each address is tried once, no way has too many, and it ends. */
static void check_steps(const uint8_t *data, size_t size)
{
    static struct where where;
    bool tried[WHERE_WAYS * WHERE_EACH] = {false};
    uint64_t now = 0;
    memset(&where, 0, sizeof where);
    where_begin(&where, size ? data[0] : 0, now);
    for (size_t i = 1; i < size && i < STEPS; i++) {
        enum where_way way = data[i] % WHERE_WAYS;
        char address[8] = {(char)('a' + data[i] / 16), (char)('a' + i % 26), ':', '1', '\0'};
        now += data[i];
        if (data[i] & 0x80)
            where_heard(&where, way, address);
        else if (where.count && data[i] & 0x40)
            where_failed(&where, data[i] % where.count);
        struct where_next next = where_step(&where, now);
        if (next.act == WHERE_TRY) {
            INVARIANT(next.address < where.count && !tried[next.address]);
            tried[next.address] = true;
        }
    }
    for (uint32_t way = 0; way < WHERE_WAYS; way++) {
        INVARIANT(where.lanes[way].count <= WHERE_EACH);
        where_ended(&where, way);
    }
    uint32_t left = 2 * WHERE_WAYS * WHERE_EACH;
    for (struct where_next next; (next = where_step(&where, now)).act != WHERE_OVER; left--) {
        INVARIANT(left > 0 && next.at_ms != UINT64_MAX);
        if (next.act == WHERE_WAIT)
            now = next.at_ms;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_answer(data, size);
    check_texts(data, size);
    check_steps(data, size);
    return 0;
}

/* An answer with two records, the second host a pointer into the first. */
static const uint8_t answer[] = {
    0,    1,   0x81, 0x80, 0,   1,   0,   2,   0,    0,   0,   0,    7, '_', 'p', 'a', 'c',
    't',  'f', 's',  4,    '_', 't', 'c', 'p', 3,    'l', 'a', 'b',  0, 0,   33,  0,   1,
    0xc0, 12,  0,    33,   0,   1,   0,   0,   1,    44,  0,   13,   0, 0,   0,   10,  18,
    92,   1,   'a',  3,    'l', 'a', 'b', 0,   0xc0, 12,  0,   33,   0, 1,   0,   0,   1,
    44,   0,   10,   0,    0,   0,   10,  18,  92,   1,   'b', 0xc0, 25};

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const texts[] = {
        ("=;eth0;IPv4;a;_pactfs._tcp;local;a.local;10.0.0.9;4700;"
         "\"cell=00112233445566778899aabbccddeeff\" \"name=lab\" \"at=10.0.0.1:4700\""),
        "m\xc3\xbcnchen.example/work",
        "Lab.Example.ORG.",
        "kept, dns",
        "00112233-4455-6677-8899-aabbccddeeff",
        "[fd00::1]:4700"};
    if (number == 0) {
        memcpy(out, answer, sizeof answer);
        return sizeof answer;
    }
    if (number > sizeof texts / sizeof *texts)
        return 0;
    memcpy(out, texts[number - 1], strlen(texts[number - 1]));
    return strlen(texts[number - 1]);
}
