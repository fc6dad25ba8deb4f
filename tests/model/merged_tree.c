/* SPDX-License-Identifier: MIT
 *
 * merged_tree.c: prints the merged tree of each history on standard input, line by line.
 */
#include "merged_tree.h"

#include <stdio.h>
#include <string.h>

int main(void)
{
    char line[4096], tree[16384];
    while (fgets(line, sizeof line, stdin)) {
        char *turns = line;
        line[strcspn(line, "\n")] = 0;
        const char *before = strsep(&turns, "|");
        merge_history(before, turns, tree, sizeof tree);
        if (puts(tree) < 0 || fflush(stdout) != 0)
            return 1;
    }
    return 0;
}
