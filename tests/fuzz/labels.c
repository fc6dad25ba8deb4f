/* SPDX-License-Identifier: MIT
 *
 * labels.c: label sets, changes, selectors, ldap.conf, and a directory's answer in LDIF.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/labels/ldap_settings.h"
#include "core/labels/ldif.h"
#include "fuzz.h"

/* LF1 */
static void check_value(const char *value)
{
    struct text ldif = {0};
    ldif_add(&ldif, "x", value);
    struct ldif_reader reader = {.rest = bytes_from(ldif.data)};
    INVARIANT(strchr(ldif.data, '\n') == ldif.data + ldif.len - 1);
    INVARIANT(ldif_next(&reader) && strcmp(text_string(&reader.value), value) == 0);
    INVARIANT(!ldif_next(&reader));
    text_free(&ldif);
}

static void check_map(struct bytes found, const char *labels)
{
    struct ldap_map map = {0};
    struct ldap_volume volume = {"work", labels, 1};
    struct ldap_plan plan = {.map = &map, .cell = "lab", .volumes = &volume, .count = 1};
    INVARIANT(ldap_map_name(&map, "ou=m,o=x", NULL) == OK);
    ldap_map_plan(&plan, &found);
    INVARIANT(plan.entries > 0 || plan.left_out.text[0]);
    text_free(&plan.ldif);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = {data, size};
    struct text text = {0}, labels = {0};
    struct ldap_settings settings;
    struct store_error error = {""};
    text_add_bytes(&text, data, size);
    if (labels_valid(input))
        text_add(&labels, "%s", text.data);
    if (labels_change(&labels, text.data, NULL) == OK && labels.len && !strchr(text.data, ',') &&
        strlen(text.data) <= SELECTOR_MAX)
        INVARIANT(selector_matches(text.data, labels.data));
    if (selector_matches(text.data, "a=b\n") && text.data[0])
        INVARIANT(selector_check(text.data, NULL) == OK);
    struct ldap_server server;
    enum err err = ldap_settings_parse(input, &settings, &error);
    INVARIANT(err == OK || error.text[0]);
    for (uint32_t i = 0; err == OK && ldap_settings_server(&settings, i, &server); i++)
        INVARIANT(server.starttls || server.uri[4] != ':' || settings.starttls == LDAP_STARTTLS_NO);
    check_value(text.data);
    check_map(input, text_string(&labels));
    text_free(&labels);
    text_free(&text);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {
        "project=apollo", "a=1\nb=\xc3\xa4\n", "a=b,tier!=x\\,y,!c,a",
        "uri = ldap://h\nmap = ou=m,o=x\nbind = \"cn=a\"\npassword = p\nwhere = a\noptions = ro\n",
        ("dn: cn=work,ou=m,o=x\ncn: work\nautomountInformation: -fstype=pactfs\n  :lab/work\n"
         "description:: YT0x\n\n")};
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    memcpy(out, seeds[number], strlen(seeds[number]));
    return strlen(seeds[number]);
}
