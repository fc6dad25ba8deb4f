/* SPDX-License-Identifier: MIT
 *
 * begin_at.c: begin_at HOME VOLUME SECONDS prints the result of pactfs_begin_at.
 */
#include <pactfs/pactfs.h>
#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv)
{
    struct pactfs *volume = NULL;
    struct pactfs_txn *txn = NULL;
    if (argc != 4 || pactfs_connect(argv[1], argv[2], &volume, NULL) != 0)
        return 1;
    printf("%d\n", pactfs_begin_at(volume, strtoull(argv[3], NULL, 10) * 1000000000, &txn));
    if (txn)
        pactfs_rollback(volume, txn);
    pactfs_disconnect(volume);
    return 0;
}
