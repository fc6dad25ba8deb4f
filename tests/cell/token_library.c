/* SPDX-License-Identifier: MIT
 *
 * token_library.c: causality tokens through libpactfs.
 *
 *   token_library HOME VOLUME FILE          writes the file, and prints the token
 *   token_library HOME VOLUME FILE TOKEN MS awaits the token, and prints the file or the error
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "pactfs/pactfs.h"

int main(int argc, char **argv)
{
    static char text[PACTFS_TOKEN_MAX], why[PACTFS_TEXT_MAX];
    struct pactfs *volume = NULL;
    int64_t result;
    if ((argc != 4 && argc != 6) || pactfs_connect(argv[1], argv[2], &volume, why) != 0)
        return 2;
    if (argc == 4) {
        result = pactfs_write(volume, NULL, argv[3], "written", 7);
        if (result == 0 && pactfs_token(volume, text, 8) == -ERANGE)
            result = pactfs_token(volume, text, sizeof text);
    } else {
        result = pactfs_await(volume, argv[4], strtoull(argv[5], NULL, 10));
        if (result == 0)
            result = pactfs_read(volume, NULL, argv[3], text, sizeof text - 1);
    }
    pactfs_disconnect(volume);
    if (result < 0)
        printf("%d", (int)-result);
    else
        printf("%s", text);
    return 0;
}
