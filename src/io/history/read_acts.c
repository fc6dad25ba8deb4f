/* SPDX-License-Identifier: MIT
 *
 * read_acts.c: acts and their answers.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/history/reader.h"

#define NUMBERS_MAX (1 << 24)

/* How an act is written: its arguments behind the key, how many of them may be left out or null,
 * and an example for complaints. */
struct form {
    uint8_t model;
    uint8_t least, most;
    uint8_t nullable; /* bits: these arguments may be null */
    const char *example;
};

static const struct form forms[ACT_CODE_COUNT] = {
    [ACT_READ] = {0, 0, 0, 0, "[\"read\",\"x\"]"},
    [ACT_WRITE] = {MODEL_REGISTER, 1, 1, 0, "[\"write\",\"x\",5]"},
    [ACT_CAS] = {MODEL_REGISTER, 2, 2, 1, "[\"cas\",\"x\",4,5]"},
    [ACT_APPEND] = {MODEL_LIST, 1, 1, 0, "[\"append\",\"x\",5]"},
    [ACT_ADD] = {MODEL_SET, 1, 1, 0, "[\"add\",\"x\",5]"},
    [ACT_INCREMENT] = {MODEL_COUNTER, 1, 1, 0, "[\"increment\",\"x\",1]"},
    [ACT_MKDIR] = {MODEL_TREE, 3, 3, 4, "[\"mkdir\",\"tree\",1,\"a\",7]"},
    [ACT_CREATE] = {MODEL_TREE, 3, 3, 4, "[\"create\",\"tree\",1,\"a\",7]"},
    [ACT_LINK] = {MODEL_TREE, 3, 3, 0, "[\"link\",\"tree\",7,1,\"b\"]"},
    [ACT_UNLINK] = {MODEL_TREE, 2, 2, 0, "[\"unlink\",\"tree\",1,\"a\"]"},
    [ACT_RMDIR] = {MODEL_TREE, 2, 2, 0, "[\"rmdir\",\"tree\",1,\"a\"]"},
    [ACT_RENAME] = {MODEL_TREE, 5, 5, 0, "[\"rename\",\"tree\",1,\"a\",2,\"b\",\"replace\"]"},
    [ACT_LOOKUP] = {MODEL_TREE, 2, 2, 0, "[\"lookup\",\"tree\",1,\"a\"]"},
    [ACT_LIST] = {MODEL_TREE, 1, 1, 0, "[\"list\",\"tree\",1]"},
    [ACT_PUT] = {MODEL_TREE, 2, 2, 2, "[\"put\",\"tree\",7,\"text\"]"},
    [ACT_GET] = {MODEL_TREE, 1, 1, 0, "[\"get\",\"tree\",7]"},
    [ACT_LINKS] = {MODEL_TREE, 1, 1, 0, "[\"links\",\"tree\",7]"},
    [ACT_SYNC] = {0, 0, 0, 0, "[\"sync\"]"},
    [ACT_ACQUIRE] = {0, 0, 0, 0, "[\"acquire\",\"x\"]"},
    [ACT_SHARE] = {0, 0, 0, 0, "[\"share\",\"x\"]"},
    [ACT_RELEASE] = {0, 0, 0, 0, "[\"release\",\"x\"]"},
};

/* Lists are full of numbers: those that were met are found without their text. */
static uint32_t number_value(struct reader *reader, int64_t number)
{
    if (number < 0 || number >= NUMBERS_MAX)
        return history_number(reader->history, number);
    if (number >= reader->number_room) {
        uint32_t room = reader->number_room ? reader->number_room : 1024;
        while (room <= number)
            room *= 2;
        reader->numbers = allocated(realloc(reader->numbers, room * sizeof *reader->numbers));
        for (uint32_t i = reader->number_room; i < room; i++)
            reader->numbers[i] = VALUE_NONE;
        reader->number_room = room;
    }
    uint32_t *value = &reader->numbers[number];
    if (*value == VALUE_NONE)
        *value = history_number(reader->history, number);
    return *value;
}

bool reader_whole(const json_t *json, int64_t *number)
{
    const double real = json_real_value(json), exact = 0x1p53;
    const bool is_exact = json_is_real(json) && real > -exact && real < exact;
    *number = is_exact ? (int64_t)real : json_integer_value(json);
    return json_is_integer(json) || (is_exact && (double)*number == real);
}

enum err reader_value(struct reader *reader, const json_t *json, bool may_be_null, uint32_t *value)
{
    int64_t number;
    *value = VALUE_NONE;
    if (reader_whole(json, &number))
        *value = number_value(reader, number);
    else if (json_is_string(json))
        *value = history_value(reader->history, json_string_value(json), json_string_length(json));
    else if (!json_is_null(json))
        return reader_fault(reader, "a value is a whole number or a string");
    else if (!may_be_null)
        return reader_fault(reader, "a value is needed, not null");
    return OK;
}

static enum err check_room(struct reader *reader)
{
    const struct history *h = reader->history;
    if (h->txn_count < HISTORY_COUNT_MAX && h->act_count < HISTORY_COUNT_MAX &&
        h->pool_count + (uint64_t)reader->value_count < HISTORY_COUNT_MAX &&
        history_values(h) < HISTORY_COUNT_MAX)
        return OK;
    reader_fault(reader,
                 "the history is too large: more than %u transactions, acts, values or elements of "
                 "answers",
                 HISTORY_COUNT_MAX);
    return ERR_LIMIT;
}

/* --- acts --- */

/* They begin at the element `first`. */
static enum err act_args(struct reader *reader, const json_t *json, size_t first,
                         struct history_act *act)
{
    const struct form *form = &forms[act->code];
    const size_t count = json_array_size(json) - first;
    enum err err = OK;
    if (count < form->least || count > form->most)
        return reader_fault(reader, "%s: %s is written as %s",
                            count > form->most ? "too many arguments" : "something is missing",
                            act_word(act->code), form->example);
    for (size_t i = 0; i < count && err == OK; i++)
        err = reader_value(reader, json_array_get(json, first + i), form->nullable >> i & 1,
                           &act->args[i]);
    return err;
}

static enum err check_act(struct reader *reader, const struct history_act *act)
{
    int64_t number;
    if (act->code == ACT_INCREMENT && !history_integer(reader->history, act->args[0], &number))
        return reader_fault(reader, "an increment is by a number");
    if (act->code == ACT_RENAME) {
        const char *how = history_text(reader->history, act->args[4]);
        if (strcmp(how, "replace") != 0 && strcmp(how, "new") != 0 && strcmp(how, "exchange") != 0)
            return reader_fault(reader, "a rename ends with \"replace\", \"new\" or \"exchange\"");
    }
    return OK;
}

/* The word at the beginning, as a code. */
static enum err act_code(struct reader *reader, const json_t *text, uint8_t *code)
{
    char word[16];
    enum act_code found;
    reader_word(text, word, sizeof word);
    if (!act_of_word(word, &found))
        return reader_fault(reader,
                            "there is no act '%s'; there are read, write, cas, append, add, "
                            "increment, sync, acquire, share, release and those of a tree (mkdir, "
                            "create, link, unlink, rmdir, rename, lookup, list, put, get, links)",
                            word);
    *code = (uint8_t)found;
    return OK;
}

static enum err one_act(struct reader *reader, const json_t *json, uint32_t volume)
{
    struct history_act act = {0};
    if (!json_is_string(json_array_get(json, 0)))
        return reader_fault(reader, "an act is written as [\"read\",\"x\"]");
    enum err err = act_code(reader, json_array_get(json, 0), &act.code);
    const bool has_key = act.code != ACT_SYNC;
    if (err == OK && has_key && json_array_size(json) < 2)
        return reader_fault(reader, "the key is missing: %s is written as %s", act_word(act.code),
                            forms[act.code].example);
    if (err == OK && has_key)
        err = reader_key(reader, json_array_get(json, 1), volume, forms[act.code].model, &act.key);
    if (err == OK)
        err = act_args(reader, json, has_key ? 2 : 1, &act);
    if (err == OK)
        err = check_act(reader, &act);
    if (err == OK)
        err = check_room(reader);
    if (err == OK)
        history_add(reader->history, &act);
    return err;
}

enum err reader_acts(struct reader *reader, const json_t *acts, uint32_t volume)
{
    enum err err = OK;
    if (!json_array_size(acts))
        return reader_fault(reader, "there is no act; one is written as [\"read\",\"x\"]");
    for (size_t i = 0; i < json_array_size(acts) && err == OK; i++)
        err = one_act(reader, json_array_get(acts, i), volume);
    return err;
}

/* --- answers --- */

static enum err answer_array(struct reader *reader, const json_t *json)
{
    enum err err = OK;
    reader->value_count = (uint32_t)json_array_size(json); /* a line is shorter than that */
    if (reader->value_count > reader->value_room) {
        reader->value_room = reader->value_count * 2;
        reader->values =
            allocated(realloc(reader->values, reader->value_room * sizeof *reader->values));
    }
    for (uint32_t i = 0; i < reader->value_count && err == OK; i++)
        err = reader_value(reader, json_array_get(json, i), false, &reader->values[i]);
    return err == OK ? check_room(reader) : err;
}

static bool err_of_name(const json_t *name, enum err *err)
{
    for (unsigned i = 1; i < ERR_COUNT; i++) {
        if (reader_is_word(name, err_name((enum err)i))) {
            *err = (enum err)i;
            return true;
        }
    }
    return false;
}

/* {"fault":"NOENT"} */
static enum err answer_fault(struct reader *reader, json_t *json, struct history_act *act)
{
    const json_t *name = reader_field(json, "fault");
    enum err found;
    if (act->code != ACT_CAS &&
        (act->code == ACT_SYNC || act->code == ACT_READ || forms[act->code].model != MODEL_TREE))
        return reader_fault(reader, "only acts of a tree, and cas, are answered with a fault; "
                                    "when the whole transaction took no effect, its event is "
                                    "\"failed\"");
    if (!name || json_object_size(json) != 1)
        return reader_fault(reader, "a fault is written as {\"fault\":\"NOENT\"}");
    if (!err_of_name(name, &found))
        return reader_fault(reader, "there is no fault of that name; they are called as errno's "
                                    "without the E, such as NOENT and EXIST");
    act->fault = (uint8_t)found;
    return OK;
}

static bool answered_by_value(const struct history_act *act)
{
    return act->code == ACT_READ || act->code == ACT_LOOKUP || act->code == ACT_GET ||
           act->code == ACT_LINKS;
}

/* A value or null, of an act that has no array for an answer. */
static enum err answer_scalar(struct reader *reader, const json_t *json, struct history_act *act)
{
    int64_t number;
    if (!answered_by_value(act) && json_is_null(json))
        return OK;
    if (!answered_by_value(act))
        return reader_fault(
            reader, "%s has no answer but null%s", act_word(act->code),
            forms[act->code].model == MODEL_TREE || act->code == ACT_CAS ? " or a fault" : "");
    bool may_be_null = act->code == ACT_READ || act->code == ACT_GET;
    enum err err = reader_value(reader, json, may_be_null, &act->value);
    if (err == OK && act->code == ACT_READ) {
        err = reader_key_answered(reader, act->key, false);
        if (err == OK && !history_integer(reader->history, act->value, &number))
            err = reader_not_number(reader, act->key);
    }
    return err;
}

static enum err one_answer(struct reader *reader, json_t *json, uint32_t txn, uint32_t index)
{
    struct history *history = reader->history;
    struct history_act *act = &history->acts[history->txns[txn].first + index];
    if (json_is_object(json))
        return answer_fault(reader, json, act);
    if (!json_is_array(json) && act->code == ACT_LIST)
        return reader_fault(reader, "list is answered with an array of names and inodes, "
                                    "as in [\"a\",7,\"b\",9]");
    if (!json_is_array(json))
        return answer_scalar(reader, json, act);
    if (act->code != ACT_READ && act->code != ACT_LIST)
        return reader_fault(reader, "%s is not answered with an array", act_word(act->code));
    enum err err = answer_array(reader, json);
    if (err == OK && act->code == ACT_READ)
        err = reader_key_answered(reader, act->key, true);
    if (err == OK && act->code == ACT_LIST && reader->value_count % 2)
        err = reader_fault(reader, "the answer of a list has a name and an inode in turn");
    if (err == OK)
        history_answer_list(history, txn, index, reader->values, reader->value_count);
    return err;
}

static enum err no_answers(struct reader *reader, uint32_t txn)
{
    const struct history *history = reader->history;
    for (uint32_t i = 0; i < history->txns[txn].count; i++) {
        const struct history_act *act = history_act(history, &history->txns[txn], i);
        if (answered_by_value(act) || act->code == ACT_LIST)
            return reader_fault(reader,
                                "\"answers\" is missing, and %s has one; or was it "
                                "\"failed\" or \"unknown\"?",
                                act_word(act->code));
    }
    return OK;
}

enum err reader_answers(struct reader *reader, const json_t *answers, uint32_t txn)
{
    const uint32_t count = reader->history->txns[txn].count;
    enum err err = OK;
    if (!answers)
        return no_answers(reader, txn);
    if (json_array_size(answers) != count)
        return reader_fault(reader, "%zu answers to %u acts; an act without an answer has null",
                            json_array_size(answers), count);
    for (uint32_t i = 0; i < count && err == OK; i++)
        err = one_answer(reader, json_array_get(answers, i), txn, i);
    return err;
}
