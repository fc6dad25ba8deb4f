/* SPDX-License-Identifier: MIT
 *
 * page.h: the files of the page, as the folder page/ has them (embed.py).
 */
#ifndef PACTFS_CLI_WEB_PAGE_H
#define PACTFS_CLI_WEB_PAGE_H

#include <stddef.h>

struct page_file {
    const char *path, *type;
    const unsigned char *data;
    size_t len;
};

extern const struct page_file page_files[]; /* ended by one without a path */

#endif
