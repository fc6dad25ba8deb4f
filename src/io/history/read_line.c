/* SPDX-License-Identifier: MIT
 *
 * read_line.c: one line: the header, or an event.
 *
 * Law
 *   R1  A process has at most one transaction under way: busy, and which.
 *   R2  Times do not go back; a line without one has the last one's.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/base/assert.h"
#include "core/base/saved.h"
#include "core/base/utf8.h"
#include "io/history/reader.h"

enum err reader_fault(struct reader *reader, const char *format, ...)
{
    struct history_fault *fault = reader->fault;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(fault->text, sizeof fault->text, format, arguments);
    va_end(arguments);
    fault->line = reader->line;
    return ERR_DECODE;
}

void reader_word(const json_t *text, char *word, size_t size)
{
    snprintf(word, size, "%s", json_is_string(text) ? json_string_value(text) : "");
    for (; *word; word++)
        if (*word >= 'A' && *word <= 'Z')
            *word = (char)(*word - 'A' + 'a');
}

bool reader_is_word(const json_t *word, const char *expected)
{
    return json_is_string(word) && strcasecmp(json_string_value(word), expected) == 0;
}

/* --- fields --- */

json_t *reader_field(json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);
    for (void *at = json_object_iter(object); at && !value; at = json_object_iter_next(object, at))
        if (strcasecmp(json_object_iter_key(at), name) == 0)
            value = json_object_iter_value(at);
    return value;
}

/* It may be written as a string. */
static enum err whole_number(struct reader *reader, const json_t *json, const char *name,
                             int64_t *number)
{
    const char *text = json_string_value(json);
    char *end = NULL;
    errno = 0;
    if (text)
        *number = strtoll(text, &end, 10);
    if (text ? end != text && !*end && !errno : reader_whole(json, number))
        return OK;
    return reader_fault(reader, "\"%s\" is not a whole number of 64 bits", name);
}

static enum err optional_bool(struct reader *reader, json_t *line, const char *name, bool *value)
{
    const json_t *json = reader_field(line, name);
    *value = json_is_true(json) || reader_is_word(json, "true");
    if (!json || *value || json_is_false(json) || reader_is_word(json, "false"))
        return OK;
    return reader_fault(reader, "\"%s\" is neither true nor false", name);
}

/* A copy that the caller frees; NULL when it is not there. */
static enum err optional_string(struct reader *reader, json_t *line, const char *name, char **copy)
{
    const json_t *json = reader_field(line, name);
    *copy = json_is_string(json) ? allocated(strdup(json_string_value(json))) : NULL;
    return json && !*copy ? reader_fault(reader, "\"%s\" is not a string", name) : OK;
}

static enum err optional_volume(struct reader *reader, json_t *line, uint32_t *volume)
{
    const json_t *json = reader_field(line, "volume");
    *volume = reader->history->volume;
    return json ? reader_value(reader, json, false, volume) : OK;
}

static enum err take_time(struct reader *reader, json_t *line)
{
    const json_t *json = reader_field(line, "time");
    int64_t time;
    if (!json)
        return OK;
    if (whole_number(reader, json, "time", &time) != OK)
        return ERR_DECODE;
    if (time < 0)
        return reader_fault(reader, "a time is a number of nanoseconds from some beginning on, "
                                    "not negative");
    if ((uint64_t)time < reader->time)
        return reader_fault(reader,
                            "the time goes back: line %llu has %llu. Events stand in "
                            "the order in which they happened",
                            (unsigned long long)reader->time_line,
                            (unsigned long long)reader->time);
    reader->time = (uint64_t)time;
    reader->time_line = reader->line;
    return OK;
}

static enum err take_process(struct reader *reader, json_t *line, uint32_t *process)
{
    const json_t *json = reader_field(line, "process");
    int64_t number;
    if (!json)
        return reader_fault(reader, "\"process\" is missing: whose event is it?");
    if (whole_number(reader, json, "process", &number) != OK)
        return ERR_DECODE;
    if (number < 0 || number > HISTORY_PROCESS_MAX)
        return reader_fault(reader, "processes have numbers from 0 to %u", HISTORY_PROCESS_MAX);
    *process = (uint32_t)number;
    if (*process < reader->process_room)
        return OK;
    uint32_t room = *process < 64 ? 64 : *process * 2;
    reader->processes = allocated(realloc(reader->processes, room * sizeof *reader->processes));
    memset(reader->processes + reader->process_room, 0,
           (room - reader->process_room) * sizeof *reader->processes);
    reader->process_room = room;
    return OK;
}

/* --- transactions --- */

static enum err begin(struct reader *reader, json_t *line)
{
    uint32_t process, volume;
    enum err err = take_process(reader, line, &process);
    if (err != OK)
        return err;
    struct process_state *state = &reader->processes[process];
    if (state->busy)
        return reader_fault(reader,
                            "process %u begins while its operation of line %llu has not ended; end "
                            "that one before, perhaps as \"unknown\"",
                            process, (unsigned long long)state->line);
    err = optional_volume(reader, line, &volume);
    if (err != OK)
        return err;
    const json_t *acts = reader_field(line, "acts");
    if (!acts)
        return reader_fault(reader, "\"acts\" is missing, as in \"acts\":[[\"read\",\"x\"]]");
    state->txn = history_begin(reader->history, process, reader->time);
    state->line = reader->line;
    state->busy = true;
    return reader_acts(reader, acts, volume);
}

static enum err end(struct reader *reader, json_t *line, enum outcome outcome)
{
    uint32_t process;
    bool durable;
    enum err err = take_process(reader, line, &process);
    if (err != OK)
        return err;
    struct process_state *state = &reader->processes[process];
    if (!state->busy)
        return reader_fault(reader, "process %u has nothing under way that could end here",
                            process);
    err = optional_bool(reader, line, "durable", &durable);
    if (err == OK && outcome == OUTCOME_DONE)
        err = reader_answers(reader, reader_field(line, "answers"), state->txn);
    if (err != OK)
        return err;
    reader->history->txns[state->txn].durable = durable && outcome == OUTCOME_DONE;
    history_end(reader->history, state->txn, reader->time, outcome);
    state->busy = false;
    return OK;
}

static enum err happen(struct reader *reader, json_t *line, enum history_event_kind kind)
{
    char *text;
    enum err err = optional_string(reader, line, "text", &text);
    if (err == OK)
        history_event(reader->history, kind, reader->time, text ? text : "");
    free(text);
    return err;
}

static enum err event(struct reader *reader, json_t *line)
{
    const json_t *word = reader_field(line, "event");
    enum err err = take_time(reader, line);
    if (err != OK)
        return err;
    if (!word)
        return reader_fault(reader, "\"event\" is missing, as in \"event\":\"begin\"");
    if (reader_is_word(word, "begin"))
        return begin(reader, line);
    if (reader_is_word(word, "done"))
        return end(reader, line, OUTCOME_DONE);
    if (reader_is_word(word, "failed"))
        return end(reader, line, OUTCOME_FAILED);
    if (reader_is_word(word, "unknown"))
        return end(reader, line, OUTCOME_UNKNOWN);
    if (reader_is_word(word, "crash"))
        return happen(reader, line, EVENT_CRASH);
    if (reader_is_word(word, "healed"))
        return happen(reader, line, EVENT_HEALED);
    if (reader_is_word(word, "converged"))
        return happen(reader, line, EVENT_CONVERGED);
    if (reader_is_word(word, "note"))
        return happen(reader, line, EVENT_NOTE);
    if (reader_is_word(word, "end")) {
        reader->ended = true;
        return OK;
    }
    return reader_fault(reader,
                        "there is no such event; there are begin, done, failed, unknown, crash, "
                        "healed, converged, note and end");
}

/* --- the header --- */

static enum err promises(struct reader *reader, const json_t *list)
{
    char word[32];
    enum promise promise;
    if (!json_is_array(list))
        return reader_fault(reader, "\"promises\" is an array, as in [\"causal\"]");
    for (size_t i = 0; i < json_array_size(list); i++) {
        reader_word(json_array_get(list, i), word, sizeof word);
        if (!promise_of_word(word, &promise))
            return reader_fault(reader, "there is no promise '%s'; see: pactfs check --promises",
                                word);
        reader->file->promised[promise] = true;
    }
    reader->file->promises = true;
    return OK;
}

static enum err header(struct reader *reader, json_t *line)
{
    const json_t *json = reader_field(line, "pactfs-history");
    int64_t version;
    if (!json)
        return reader_fault(reader, "this is no history: the first line is a header, such as "
                                    "{\"pactfs-history\":1}");
    if (whole_number(reader, json, "pactfs-history", &version) != OK)
        return ERR_DECODE;
    if (version != HISTORY_VERSION)
        return reader_fault(reader,
                            "version %lld of the format is not known here; this PactFS reads "
                            "version 1",
                            (long long)version);
    reader->has_header = true;
    enum err err = optional_volume(reader, line, &reader->history->volume);
    if (err == OK)
        err = optional_string(reader, line, "contract", &reader->file->contract);
    if (err == OK)
        err = optional_string(reader, line, "made-by", &reader->file->made_by);
    if (err == OK)
        err = optional_bool(reader, line, "ends", &reader->ends);
    if (err == OK && reader_field(line, "promises"))
        err = promises(reader, reader_field(line, "promises"));
    if (err == OK && reader_field(line, "models"))
        err = reader_models(reader, reader_field(line, "models"));
    return err;
}

/* --- a line --- */

static bool is_blank_or_comment(struct bytes text, size_t from)
{
    while (from < text.len && (text.data[from] == ' ' || text.data[from] == '\t'))
        from++;
    return from == text.len || text.data[from] == '#';
}

/* jansson calls a cut within a literal, an escape or a character invalid, not premature. */
static bool is_cut(struct bytes text, const json_error_t *error)
{
    return json_error_code(error) == json_error_premature_end_of_input ||
           ((size_t)error->position + UTF8_MAX > text.len && text.data[text.len - 1] != '}');
}

static enum err refuse_syntax(struct reader *reader, struct bytes text, const json_error_t *error)
{
    if (memchr(text.data, 0, text.len))
        return reader_fault(reader, "the line has a zero byte; " SAVED_ZERO_ADVICE);
    reader->fault->column = error->column > 0 ? (uint64_t)error->column : 1;
    return reader_fault(reader, "the line is not valid JSON: %s", error->text);
}

enum err reader_line(struct reader *reader, struct bytes line, bool last)
{
    json_error_t error;
    reader->line++;
    if (is_blank_or_comment(line, 0))
        return OK;
    json_auto_t *json = json_loadb((const char *)line.data, line.len,
                                   JSON_REJECT_DUPLICATES | JSON_DISABLE_EOF_CHECK, &error);
    if (!json && last && reader->has_header && is_cut(line, &error)) {
        reader->history->cut_off = true;
        return OK;
    }
    if (!json)
        return refuse_syntax(reader, line, &error);
    if (!json_is_object(json) || !is_blank_or_comment(line, (size_t)error.position))
        return reader_fault(reader, "one line has one object { }, and nothing else");
    if (!reader->has_header)
        return header(reader, json);
    if (reader->ended)
        return reader_fault(reader, "nothing follows the event \"end\"");
    return event(reader, json);
}
