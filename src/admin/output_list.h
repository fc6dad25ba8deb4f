/* SPDX-License-Identifier: MIT
 *
 * output_list.h: a JSON document with a list too long for memory (output.c). The elements go to a
 * temporary file first, so a command that fails halfway still prints one document (O2).
 */
#ifndef PACTFS_ADMIN_OUTPUT_LIST_H
#define PACTFS_ADMIN_OUTPUT_LIST_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* Appends the element to `spool`, and consumes it. A failure shows in ferror(spool). */
void output_list_add(FILE *spool, json_t *element);
/* Prints {"ok": true, NAME: [the elements]} as the command's document, from the spool's position.
 * False: the spool cannot be read; the document then ends the list there and has "ok": false. */
bool output_list_print(const char *name, FILE *spool);

#endif
