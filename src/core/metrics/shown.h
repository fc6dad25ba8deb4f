/* SPDX-License-Identifier: MIT
 *
 * shown.h: names of files are bytes; people and programs read them as UTF-8. What is no letter of
 * it, or would steer a terminal, is shown in hexadecimal: "a\x1bb".
 */
#ifndef PACTFS_FIGURES_SHOWN_H
#define PACTFS_FIGURES_SHOWN_H

#include "core/base/bytes.h"
#include "core/base/text.h"

/* The length of the letter at the beginning of `left` bytes; 0: it is none. */
size_t shown_letter(const uint8_t *at, size_t left);
void text_add_shown(struct text *text, struct bytes bytes);

#endif
