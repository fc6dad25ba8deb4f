/* SPDX-License-Identifier: MIT
 *
 * labels.c: see labels.h.
 */
#include "core/labels/labels.h"

#include "core/base/assert.h"
#include "core/base/utf8.h"

/* --- keys and values --- */

static struct bytes trimmed(const char *text, size_t len)
{
    for (; len && text[0] == ' '; len--)
        text++;
    while (len && text[len - 1] == ' ')
        len--;
    return (struct bytes){(const uint8_t *)text, len};
}

static enum err take_key(struct bytes key, struct label *out, struct store_error *error)
{
    bool valid = key.len > 0 && key.len <= LABEL_KEY_MAX;
    for (size_t i = 0; valid && i < key.len; i++) {
        int c = key.data[i] >= 'A' && key.data[i] <= 'Z' ? key.data[i] - 'A' + 'a' : key.data[i];
        bool inner = i > 0 && i + 1 < key.len && (c == '-' || c == '_' || c == '.' || c == '/');
        valid = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || inner;
        out->key[i] = (char)c;
    }
    if (!valid)
        return err_say(error, ERR_USAGE,
                       "'%.*s' cannot be the key of a label: use 1 to %u ASCII letters and digits, "
                       "with '-', '_', '.' or '/' between them.",
                       (int)(key.len < 200 ? key.len : 200), (const char *)key.data, LABEL_KEY_MAX);
    out->key[key.len] = '\0';
    return OK;
}

static enum err take_value(struct bytes value, struct label *out, struct store_error *error)
{
    if (value.len == 0)
        return err_say(error, ERR_USAGE,
                       "The label '%s' has no value. '%s-' removes a label, and '!%s' selects "
                       "those without it.",
                       out->key, out->key, out->key);
    if (value.len > LABEL_VALUE_MAX)
        return err_say(error, ERR_USAGE, "The value of the label '%s' is longer than %u bytes.",
                       out->key, LABEL_VALUE_MAX);
    for (size_t at = 0, len; at < value.len; at += len) {
        len = utf8_printable(value.data + at, value.len - at);
        if (len == 0)
            return err_say(error, ERR_USAGE,
                           "The value of the label '%s' has a control character or invalid UTF-8 "
                           "at byte %zu.",
                           out->key, at + 1);
    }
    memcpy(out->value, value.data, value.len);
    out->value[value.len] = '\0';
    return OK;
}

static enum err take_label(const char *text, size_t len, struct label *out,
                           struct store_error *error)
{
    const char *equals = memchr(text, '=', len);
    if (!equals)
        return err_say(error, ERR_USAGE,
                       "'%.200s' is not a label: write KEY=VALUE to set one, or KEY- to remove it.",
                       text);
    size_t before = (size_t)(equals - text);
    enum err err = take_key(trimmed(text, before), out, error);
    return err != OK ? err : take_value(trimmed(equals + 1, len - before - 1), out, error);
}

/* --- label sets --- */

bool labels_valid(struct bytes text)
{
    struct label label = {.key = ""}, last = {.key = ""};
    uint32_t count = 0;
    if (text.len > LABELS_TEXT_MAX)
        return false;
    for (size_t at = 0, len; at < text.len; at += len + 1) {
        const char *line = (const char *)text.data + at, *end = memchr(line, '\n', text.len - at);
        len = end ? (size_t)(end - line) : 0;
        if (!end || !memchr(line, '=', len) || take_label(line, len, &label, NULL) != OK)
            return false;
        size_t key_len = strlen(label.key);
        if (++count > LABELS_MAX || strcmp(last.key, label.key) >= 0 ||
            key_len + 1 + strlen(label.value) != len || memcmp(line, label.key, key_len) != 0)
            return false;
        last = label;
    }
    return true;
}

bool labels_next(const char **at, struct label *out)
{
    size_t len = strcspn(*at, "\n");
    if (len == 0)
        return false;
    enum err err = take_label(*at, len, out, NULL);
    INVARIANT(err == OK && (*at)[len] == '\n'); /* LB1 */
    *at += len + 1;
    return true;
}

/* A removal has an empty value. */
static enum err take_change(const char *word, struct label *out, struct store_error *error)
{
    size_t len = strlen(word);
    out->value[0] = '\0';
    if (len > 0 && word[len - 1] == '-' && !strchr(word, '='))
        return take_key(trimmed(word, len - 1), out, error);
    return take_label(word, len, out, error);
}

static uint32_t add_label(struct text *labels, const struct label *label)
{
    if (!label->value[0])
        return 0;
    text_add(labels, "%s=%s\n", label->key, label->value);
    return 1;
}

enum err labels_change(struct text *labels, const char *word, struct store_error *error)
{
    struct label change = {.key = ""}, old = {.key = ""};
    struct text next = {0};
    uint32_t count = 0;
    bool placed = false;
    enum err err = take_change(word, &change, error);
    if (err != OK)
        return err;
    for (const char *at = text_string(labels); labels_next(&at, &old);) {
        int order = strcmp(old.key, change.key);
        if (order >= 0 && !placed)
            count += add_label(&next, &change);
        placed = placed || order >= 0;
        if (order != 0)
            count += add_label(&next, &old);
    }
    if (!placed)
        count += add_label(&next, &change);
    if (count > LABELS_MAX || next.len > LABELS_TEXT_MAX) {
        text_free(&next); /* LB2 */
        return err_say(error, ERR_LIMIT,
                       "There is no space for the label '%s': a volume or node has at most %u "
                       "labels, of %u bytes together. Remove one with KEY-.",
                       change.key, LABELS_MAX, LABELS_TEXT_MAX);
    }
    INVARIANT(labels_valid(bytes_from(text_string(&next))));
    text_free(labels);
    *labels = next;
    return OK;
}

/* --- selectors --- */

struct condition {
    struct label label; /* an empty value stands for any */
    bool negated;
};

/* Copies the text up to the next separating comma, and advances behind that. */
static struct bytes next_term(const char **at, char term[SELECTOR_MAX + 1])
{
    size_t len = 0;
    for (; **at && **at != ','; (*at)++) {
        if (**at == '\\' && (*at)[1] == ',')
            (*at)++;
        term[len++] = **at;
    }
    if (**at)
        (*at)++;
    term[len] = '\0';
    return trimmed(term, len);
}

static enum err take_condition(struct bytes term, struct condition *out, struct store_error *error)
{
    const char *text = (const char *)term.data, *equals = memchr(text, '=', term.len);
    out->label.value[0] = '\0';
    if (!equals) {
        out->negated = text[0] == '!';
        return take_key(trimmed(text + out->negated, term.len - out->negated), &out->label, error);
    }
    size_t before = (size_t)(equals - text);
    out->negated = before > 0 && equals[-1] == '!';
    enum err err = take_key(trimmed(text, before - out->negated), &out->label, error);
    if (err != OK)
        return err;
    return take_value(trimmed(equals + 1, term.len - before - 1), &out->label, error);
}

/* KEY==VALUE means KEY=VALUE, as in kubectl. A label's value may itself begin with '=', so that
 * reading holds too. */
static bool is_wanted(const char *value, const char *wanted)
{
    if (!wanted[0] || strcmp(value, wanted) == 0)
        return true;
    return wanted[0] == '=' && strcmp(value, wanted + 1 + strspn(wanted + 1, " ")) == 0;
}

static bool holds(const struct condition *condition, const char *labels)
{
    const struct label *wanted = &condition->label;
    struct label label;
    while (labels_next(&labels, &label))
        if (strcmp(label.key, wanted->key) == 0)
            return is_wanted(label.value, wanted->value) != condition->negated;
    return condition->negated;
}

static enum err evaluate(const char *selector, const char *labels, bool *matches,
                         struct store_error *error)
{
    char buffer[SELECTOR_MAX + 1];
    struct condition condition;
    uint32_t count = 0;
    *matches = true;
    if (strlen(selector) > SELECTOR_MAX)
        return err_say(error, ERR_USAGE, "A selector has at most %u bytes.", SELECTOR_MAX);
    while (*selector) {
        struct bytes term = next_term(&selector, buffer);
        if (term.len == 0)
            continue;
        enum err err = take_condition(term, &condition, error);
        if (err != OK)
            return err;
        *matches = *matches && holds(&condition, labels);
        count++;
    }
    if (count == 0)
        return err_say(error, ERR_USAGE,
                       "The selector has no condition: write KEY=VALUE, KEY!=VALUE, KEY or !KEY.");
    return OK;
}

enum err selector_check(const char *selector, struct store_error *error)
{
    bool matches;
    return evaluate(selector, "", &matches, error);
}

bool selector_matches(const char *selector, const char *labels)
{
    bool matches;
    return !selector[0] || (evaluate(selector, labels, &matches, NULL) == OK && matches);
}
