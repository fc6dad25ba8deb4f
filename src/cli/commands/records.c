/* SPDX-License-Identifier: MIT
 *
 * records.c: pactfs records.
 */
#include "cli/commands/table.h"
#include "cli/records/commands.h"

#define TIMEOUT FLAG("--timeout", "SECONDS", "how long to wait for a lock (default: 90)")
#define EXIT_TEXT \
    "Exit code 75: the file stayed locked. 74: it is not known whether the change has committed."

static const struct verb verbs[] = {
    {.name = "scan list",
     .words = "FILE",
     .summary = "print records as TSV, in key order",
     .flags = FLAGS(FLAG("--from", "KEY", "the first key"),
                    FLAG("--to", "KEY", "the last key, which is included"),
                    FLAG("--prefix", "TEXT", "only keys that begin with TEXT"),
                    FLAG("--limit", "N", "at most N records"), TIMEOUT),
     .examples = "pactfs records scan ~/work/stock.db --from bolt --to nut",
     .run = records_scan,
     .home = HOME_NOT_NEEDED},
    {.name = "get show",
     .words = "FILE KEY",
     .summary = "print the value of a key",
     .flags = FLAGS(FLAG("--raw", NULL, "without a line end"), TIMEOUT),
     .examples = "pactfs records get ~/work/stock.db bolt-m4",
     .run = records_get,
     .home = HOME_NOT_NEEDED,
     .takes_data = true},
    {.name = "put set",
     .words = "FILE KEY [VALUE]",
     .summary = "store a value under a key",
     .text = "It creates FILE if necessary.\n" EXIT_TEXT,
     .flags = FLAGS(FLAG("--stdin", NULL, "read the value from standard input"), TIMEOUT),
     .examples = "pactfs records put ~/work/stock.db bolt-m4 250",
     .run = records_put,
     .home = HOME_NOT_NEEDED,
     .takes_data = true},
    {.name = "load",
     .words = "FILE [TABLE]",
     .summary = "load records from CSV or TSV",
     .text = "It reads TABLE or standard input, detects the separator and the encoding, and "
             "creates FILE if necessary. After an error nothing has changed.\n" EXIT_TEXT,
     .flags =
         FLAGS(FLAG("--header", NULL, "the first row names the columns"),
               FLAG("--no-header", NULL, "the first row is a record"),
               FLAG("--key", "COLUMN", "the key column (default: one named key, or the first)"),
               FLAG("--separator", "CHAR", "the separator of columns"),
               FLAG("--no-quotes", NULL, "quotes are ordinary characters"),
               FLAG("--skip", "N", "skip the first N lines"), TIMEOUT, DRY_RUN),
     .examples = "pactfs records load ~/work/stock.db stock.csv --header",
     .run = records_load,
     .home = HOME_NOT_NEEDED},
    {.name = "delete",
     .words = "FILE KEY",
     .summary = "delete a record",
     .text = EXIT_TEXT,
     .flags = FLAGS(TIMEOUT, DRY_RUN),
     .examples = "pactfs records delete ~/work/stock.db bolt-m4",
     .run = records_delete,
     .home = HOME_NOT_NEEDED,
     .takes_data = true},
    {.name = NULL},
};

const struct noun records_noun = {
    .name = "records record",
    .summary = "store and read records by key, in an indexed file",
    .text = "FILE is an SQLite database with the table records(key, value). Several machines can "
            "use it at once, also inside pactfs txn. Each command is one transaction.",
    .guide = "uses/databases.md",
    .verbs = verbs,
};
