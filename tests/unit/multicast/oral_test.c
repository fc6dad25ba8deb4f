/* SPDX-License-Identifier: MIT
 *
 * oral_test.c: four members and one who lies, in every way that there is: what he tells each of the
 * others, of himself and of them, or whether he says nothing. Then seven with two who work
 * together, by chance. The others must agree, and whoever is called a liar must be one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/agreement/oral.h"
#include "core/base/chance.h"

#define RIGHT  UINT64_C(7)
#define WRONG  UINT64_C(8)
#define CHANCE 3000u

struct table {
    uint32_t count, liars; /* a bit for each */
    struct oral members[ORAL_MOST];
    /* What a liar says instead. */
    uint64_t (*lie)(struct table *table, const struct oral_said *said, uint32_t to);
    struct chance chance;
    uint32_t behaviour; /* one digit of base 3 for each thing that he says */
    uint32_t said;
};

static bool lies(const struct table *table, uint32_t member)
{
    return table->liars >> member & 1;
}

static void tell(struct table *table, uint32_t from, uint32_t to)
{
    struct oral_said said[ORAL_SAID];
    uint32_t count = oral_tell(&table->members[from], to, said);
    for (uint32_t i = 0; i < count; i++) {
        if (lies(table, from))
            said[i].value = table->lie(table, &said[i], to);
        assert_true(oral_hear(&table->members[to], from, &said[i]));
    }
}

static void talk(struct table *table)
{
    bool more = true;
    while (more) {
        for (uint32_t from = 0; from < table->count; from++)
            for (uint32_t to = 0; to < table->count; to++)
                if (to != from)
                    tell(table, from, to);
        for (uint32_t i = 0; i < table->count; i++)
            more = oral_next(&table->members[i]);
    }
}

/* M1, M2. Returns how many of the honest hold what was decided of them, to be counted. */
static void check_agreement(const struct table *table)
{
    for (uint32_t of = 0; of < table->count; of++) {
        uint64_t decided = 0;
        bool first = true;
        for (uint32_t by = 0; by < table->count; by++) {
            if (lies(table, by))
                continue;
            uint64_t value = oral_decide(&table->members[by], of);
            assert_true(first || value == decided);
            assert_true(lies(table, of) || value == table->members[of].own);
            decided = value;
            first = false;
        }
    }
}

/* M3, whatever the liars report. */
static struct oral_blame check_blame(const struct table *table, bool liars_report)
{
    struct oral_reports reports = {.count = table->count};
    for (uint32_t i = 0; i < table->count; i++)
        if (!lies(table, i) || liars_report)
            reports.of[i] = &table->members[i];
    struct oral_blame blame = oral_blame(&reports, oral_faults(table->count));
    assert_true(blame.explained);
    assert_int_equal(blame.lied & ~table->liars, 0);
    assert_true(blame.suspects == 0 || (blame.suspects & table->liars));
    for (uint32_t i = 0; i < table->count; i++)
        if (!lies(table, i))
            assert_int_equal(oral_settled(&reports, i), table->members[i].own);
    return blame;
}

/* --- four --- */

static uint64_t next_digit(struct table *table, const struct oral_said *said, uint32_t to)
{
    static const uint64_t values[] = {ORAL_NOTHING, RIGHT, WRONG};
    (void)said;
    (void)to;
    uint32_t place = table->said++, behaviour = table->behaviour;
    while (place--)
        behaviour /= 3;
    return values[behaviour % 3];
}

static void every_liar_of_four(void **state)
{
    (void)state;
    for (uint32_t liar = 0; liar < 4; liar += 3)
        for (uint32_t behaviour = 0; behaviour < 19683; behaviour++) { /* 3^9 */
            struct table table = {
                .count = 4, .liars = 1u << liar, .lie = next_digit, .behaviour = behaviour};
            for (uint32_t i = 0; i < 4; i++)
                oral_begin(&table.members[i], 4, i, RIGHT);
            talk(&table);
            assert_int_equal(table.said, 9);
            check_agreement(&table);
            check_blame(&table, false);
            check_blame(&table, true);
        }
}

/* --- seven --- */

static uint64_t anything(struct table *table, const struct oral_said *said, uint32_t to)
{
    (void)said;
    if (to % 2 == 0 && table->behaviour % 2) /* honest to half of them */
        return said->value;
    return chance_below(&table->chance, 3) + (table->behaviour % 3 ? RIGHT : ORAL_NOTHING);
}

static void two_liars_of_seven(void **state)
{
    (void)state;
    uint32_t found = 0;
    for (uint32_t seed = 0; seed < CHANCE; seed++) {
        struct table table = {.count = 7, .lie = anything, .behaviour = seed};
        chance_seed(&table.chance, seed);
        table.liars = 1u << chance_below(&table.chance, 7);
        table.liars |= 1u << chance_below(&table.chance, 7);
        for (uint32_t i = 0; i < 7; i++)
            oral_begin(&table.members[i], 7, i, RIGHT + chance_below(&table.chance, 2));
        talk(&table);
        check_agreement(&table);
        check_blame(&table, false);
        found += check_blame(&table, true).lied != 0;
    }
    assert_true(found > CHANCE / 2);
}

/* --- by hand --- */

/* Tells each member another thing, or only the last one. */
static uint64_t two_faced(struct table *table, const struct oral_said *said, uint32_t to)
{
    if (said->path.length > 1)
        return said->value;
    return table->behaviour ? RIGHT + to : to == table->count - 1 ? WRONG : RIGHT;
}

static struct oral_blame blame_two_faced(uint32_t count, uint32_t behaviour)
{
    struct table table = {.count = count, .liars = 1, .lie = two_faced, .behaviour = behaviour};
    struct oral_reports reports = {.count = count};
    for (uint32_t i = 0; i < count; i++) {
        oral_begin(&table.members[i], count, i, RIGHT);
        reports.of[i] = &table.members[i];
    }
    talk(&table);
    return oral_blame(&reports, 1);
}

/* Fewer than n - 1 - f agree: it was he. Otherwise it may have been the one who says otherwise. */
static void whom_it_blames(void **state)
{
    (void)state;
    struct oral_blame blame = blame_two_faced(4, 1);
    assert_int_equal(blame.lied, 1);
    assert_int_equal(blame.suspects, 0);
    blame = blame_two_faced(4, 0);
    assert_int_equal(blame.lied, 0);
    assert_int_equal(blame.suspects, 1 | 1 << 3);
    blame = blame_two_faced(3, 0);
    assert_int_equal(blame.suspects, 1 | 1 << 2);
    assert_int_equal(blame.silent, 0);
}

static uint64_t nothing(struct table *table, const struct oral_said *said, uint32_t to)
{
    (void)table;
    (void)said;
    (void)to;
    return ORAL_NOTHING;
}

static void silence_is_no_lie(void **state)
{
    (void)state;
    for (uint32_t count = 2; count <= ORAL_MOST; count++) {
        struct table table = {.count = count, .liars = 2, .lie = nothing};
        struct oral_reports reports = {.count = count};
        for (uint32_t i = 0; i < count; i++) {
            oral_begin(&table.members[i], count, i, RIGHT);
            reports.of[i] = &table.members[i];
        }
        talk(&table);
        struct oral_blame blame = oral_blame(&reports, 1);
        assert_true(blame.explained && !blame.lied && !blame.suspects);
        assert_int_equal(blame.silent, 2);
        assert_int_equal(oral_settled(&reports, 0), RIGHT);
    }
}

static void more_liars_than_can_be(void **state)
{
    (void)state;
    struct table table = {.count = 4, .liars = 3, .lie = two_faced, .behaviour = 1};
    struct oral_reports reports = {.count = 4};
    for (uint32_t i = 0; i < 4; i++) {
        oral_begin(&table.members[i], 4, i, RIGHT);
        reports.of[i] = &table.members[i];
    }
    talk(&table);
    struct oral_blame blame = oral_blame(&reports, 1);
    assert_false(blame.explained);
    assert_int_equal(blame.lied | blame.suspects, 0);
}

static void what_counts(void **state)
{
    (void)state;
    struct oral o;
    oral_begin(&o, 4, 0, RIGHT);
    struct oral_said early = {{2, {2, 1}}, RIGHT}, first = {{1, {1}}, RIGHT},
                     again = {{1, {1}}, WRONG};
    struct oral_said own = {{2, {0, 1}}, RIGHT}, twice = {{2, {1, 1}}, RIGHT};
    struct oral_said stranger = {{1, {4}}, RIGHT}, none = {{0}, RIGHT}, third = {{3, {3, 2, 1}}, 1};
    assert_true(oral_hear(&o, 1, &early));
    assert_true(oral_hear(&o, 1, &first));
    assert_true(oral_hear(&o, 1, &again)); /* the first word counts */
    assert_int_equal(oral_heard(&o, &first.path), RIGHT);
    assert_false(oral_hear(&o, 2, &first));
    assert_false(oral_hear(&o, 1, &own));
    assert_false(oral_hear(&o, 1, &twice));
    assert_false(oral_hear(&o, 4, &stranger));
    assert_false(oral_hear(&o, 1, &none));
    assert_false(oral_hear(&o, 1, &third));
    assert_false(oral_complete(&o));
    assert_true(oral_next(&o));
    struct oral_said late = {{1, {2}}, RIGHT};
    assert_false(oral_hear(&o, 2, &late));
    assert_int_equal(oral_heard(&o, &late.path), ORAL_NOTHING);
    assert_false(oral_next(&o));
    assert_false(oral_hear(&o, 1, &early));
}

/* Everything that is known comes back from its text; how much is said is what the paper says. */
static void as_text(void **state)
{
    (void)state;
    static const uint32_t messages[] = {[4] = 36, [7] = 1092};
    for (uint32_t count = 4; count <= 7; count += 3) {
        struct table table = {.count = count};
        uint32_t said = 0;
        for (uint32_t i = 0; i < count; i++)
            oral_begin(&table.members[i], count, i, UINT64_MAX - i);
        struct oral_said out[ORAL_SAID];
        struct table counted = table;
        for (bool more = true; more;) {
            for (uint32_t from = 0; from < count; from++)
                for (uint32_t to = 0; to < count; to++)
                    said += oral_tell(&counted.members[from], to, out);
            for (uint32_t i = 0; i < count; i++)
                more = oral_next(&counted.members[i]);
        }
        assert_int_equal(said, messages[count]);
        talk(&table);
        for (uint32_t i = 0; i < count; i++) {
            char text[ORAL_TEXT_MAX];
            struct oral back;
            size_t len = oral_print_all(&table.members[i], text, sizeof text);
            assert_true(len > 0 && len < sizeof text - 32);
            assert_true(oral_read_all(bytes_from(text), count, i, &back));
            assert_memory_equal(&back, &table.members[i], sizeof back);
        }
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_liar_of_four),
        cmocka_unit_test(two_liars_of_seven),
        cmocka_unit_test(whom_it_blames),
        cmocka_unit_test(silence_is_no_lie),
        cmocka_unit_test(more_liars_than_can_be),
        cmocka_unit_test(what_counts),
        cmocka_unit_test(as_text),
    };
    return mutant_options(argc, argv) ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
}
