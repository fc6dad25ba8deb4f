/* SPDX-License-Identifier: MIT
 *
 * settings.h: texts of KEY = VALUE lines as people write and save them, made plain. None of their
 * words has a capital letter, a quote or a character beyond ASCII. So capitals become small
 * letters, and quotes blanks. All else is for whoever reads the text to refuse.
 *
 * Law
 *   T1  What comes out as ASCII goes in again without a change.
 *   T2  A line stays a line, with the same number.
 */
#ifndef PACTFS_BASE_SETTINGS_H
#define PACTFS_BASE_SETTINGS_H

#include "core/base/bytes.h"
#include "core/base/text.h"

/* Adds the text to `plain`. False: it ends in the middle of a letter. */
bool settings_plain(struct bytes written, struct text *plain);

#endif
