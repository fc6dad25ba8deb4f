/* SPDX-License-Identifier: MIT
 *
 * table.h: the table of commands. The parser, --help, the shells' completion, pactfs(1) and
 * docs/reference/commands.md all come from it; scripts/commands.py writes the last two.
 *
 * A command is `pactfs NOUN VERB`, or one word such as `pactfs status`. Both are a struct verb.
 * Every list ends with an entry of zeros.
 */
#ifndef PACTFS_CLI_COMMANDS_TABLE_H
#define PACTFS_CLI_COMMANDS_TABLE_H

#include "admin/cell_client.h"
#include "cli/cli.h"

/* An option. --home, --json and --help need none: every command takes them. */
struct flag {
    const char *name;  /* "--at" */
    const char *value; /* "TIME", or the choices as "fifo|causal"; NULL: it takes no value */
    const char *help;  /* NULL: it is accepted, but not shown */
    bool repeats;      /* as in struct option */
};

/* What becomes of --home. */
enum home_use {
    HOME_AS_OPTION, /* the function reads it */
    HOME_AS_WORD,   /* the function takes the home as its first argument */
    HOME_AS_DIR,    /* the function calls it --dir */
    HOME_NOT_NEEDED /* the arguments are paths, which say it all */
};

struct verb {
    const char *name; /* and other names after it, separated by spaces; see also verb_named */
    /* The arguments, as in "VOLUME [PATH]... --at TIME -- COMMAND...". Their number is checked, and
     * their names choose what a shell completes (line/complete.c). */
    const char *words;
    const char *summary; /* one line; NULL: only pactfs itself runs this command */
    const char *text;    /* for --help, which wraps it and must fit 24 lines; \n ends a paragraph */
    const char *details; /* more of it, for the man page; or NULL */
    const struct flag *flags;
    const char *examples; /* separated by \n */
    bool takes_data;      /* as in struct command */
    /* When it needs confirmation (admin/confirm.h), to follow "It asks before it"; or NULL. Exactly
     * these commands have the flag YES. */
    const char *asks;

    /* What it does is one of these four. A function gets the arguments behind the verb. */
    int (*run)(const struct arguments *arguments);
    /* It also gets this machine's home in a cell. */
    int (*in_cell)(const struct arguments *arguments, const struct cell_home *home);
    /* It gets the home in the cell of the volume that its first argument means. A name stays as it
     * was typed, and any other word becomes the volume's UUID. */
    int (*on_volume)(const struct arguments *arguments, const struct cell_home *home);
    const char *same; /* another spelling of this one-word command; the row needs only a name */

    /* With a function. */
    bool never_path; /* on_volume: a second run must not hit the volume around a directory */
    enum home_use home;
    unsigned most_words; /* 0: as `words` says */
    /* It prints text only. It does not see --json, whose document holds all of that text. */
    bool prints_text;
    /* Standard output belongs to data or to the user's program, so --json leaves it alone. */
    bool (*writes_data)(const struct arguments *arguments);
};

struct noun {
    const char *name; /* and its plural, after a space */
    const char *summary;
    const char *text;  /* or NULL */
    const char *guide; /* "operate/nodes.md" */
    const struct verb *verbs;
};

#define FLAGS(...) ((const struct flag[]){__VA_ARGS__, {.name = NULL}})
#define VERBS(...) ((const struct verb[]){__VA_ARGS__, {.name = NULL}})

/* clang-format off */
#define FLAG(name, value, help)     {name, value, help, false}
#define REPEATED(name, value, help) {name, value, help, true}
#define HIDDEN(name, value)         {name, value, NULL, false}
#define OVERWRITE(help) FLAG("--overwrite", NULL, help)
#define DRY_RUN     FLAG("--dry-run", NULL, "show what would happen, and change nothing")
#define YES         FLAG("--yes", NULL, "do not ask for confirmation")
#define READY_FD    HIDDEN("--ready-fd", "FD")
#define ALLOW_OTHER FLAG("--allow-other", NULL, \
                         "open the mount to other users, as root's mounts are")
#define MOUNT_FLAGS FLAG("--ino32", NULL, "for 32-bit programs without large-file support"), \
                    FLAG("--nosuid", NULL, "as in mount(8); so are --nodev and --noexec"), \
                    HIDDEN("--nodev", NULL), HIDDEN("--noexec", NULL)
#define LOG_LEVEL   FLAG("--log", "error|info|debug", "the log level (default: info)")
#define LOG_SLOW    FLAG("--slow", "DURATION", \
                         "log operations that take this long, such as 500ms; or off")
/* clang-format on */

#define TIME_TEXT     "TIME is like '2026-12-21 09:30', 2026-12-21T09:30:00Z or '10m ago'."
#define SELECTOR_TEXT "A SELECTOR matches labels, as in rack=b,tier!=cold,gpu,!spare."

/* A part of the manual, and of pactfs --help. */
struct topic {
    const char *title;
    /* Nouns and one-word commands, by their first names, separated by spaces. A word that is both
     * means the noun. Each is in one topic, except for the daily one-word commands. */
    const char *names;
};

/* index.c: all of them. */
extern const struct topic topics[];
extern const struct noun *const nouns[];
extern const struct verb *const plain_commands[]; /* lists of one-word commands */
extern const char *const daily_commands[];        /* "status", "volume list" */

/* These return NULL if there is none. */
const struct noun *noun_named(const char *word);
/* Also knows ls, add, remove, rm, info and describe as names of list, create, delete and show. */
const struct verb *verb_named(const struct noun *noun, const char *word);
const struct verb *plain_named(const char *word);

/* The row that describes `verb`: itself, or the one that its `same` names. */
const struct verb *verb_row(const struct verb *verb);
/* For a verb's writes_data. */
bool always_writes_data(const struct arguments *arguments);
/* Is this one-word command a noun too, as `mount` is? */
bool is_also_noun(const struct verb *plain);
/* Is `word` one of `names`, which are separated by spaces? */
bool among_names(const char *word, const char *names);
/* The length of the first of them, for "%.*s". */
int first_name(const char *names);

#endif
