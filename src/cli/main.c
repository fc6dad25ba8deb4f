/* SPDX-License-Identifier: MIT
 *
 * main.c: pactfs COMMAND ...
 */
#include <stdio.h>
#include <string.h>

#include "admin/admin.h"
#include "admin/hint.h"
#include "cli/line/line.h"
#include "cli/relay/service.h"
#include "cli/txn/service.h"
#include "io/os/crash_note.h"
#include "io/os/memory.h"
#include "mount_helper/helper.h"
#include "node/mount/keeper.h"
#include "node/mount/service_listener.h"

/* Is --json among the options of a command line that runs no command? */
static bool mentions_json(char **argv)
{
    for (; *argv && strcmp(*argv, "--") != 0; argv++)
        if (strcmp(*argv, "--json") == 0)
            return true;
    return false;
}

static int run(char **argv)
{
    static struct line line;
    bool json = mentions_json(argv + 1);
    bool overview = strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0;
    bool version =
        strcmp(argv[1], "--version") == 0 || (strcmp(argv[1], "version") == 0 && !argv[2]);
    int code = overview || version ? EXIT_DONE : line_parse(argv + 1, &line);
    bool runs = code == EXIT_DONE && !overview && !version && !line.asks_help;
    if (runs ? line_wants_json(&line) : json)
        output_json_begin();
    struct store_error error;
    if (runs && memory_check(&error) != OK) {
        complain("%s", error.text);
        return EXIT_USAGE;
    }
    if (runs)
        return line_run(&line, argv[0]);
    if (version)
        printf("pactfs %s\n", PACTFS_VERSION);
    else if (code == EXIT_DONE)
        print_help(line.noun, line.verb);
    return code;
}

int main(int argc, char **argv)
{
    crash_note_install();
    if (argc > 0 && strcmp(argv[0], KEEPER_TITLE) == 0)
        return keeper_main(argc, argv);
    if (argc == 2 && strcmp(argv[0], TXN_SERVICE_TITLE) == 0)
        return txn_service_main(argv[1]);
    if (argc == 2 && strcmp(argv[0], RELAY_SERVICE_TITLE) == 0)
        return relay_service_main(argv[1]);
    hint_begin(&line_hint_table, argv);
    if (argc > 0 && is_mount_helper(argv[0]))
        return mount_helper(argc, argv);
    if (argc < 2) {
        print_help(NULL, NULL);
        return EXIT_USAGE;
    }
    return output_json_end(run(argv));
}
