/* SPDX-License-Identifier: MIT
 *
 * admin.h: what the commands and the services behind them share. A command parses its arguments,
 * does one thing, and returns an exit code:
 *
 *   0  done
 *   1  it could not be done; stderr has a sentence with what is wrong and what to do
 *   2  the command line is not understood
 *   3  nothing is running for that home, or mounted there (status, umount, mount, sync, clean)
 *   4  scrub found damage, agree a replica that lies or differs
 *   5  a history breaks a promise (check, sim)
 *   6  check could not decide
 *  74  it is not known whether a transaction has happened
 *  75  a transaction was overtaken by others; it can be tried again
 */
#ifndef PACTFS_ADMIN_ADMIN_H
#define PACTFS_ADMIN_ADMIN_H

#include <jansson.h>
#include <stdbool.h>

#include "admin/output.h"
#include "node/home.h"

enum exit_code {
    EXIT_DONE = 0,
    EXIT_FAILED = 1,
    EXIT_USAGE = 2,
    EXIT_STOPPED = 3,
    EXIT_DAMAGE = 4,
    EXIT_BROKEN = 5,
    EXIT_UNDECIDED = 6,
    EXIT_UNKNOWN = 74, /* EX_IOERR of sysexits.h */
    EXIT_AGAIN = 75    /* EX_TEMPFAIL */
};

#define WORDS_MAX   64u
#define OPTIONS_MAX 32u /* of one command */
#define GIVEN_MAX   64u

struct option {
    const char *name;    /* "--mount" */
    const char *example; /* of the value that it takes; NULL: it takes none */
    bool repeats;        /* its command reads every value; otherwise a second value is refused */
};

struct arguments {
    const char *program; /* as it was called */
    const char *command;
    bool asks; /* the table of commands declares that it may ask for confirmation */
    const char *words[WORDS_MAX]; /* what is not an option; NULL behind the last */
    unsigned word_count;
    char **rest; /* what is behind "--", ended by NULL, where the command takes that as it is */
    struct {
        const struct option *option;
        const char *value;
    } given[GIVEN_MAX]; /* in their order; see option_value and option_given */
    unsigned given_count;
    const struct arguments *typed; /* of a copy in which words were replaced: the original */
};

struct command {
    const char *name, *synopsis;
    const struct option *options; /* that it takes, ended by one without a name; all take --help */
    unsigned least_words, most_words;
    bool takes_data; /* -5 is an argument, and an optional last argument may be empty */
};

/* arguments.c: EXIT_DONE, or EXIT_USAGE after saying what is wrong. */
int parse_arguments(const struct command *command, int argc, char **argv,
                    struct arguments *arguments);
bool option_given(const struct arguments *arguments, const char *name);
/* The value, or NULL; of an option that repeats, the last. */
const char *option_value(const struct arguments *arguments, const char *name);
/* A whole number from least to most as the option's value; the number is left alone when the option
 * was not given. False after saying what is wrong. */
struct option_range {
    const char *name;
    uint64_t least, most;
};
bool option_number(const struct arguments *arguments, const struct option_range *range,
                   uint64_t *number);

/* say.c: to people. Names are escaped (output.h), and hints completed (hint.h). */
__attribute__((format(printf, 1, 2))) int complain(const char *format,
                                                   ...); /* returns EXIT_FAILED */
/* "there is no command 'upp'; did you mean 'up'?": `what` is "command '", and `otherwise` comes
 * where no name is near. Returns EXIT_USAGE. */
int complain_unknown(const char *what, const char *word, const char *const *names,
                     const char *otherwise);
/* The sentence, or the error's own when there is none. Returns EXIT_FAILED. */
int complain_error(const struct store_error *error, enum err err);
bool on_terminal(void); /* stdout is one, and colour is wanted (NO_COLOR) */
void print_heading(const char *text);
void print_wrapped(const char *indent, const char *sentence);    /* at 80 columns */
const char *print_bytes(uint64_t bytes, char *buf, size_t size); /* "3.2 GiB"; returns buf */

/* table.c: aligned columns. Cells in the order of reading, then table_print, which empties it. */
#define TABLE_COLUMNS 11u
struct table {
    unsigned columns;
    const char *indent;
    char **cells;
    unsigned count, room;
};
__attribute__((format(printf, 2, 3))) void table_cell(struct table *table, const char *format, ...);
void table_print(struct table *table, const char *const *heads);

/* "64M", "1G" or MiB as a number, 8 MiB to 1 TiB; 0 for NULL. False after saying what is wrong. */
bool parse_cache(const char *word, uint64_t *bytes);

/* places.c: all give absolute paths without symbolic links as far as they exist. */
enum err resolve_path(const char *path, char out[HOME_PATH_MAX], struct store_error *error);
/* Likewise, but for a link that the path itself names; and the same with an exit code. */
enum err named_path_find(const char *word, char path[HOME_PATH_MAX], struct store_error *error);
int named_path(const char *word, char path[HOME_PATH_MAX]);
/* `word`, or $PACTFS_HOME, or the default home: $XDG_DATA_HOME/pactfs, ~/.local/share/pactfs. The
 * word cell:NAME stands for this machine's home in that cell, and fails if there is none. */
#define HOME_OF_CELL "cell:"
enum err resolve_new_home(const char *word, char out[HOME_PATH_MAX], struct store_error *error);
/* The same for a home that should exist. If none is named and the default one is missing, it is
 * the home of the only cell that this user has joined. */
enum err resolve_home(const char *word, char out[HOME_PATH_MAX], struct store_error *error);
/* For a command that may create the home that `word` names, as above. PERM: root would follow
 * another user's link to it (node/home.h, H4). */
enum err check_home_links(const char *word, struct store_error *error);
/* Makes the directories above the default home, unless root would refuse it. An exit code. */
int make_default_parents(const char *home);
/* True when `inner` is `outer` or lies in it; both resolved. */
bool path_inside(const char *inner, const char *outer);

/* Makes the last component of a mount point when it is missing, after clearing away what a dead
 * process left there; or says why not. */
int make_mount_point(const char *dir, bool *made);

/* mounts.c: is this the home of one volume on this machine? */
bool is_volume_home(const char *word);

/* client.c: talking to a running node. */
struct client {
    int fd;
    size_t used, taken, room;
    char *buf; /* as long as the longest line */
};
/* False: nothing runs there. */
bool client_open(struct client *client, const char *home);
/* The same to the socket of this name in a folder. */
bool client_open_named(struct client *client, const char *folder, const char *name);
void client_close(struct client *client);
/* Consumes `request`. */
bool client_send(struct client *client, json_t *request);
/* The next line of the answer, or NULL when the node ended, sent nonsense, or said nothing for
 * timeout_ms. The caller owns it. */
json_t *client_read(struct client *client, int timeout_ms);
/* Sends {"request": name} and returns the one answer, as client_read. */
json_t *client_ask(struct client *client, const char *name, int timeout_ms);
/* The same of {"request": name, "force": force}: umount and stop. */
json_t *client_ask_to_end(struct client *client, const char *name, bool force, int timeout_ms);
bool answer_ok(const json_t *answer);
/* Says the answer's error (or that there was none) and returns EXIT_FAILED. */
int complain_answer(const json_t *answer);

/* start.c: starts `pactfs WORDS...` in the background, with --ready-fd N behind the first word, and
 * waits for its one line, or NULL when it died without. When the line is not "ok", the process has
 * ended. */
json_t *start_background(const char *const *words, int timeout_ms);
/* The same with more to say. */
struct background {
    const char *const *words;
    int timeout_ms; /* for each line */
    /* Lines before the last; NULL: nobody hears them. */
    void (*line)(void *ctx, const json_t *line);
    void *ctx;
    /* It leaves this process's control group (admin/group.h), but begins a session of its own only
     * by itself, when it has mounted. */
    bool apart;
    /* It gets this signal when the calling thread ends, however that ends; 0: it lives on. */
    int death_signal;
    pid_t pid; /* of the process; set */
};
json_t *start_process(struct background *process);

/* A descriptor handed down by start_background, or -1: anything else is refused. */
int ready_descriptor(const char *text);

#define WAIT_MOST_S 86400u /* a mount may wait so long for its cell */
#define ANSWER_MS   20000  /* a node that runs answers a question within this time */

#endif
