/* SPDX-License-Identifier: MIT
 *
 * schema_test.c: requests are validated against their declaration, and refusals have codes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/requests.h"

static const struct request_spec specs[] = {
    {"drop", REQUEST_DRY_RUN, {NEEDS(NODE, "node"), MAY(FLAG, "force")}},
    {"stop", REQUEST_ONCE, NO_PARAMETERS}};

/* With ' for ". */
static json_t *parse(const char *text)
{
    char line[256] = "";
    for (size_t i = 0; text[i]; i++)
        line[i] = (char)(text[i] == '\'' ? '"' : text[i]);
    return json_loads(line, 0, NULL);
}

static void test_validation(void **state)
{
    static const struct {
        const char *request;
        enum err code;
        bool unknown;
    } cases[] = {
        {"{'request':'drop','node':1,'force':false}", OK, false},
        {"{'request':'drop','node':'a','force':null,'forwarded':1}", OK, false},
        {"{'request':'dry-run:drop','node':1}", OK, false},
        {"{'request':'dry-run:stop'}", ERR_USAGE, true},
        {"{'request':'stop','dry_run':true}", ERR_USAGE, true},
        {"{'request':'drop','node':1,'forse':true}", ERR_USAGE, true},
        {"{'request':'drop','node':1,'force':'no'}", ERR_USAGE, false},
        {"{'request':'drop','node':null}", ERR_USAGE, false},
        {"{'request':'drop','node':1.5}", ERR_USAGE, false},
        {"{'request':'the sentence cuts a character in half: \\u20ac'}", ERR_USAGE, true},
        {"{'request':7}", ERR_DECODE, false},
        {"[", ERR_DECODE, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        json_t *request = parse(cases[i].request);
        json_t *refusal = schema_check(SCHEMA_OF(specs), request);
        assert_int_equal(refusal ? refusal_code(refusal) : OK, cases[i].code);
        assert_int_equal(refusal_is_unknown(refusal), cases[i].unknown);
        json_decref(refusal);
        json_decref(request);
    }
}

/* They carry members that mean nothing. */
static void test_requests_of_released_programs(void **state)
{
    static const char *const lines[] = {
        "{'request':'stop','force':true}",
        "{'request':'s3-list','force':false,'ring_known':7}",
        "{'request':'labels','node':'a','changes':[]}",
        "{'request':'scrub-state','volume':'v','patient':true}",
        "{'request':'migration-poll','volume':'v','ok':true,'target':{},'replicas':[1]}",
        "{'request':'volume-admit','ok':true,'ticket':1,'credentials':{},'replicas':[1]}",
    };
    (void)state;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        json_t *request = parse(lines[i]);
        const struct request_spec *spec = request_declaration(request);
        assert_non_null(spec);
        assert_null(schema_check((struct schema){spec, 1, sizeof *spec}, request));
        json_decref(request);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_validation),
                                       cmocka_unit_test(test_requests_of_released_programs)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
