/* SPDX-License-Identifier: MIT
 *
 * survey.c: finds a table's separator and width, and whether it seems to have a header.
 */
#include "core/import/private.h"

#define SAMPLE_ROWS 1000u
#define COLUMNS     64u /* that are looked at for a header */

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

/* Also a date or a time. */
static bool is_numeric(struct bytes field)
{
    bool digit = false;
    for (size_t i = 0; i < field.len; i++) {
        digit |= is_digit(field.data[i]);
        if (!is_digit(field.data[i]) && !strchr("+-.,:/% ", field.data[i]))
            return false;
    }
    return digit;
}

static bool has_digit(const struct text *text)
{
    for (size_t i = 0; i < text->len; i++)
        if (is_digit((uint8_t)text->data[i]))
            return true;
    return false;
}

static bool has_only_decimal_commas(struct bytes field)
{
    for (size_t i = 0; i < field.len; i++)
        if (field.data[i] == ',' && (i == 0 || i + 1 == field.len || !is_digit(field.data[i - 1]) ||
                                     !is_digit(field.data[i + 1])))
            return false;
    return true;
}

/* A bit for each column. */
struct kinds {
    uint64_t words, numbers;
};

static struct kinds survey_row(struct survey *survey, const struct csv_row *row)
{
    struct kinds kinds = {0};
    survey->rows++;
    survey->split += row->filled > 1;
    survey->width = row->filled > survey->width ? row->filled : survey->width;
    survey->narrowest = row->count < survey->narrowest ? row->count : survey->narrowest;
    survey->stray_quotes += row->stray_quote && !survey->dialect.no_quotes;
    survey->stray_first |= row->stray_first && !survey->dialect.no_quotes;
    for (uint32_t i = 0; i < row->filled; i++) {
        struct bytes field = csv_field(row, i);
        survey->decimal_commas &= has_only_decimal_commas(field);
        if (i < COLUMNS && field.len)
            *(is_numeric(field) ? &kinds.numbers : &kinds.words) |= UINT64_C(1) << i;
    }
    return kinds;
}

struct survey survey_with(const struct sample *sample, struct csv_dialect dialect)
{
    struct survey survey = {.dialect = dialect, .narrowest = UINT32_MAX, .decimal_commas = true};
    struct kinds first = {0}, below = {0};
    bool lone_first = false;
    for (size_t at = 0; at < sample->text.len && survey.rows < SAMPLE_ROWS;
         at += sample->row->len) {
        struct bytes rest = {sample->text.data + at, sample->text.len - at};
        enum csv_result result = csv_read(rest, sample->whole, dialect, sample->row);
        survey.broken = result != CSV_ROW && result != CSV_MORE;
        if (result != CSV_ROW)
            break;
        if (!sample->row->filled)
            continue;
        struct kinds kinds = survey_row(&survey, sample->row);
        lone_first |= survey.rows == 1 && sample->row->filled == 1;
        survey.first_digit |= survey.rows == 1 && has_digit(&sample->row->storage);
        if (survey.rows == 1)
            first = kinds;
        else
            below = (struct kinds){below.words | kinds.words, below.numbers | kinds.numbers};
    }
    survey.first_number = first.numbers != 0;
    survey.title_likely = lone_first && 2 * survey.split >= survey.rows;
    survey.header_likely = survey.rows > 2 && (first.words & below.numbers & ~below.words);
    return survey;
}

static bool splits_most(const struct survey *survey)
{
    return 2 * survey->split > survey->rows && 2 * survey->stray_quotes <= survey->rows;
}

/* Tabs, and semicolons between numbers with decimal commas, are meant as separators even where a
 * row does not fit: that row is then reported. */
static uint32_t rank(const struct survey *survey)
{
    uint8_t separator = survey->dialect.separator;
    bool fits = !survey->broken && survey->rows && survey->narrowest >= 2 &&
                survey->narrowest >= survey->width;
    if (splits_most(survey) && (separator == '\t' || (separator == ';' && survey->decimal_commas)))
        return separator == '\t' ? 10 : 9;
    if (!fits)
        return 0;
    if (separator == '\t' && survey->split && !survey->stray_first)
        return 10; /* no row's first tab can lie inside another dialect's quotes */
    return 1 + (survey->split ? 4u : 0) + (survey->stray_quotes ? 0 : 2u) + (separator == '\t');
}

struct survey survey_detect(const struct sample *sample, bool no_quotes, uint8_t *rival)
{
    static const uint8_t separators[] = {',', ';', '\t', '|'};
    struct survey best = {0};
    *rival = 0;
    for (size_t i = 0; i < sizeof separators; i++) {
        struct survey next = survey_with(sample, (struct csv_dialect){separators[i], no_quotes});
        if (i == 0 || rank(&next) > rank(&best) || (!rank(&best) && next.split > best.split)) {
            best = next;
            *rival = 0;
        } else if (rank(&best) && rank(&next) == rank(&best)) {
            *rival = separators[i];
        }
    }
    return best;
}
