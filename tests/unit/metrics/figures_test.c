/* SPDX-License-Identifier: MIT
 *
 * figures_test.c: histograms, and the text that Prometheus reads.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/metrics/figures.h"

static const struct figure room = {"pactfs_room_bytes", FIGURE_GAUGE, "Room"};
static const struct figure calls = {"pactfs_calls_total", FIGURE_COUNTER, "Calls"};
static const struct figure took = {"pactfs_call_duration_seconds", FIGURE_HISTOGRAM, "Time"};

static void histogram_places_follow_each_other(void **state)
{
    (void)state;
    for (uint32_t i = 1; i < HISTOGRAM_PLACES; i++) {
        uint64_t from = histogram_from(i);
        assert_true(from > histogram_from(i - 1));
        assert_int_equal(histogram_place(from), i);
        assert_int_equal(histogram_place(from - 1), i - 1);
    }
    assert_int_equal(histogram_place(0), 0);
    assert_int_equal(histogram_place(UINT64_MAX), HISTOGRAM_PLACES - 1);
}

static int by_size(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Against the sorted list of all that was added. */
static void quantiles_are_near(void **state)
{
    struct histogram histogram = {0};
    static const uint32_t parts[] = {0, 10, 250, 500, 900, 990, 999, 1000};
    uint64_t all[5000], seed = 7;
    (void)state;
    assert_int_equal(histogram_quantile(&histogram, 500), 0);
    for (size_t i = 0; i < 5000; i++) {
        seed = seed * UINT64_C(6364136223846793005) + 1442695040888963407u;
        all[i] = UINT64_C(2000) + (seed >> 33 >> (seed >> 60));
        histogram_add(&histogram, all[i]);
    }
    qsort(all, 5000, sizeof *all, by_size);
    assert_int_equal(histogram_count(&histogram), 5000);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        size_t rank = 5000 * parts[i] / 1000 < 5000 ? 5000 * parts[i] / 1000 : 4999;
        double exact = (double)all[rank];
        double found = (double)histogram_quantile(&histogram, parts[i]);
        assert_true(found > exact / 1.25 && found < exact * 1.25);
    }
}

static void samples_of_one_figure_stand_together(void **state)
{
    const struct figure_label a[] = {{"volume", "a"}, {NULL, NULL}};
    const struct figure_label b[] = {{"volume", "b"}, {"node", "x"}, {NULL, NULL}};
    struct figures figures = {0};
    struct text text = {0};
    (void)state;
    figures_add(&figures, &room, a, 1.5);
    figures_add(&figures, &calls, NULL, 12345678901234);
    figures_add(&figures, &room, b, 0);
    figures_print(&figures, &text);
    assert_string_equal(text_string(&text), "# HELP pactfs_room_bytes Room.\n"
                                            "# TYPE pactfs_room_bytes gauge\n"
                                            "pactfs_room_bytes{volume=\"a\"} 1.5\n"
                                            "pactfs_room_bytes{volume=\"b\",node=\"x\"} 0\n"
                                            "# HELP pactfs_calls_total Calls.\n"
                                            "# TYPE pactfs_calls_total counter\n"
                                            "pactfs_calls_total 12345678901234\n");
    text_free(&text);
    figures_free(&figures);
}

static void names_of_users_stay_text(void **state)
{
    static const struct {
        const char *name, *shown;
    } names[] = {
        {"plain", "plain"},
        {"a\"b\\c", "a\\\"b\\\\c"},
        {"x\ny\033[2Jz", "x\\\\x0ay\\\\x1b[2Jz"},
        {"\xc3\xa9\xe2\x82\xac\xf0\x9f\x90\x9f", "\xc3\xa9\xe2\x82\xac\xf0\x9f\x90\x9f"},
        {"\xc3", "\\\\xc3"},                       /* cut off */
        {"\xc0\xaf", "\\\\xc0\\\\xaf"},            /* longer than it has to be */
        {"\xed\xa0\x80", "\\\\xed\\\\xa0\\\\x80"}, /* half of a pair of UTF-16 */
        {"\xc2\x9b"
         "1m",
         "\\\\xc2\\\\x9b1m"}, /* steers a terminal */
        {"\xff", "\\\\xff"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct figure_label labels[] = {{"volume", names[i].name}, {NULL, NULL}};
        struct figures figures = {0};
        struct text text = {0}, wanted = {0};
        figures_add(&figures, &room, labels, 1);
        figures_print(&figures, &text);
        text_add(&wanted, "pactfs_room_bytes{volume=\"%s\"} 1\n", names[i].shown);
        assert_non_null(strstr(text_string(&text), text_string(&wanted)));
        text_free(&text);
        text_free(&wanted);
        figures_free(&figures);
    }
}

static void histograms_add_up(void **state)
{
    const struct figure_label labels[] = {{"op", "read"}, {NULL, NULL}};
    struct histogram histogram = {0};
    struct figures figures = {0};
    struct text text = {0};
    (void)state;
    histogram_add(&histogram, 500);                     /* below the first bound */
    histogram_add(&histogram, 1024);                    /* on it: the next bucket */
    histogram_add(&histogram, 1000000);                 /* a millisecond */
    histogram_add(&histogram, UINT64_C(1000000000000)); /* beyond the last */
    figures_add_histogram(&figures, &took, labels, &histogram);
    figures_add_histogram(&figures, &took, NULL, &histogram);
    figures_print(&figures, &text);
    static const char *const lines[] = {
        "pactfs_call_duration_seconds_bucket{op=\"read\",le=\"1.024e-06\"} 1\n",
        "pactfs_call_duration_seconds_bucket{op=\"read\",le=\"4.096e-06\"} 2\n",
        "pactfs_call_duration_seconds_bucket{op=\"read\",le=\"0.000262144\"} 2\n",
        "pactfs_call_duration_seconds_bucket{op=\"read\",le=\"0.001048576\"} 3\n",
        "pactfs_call_duration_seconds_bucket{op=\"read\",le=\"68.7194767\"} 3\n",
        "pactfs_call_duration_seconds_bucket{op=\"read\",le=\"+Inf\"} 4\n",
        "pactfs_call_duration_seconds_sum{op=\"read\"} 1000.001001524\n",
        "pactfs_call_duration_seconds_count{op=\"read\"} 4\n",
        "pactfs_call_duration_seconds_bucket{le=\"+Inf\"} 4\n",
        "pactfs_call_duration_seconds_sum 1000.001001524\n",
        "pactfs_call_duration_seconds_count 4\n",
    };
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        assert_non_null(strstr(text_string(&text), lines[i]));
    text_free(&text);
    figures_free(&figures);
}

static void texts_of_processes_become_one(void **state)
{
    const struct figure_label a[] = {{"mount", "/a"}, {NULL, NULL}};
    const struct figure_label b[] = {{"mount", "/b"}, {NULL, NULL}};
    struct histogram histogram = {0};
    struct figures all = {0}, one = {0}, other = {0};
    struct text text = {0}, wanted = {0};
    (void)state;
    figures_add(&one, &room, a, 1);
    figures_add_histogram(&one, &took, a, &histogram);
    figures_add(&other, &calls, b, 3);
    figures_add(&other, &room, b, 2);
    figures_print(&one, &text);
    assert_true(figures_read(&all, text_string(&text), text.len));
    text_clear(&text);
    figures_print(&other, &text);
    assert_true(figures_read(&all, text_string(&text), text.len));
    figures_add(&all, &room, NULL, 7); /* and one of this process */

    figures_free(&one);
    figures_add(&one, &room, a, 1);
    figures_add(&one, &room, b, 2);
    figures_add(&one, &room, NULL, 7);
    figures_add_histogram(&one, &took, a, &histogram);
    figures_add(&one, &calls, b, 3);
    text_clear(&text);
    figures_print(&all, &text);
    figures_print(&one, &wanted);
    assert_string_equal(text_string(&text), text_string(&wanted));
    text_free(&text);
    text_free(&wanted);
    figures_free(&all);
    figures_free(&one);
    figures_free(&other);
}

static void other_texts_are_refused(void **state)
{
    static const char *const texts[] = {
        "pactfs_room_bytes 1\n",                                       /* no head */
        "# HELP pactfs_room_bytes Room.\npactfs_room_bytes 1",         /* no end */
        "# HELP pactfs_room_bytes Room.\npactfs_rooms 1\n",            /* another's */
        "# HELP pactfs_room_bytes Room.\n# TYPE pactfs_calls gauge\n", /* likewise */
        "# HELP 7 x\n",
        "\n",
    };
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct figures figures = {0};
        assert_false(figures_read(&figures, texts[i], strlen(texts[i])));
        figures_free(&figures);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histogram_places_follow_each_other),
        cmocka_unit_test(quantiles_are_near),
        cmocka_unit_test(samples_of_one_figure_stand_together),
        cmocka_unit_test(names_of_users_stay_text),
        cmocka_unit_test(histograms_add_up),
        cmocka_unit_test(texts_of_processes_become_one),
        cmocka_unit_test(other_texts_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
