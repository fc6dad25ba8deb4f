/* SPDX-License-Identifier: MIT
 *
 * reader.h: a history file as it is read, line by line. Private to src/io/history.
 */
#ifndef PACTFS_HISTORY_READER_H
#define PACTFS_HISTORY_READER_H

#include <jansson.h>

#include "io/history/history_file.h"

/* How sure it is what a key is. */
enum certainty {
    KEY_OPEN = 0, /* only reads without answers so far */
    KEY_GUESSED,  /* from the shape of an answer: an array (list or set), or not (register, counter)
                   */
    KEY_FIXED,    /* by an act, or by the header */
};

struct key_state {
    uint8_t certainty;
    bool not_number; /* a read was answered with what is no number */
    uint64_t line;   /* where it became so */
};

struct process_state {
    bool busy;
    uint32_t txn;
    uint64_t line; /* where it began */
};

/* "models" of the header. */
struct declared {
    uint32_t volume, name;
    uint8_t model;
};

struct reader {
    struct history_file *file;
    struct history *history;
    struct history_fault *fault;
    uint64_t line;
    bool has_header, ends, ended;
    uint64_t time, time_line; /* of the last line that had one */
    struct process_state *processes;
    uint32_t process_room;
    struct key_state *keys; /* beside history->keys */
    uint32_t key_room;
    struct declared *declared; /* sorted */
    uint32_t declared_count, declared_room;
    uint32_t *numbers; /* the value of each number below number_room, VALUE_NONE: not met yet */
    uint32_t number_room;
    uint32_t *values; /* of the answer being read */
    uint32_t value_count, value_room;
};

/* Fills the fault with this line and the text; returns ERR_DECODE. */
enum err reader_fault(struct reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The format's own words mean the same in capitals; keys and values are the user's. reader_word
 * copies a string in small letters, as far as it fits; any other value gives "". */
bool reader_is_word(const json_t *word, const char *expected);
void reader_word(const json_t *text, char *word, size_t size);
/* The member of that name, or else one that differs from it only in capitals; or NULL. */
json_t *reader_field(json_t *object, const char *name);

/* --- read_key.c: what a key is --- */

/* ["volume", "key"] or "key"; numbers will do as well. `volume` is of keys that name none. `model`
 * is what the act takes, 0 for a read. */
enum err reader_key(struct reader *reader, const json_t *json, uint32_t volume,
                    enum history_model model, uint32_t *key);
/* A read of the key was answered with an array, or not. */
enum err reader_key_answered(struct reader *reader, uint32_t key, bool array);
/* "models" of the header, and their order afterwards. */
enum err reader_models(struct reader *reader, json_t *models);
/* The answer of a counter was no number: a fault if it is known to be a counter. */
enum err reader_not_number(struct reader *reader, uint32_t key);

/* --- read_acts.c --- */

/* A number without a fraction, also if it is written as 5.0. */
bool reader_whole(const json_t *json, int64_t *number);
/* A string, or a whole number; null gives VALUE_NONE when it may be. */
enum err reader_value(struct reader *reader, const json_t *json, bool may_be_null, uint32_t *value);
/* The array of acts, added to the transaction that has just begun. */
enum err reader_acts(struct reader *reader, const json_t *acts, uint32_t volume);
/* The array of answers of a transaction; it may be NULL if no act has one. */
enum err reader_answers(struct reader *reader, const json_t *answers, uint32_t txn);

/* --- read_line.c --- */

/* One line, without its end. `last`: nothing stands behind it, not even an end of line: then it may
 * be cut off. */
enum err reader_line(struct reader *reader, struct bytes line, bool last);

#endif
