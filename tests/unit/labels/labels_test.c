/* SPDX-License-Identifier: MIT
 *
 * labels_test.c: labels, selectors, placement by them, and the automount map (core/labels).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/labels/ldap_settings.h"
#include "core/labels/ldif.h"
#include "core/membership/placement.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static void changes(void **state)
{
    static const char *const good[] = {
        "tier=cold", "Project = Apollo 11 ", "a=x=y", "z=1-", "tier=hot", "gone=1", "GONE-",
        "never-"};
    static const char *const bad[] = {
        "",     "-",      "a",       "=b",     "a=",   "a= ",   "a b=c",
        "a-=b", "a=b\nc", "a=\x1b[", "a=\xff", "a!=b", "a,b=c", "\xc3\xa4=b"};
    static const char expected[] = "a=x=y\nproject=Apollo 11\ntier=hot\nz=1-\n";
    struct text labels = {0};
    struct store_error error;
    char word[400];
    (void)state;
    for (size_t i = 0; i < COUNT(good); i++)
        assert_int_equal(labels_change(&labels, good[i], &error), OK);
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_int_equal(labels_change(&labels, bad[i], &error), ERR_USAGE);
    snprintf(word, sizeof word, "a=%0256d", 0);
    assert_int_equal(labels_change(&labels, word, &error), ERR_USAGE);
    assert_string_equal(labels.data, expected);
    for (unsigned i = 4; i <= LABELS_MAX; i++) {
        snprintf(word, sizeof word, "k%u=v", i);
        assert_int_equal(labels_change(&labels, word, &error), i < LABELS_MAX ? OK : ERR_LIMIT);
    }
    assert_int_equal(labels_change(&labels, "tier=warm", &error), OK);
    assert_false(labels_valid(bytes_from("b=1\na=1\n")));
    assert_false(labels_valid(bytes_from("A=1\n")));
    assert_false(labels_valid(bytes_from("a=1")));
    text_free(&labels);
}

static void selectors(void **state)
{
    static const char labels[] = "note=a,b *)(\nproject=apollo\nunc=\\\\host\\\n";
    static const char *const hit[] = {"",
                                      "project=apollo",
                                      " PROJECT = apollo , !tier",
                                      "project",
                                      "project==apollo",
                                      "project == apollo",
                                      "project!==gemini",
                                      "tier!=cold",
                                      "project!=gemini",
                                      "unc=\\\\host\\ ,project",
                                      "note=a\\,b *)("};
    static const char *const miss[] = {"project=Apollo",  "project=apoll",   "project=*",
                                       "!project",        "project,tier",    "note=a",
                                       "project!=apollo", "project==gemini", "project!==apollo"};
    static const char *const invalid[] = {",", " ",  "a=",  "a in (b)", "!a=b",
                                          "!", "=b", "a b", "a=\n"};
    (void)state;
    for (size_t i = 0; i < COUNT(hit); i++)
        assert_true(selector_matches(hit[i], labels));
    for (size_t i = 0; i < COUNT(miss); i++) {
        assert_int_equal(selector_check(miss[i], NULL), OK);
        assert_false(selector_matches(miss[i], labels));
    }
    for (size_t i = 0; i < COUNT(invalid); i++) {
        assert_int_equal(selector_check(invalid[i], NULL), ERR_USAGE);
        assert_false(selector_matches(invalid[i], labels));
    }
}

static void placement_by_labels(void **state)
{
    struct placement_node nodes[20];
    bool matches[20] = {[4] = true};
    struct placement p = {
        .nodes = nodes, .node_count = 20, .wanted = 3, .count = 3, .replicas = {3, 20, 1}};
    struct placement_on on = {0};
    (void)state;
    for (uint32_t i = 0; i < 20; i++)
        nodes[i] = (struct placement_node){.number = i + 1, .alive = i != 1, .leaving = i == 2};
    placement_select(&p, matches, &on); /* P8: one match, and the two replicas that stay */
    assert_int_equal(on.count, 3);
    assert_memory_equal(on.nodes, ((const uint32_t[]){1, 5, 20}), 3 * sizeof *on.nodes);
    matches[4] = false;
    placement_select(&p, matches, &on);
    assert_memory_equal(on.nodes, ((const uint32_t[]){1, 3, 20}), 3 * sizeof *on.nodes);
    for (uint32_t i = 0; i < 20; i++)
        matches[i] = i != 0;
    placement_select(&p, matches, &on);
    assert_int_equal(on.count, GROUP_MAX);
    assert_int_equal(on.nodes[0], 4); /* 1 does not match, 2 is down, 3 leaves */
    assert_int_equal(on.nodes[GROUP_MAX - 1], 20);
}

static void ldif_values(void **state)
{
    static const char *const values[] = {"plain", ":colon",   "< file:///x",     " a", "a ",
                                         "ab ",   "\xc3\xa4", "a\ndn: cn=other", ""};
    struct text ldif = {0};
    (void)state;
    for (size_t i = 0; i < COUNT(values); i++)
        ldif_add(&ldif, "x", values[i]);
    assert_non_null(strstr(ldif.data, "x: plain\nx:: OmNvbG9u\n"));
    text_add(&ldif, "# no: attribute\nfolded: a\n b\n  c\n");
    struct ldif_reader reader = {.rest = bytes_from(ldif.data)};
    for (size_t i = 0; i <= COUNT(values); i++) {
        assert_true(ldif_next(&reader));
        assert_string_equal(text_string(&reader.value), i < COUNT(values) ? values[i] : "ab c");
    }
    assert_false(ldif_next(&reader));
    text_free(&ldif);
}

#define ENTRY(name, information) \
    "dn: cn=" name ",ou=m,o=x\ncn: " name "\nautomountInformation: " information "\n"
#define OWN(name) ENTRY(name, "-fstype=pactfs,wait=0 :lab/" name)

static void map_changes(void **state)
{
    static const char *const entries[] = {OWN("same") "description: b=2\ndescription: a=1\n",
                                          OWN("stale") "description: a=1\ndescription: b=2\n",
                                          OWN("gone"),
                                          ENTRY("nfs", "server:/export"),
                                          ENTRY("taken", "server:/export"),
                                          ENTRY("alias", "-fstype=pactfs :lab/same"),
                                          ENTRY("far", "-fstype=pactfs,wait=0 :other/far")};
    struct ldap_volume volumes[] = {{"same", "a=1\nb=2\n", 1},
                                    {"stale", "a=1\n", 1},
                                    {"New", "", 2},
                                    {"new", "", 1},
                                    {"taken", "", 1}};
    struct ldap_map map = {0};
    struct text found = {0};
    struct ldap_plan plan = {.map = &map, .cell = "lab", .volumes = volumes, .count = 5};
    (void)state;
    for (size_t i = 0; i < COUNT(entries); i++)
        text_add(&found, "%s\n", entries[i]);
    assert_int_equal(ldap_map_name(&map, "ou=m,o=x", NULL), OK);
    ldap_map_plan(&plan, &(struct bytes){(const uint8_t *)found.data, found.len});
    assert_string_equal(plan.ldif.data,
                        "dn: cn=stale,ou=m,o=x\nchangetype: modify\nreplace: automountInformation\n"
                        "automountInformation: -fstype=pactfs,wait=0 :lab/stale\n-\n"
                        "replace: description\ndescription: a=1\n-\n\n"
                        "dn: cn=gone,ou=m,o=x\nchangetype: delete\n\n"
                        "dn: cn=new,ou=m,o=x\nobjectClass: automount\ncn: new\n"
                        "automountInformation: -fstype=pactfs,wait=0 :lab/new\n\n");
    assert_int_equal(plan.entries, 3);
    assert_non_null(strstr(plan.left_out.text, "'taken'"));
    text_free(&plan.ldif);
    text_free(&found);
}

static void settings(void **state)
{
    static const char good[] = "\xef\xbb\xbf# comment\r\nURI\xc2\xa0=\xc2\xa0ldap://h  # "
                               "ours\r\n\r\nbind=\"cn=A #1,o=x\" # x\r\n"
                               "password = Se#cr=et\r\nmap = nisMapName=auto.x,o=x";
    static const char *const bad[][2] = {
        {"", "'uri' and 'map'"},
        {"\nuri = h", "line 2"},
        {"map = cn=x,o=x", "ou="},
        {"map = ou=x", "ou="},
        {"Se#cr=et", "KEY = VALUE"},
        {"password = Se#cr #et", "double quotes"},
        {"where = a=", "no value"},
        {"options = ro :other", "blanks"},
        {"uri = ldaps://a b", "Each server"},
        {"uri = ldaps://a|ldap://b", "Each server"},
        {"uri = ,", "Each server"},
        {"starttls = maybe", "yes or no"},
        {"bind = a\nbind = b", "twice"},
        {"uri = ldaps://h\nmap = ou=m,o=x\nbind = cn=a", "'password'"}};
    struct ldap_settings read;
    struct store_error error;
    (void)state;
    assert_int_equal(ldap_settings_parse(bytes_from(good), &read, &error), OK);
    assert_string_equal(read.uri, "ldap://h");
    assert_string_equal(read.bind, "cn=A #1,o=x");
    assert_string_equal(read.password, "Se#cr=et");
    assert_string_equal(read.map.name, "auto.x");
    assert_string_equal(read.map.schema->entry_class, "nisObject");
    assert_int_equal(read.starttls, LDAP_STARTTLS_DEFAULT);
    for (size_t i = 0; i < COUNT(bad); i++) {
        assert_int_equal(ldap_settings_parse(bytes_from(bad[i][0]), &read, &error), ERR_USAGE);
        assert_non_null(strstr(error.text, bad[i][1]));
        assert_null(strstr(error.text, "Se#cr"));
    }
}

/* In each outcome, '+' marks a server that gets StartTLS. */
static void starttls_for_each_server(void **state)
{
    static const char *const samples[][2] = {
        {"uri = ldap://a", "+ldap://a "},
        {"uri = ldaps://a ldap://b", "ldaps://a +ldap://b "},
        {"uri = ldapi://,LDAP://b;\tLdapS://c\xc2\xa0ldap://d,",
         "ldapi:// +LDAP://b LdapS://c +ldap://d "},
        {"uri = ldap://a, ldaps://b\nstarttls = YES", "+ldap://a ldaps://b "},
        {"uri = ldaps://a ldap://b\nstarttls = no", "ldaps://a ldap://b "}};
    struct text file = {0}, got = {0};
    struct ldap_settings read;
    struct ldap_server server;
    struct store_error error;
    (void)state;
    for (size_t i = 0; i < COUNT(samples); i++) {
        text_clear(&file);
        text_clear(&got);
        text_add(&file, "map = ou=m,o=x\n%s", samples[i][0]);
        assert_int_equal(ldap_settings_parse(bytes_from(file.data), &read, &error), OK);
        for (uint32_t k = 0; ldap_settings_server(&read, k, &server); k++)
            text_add(&got, "%s%s ", server.starttls ? "+" : "", server.uri);
        assert_string_equal(text_string(&got), samples[i][1]);
    }
    text_free(&file);
    text_free(&got);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(changes),
                                       cmocka_unit_test(selectors),
                                       cmocka_unit_test(starttls_for_each_server),
                                       cmocka_unit_test(placement_by_labels),
                                       cmocka_unit_test(ldif_values),
                                       cmocka_unit_test(map_changes),
                                       cmocka_unit_test(settings)};
    return cmocka_run_group_tests_name("labels", tests, NULL, NULL);
}
