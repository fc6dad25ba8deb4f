/* SPDX-License-Identifier: MIT
 *
 * hex.h: bytes as hexadecimal text, two digits each. It is written in lower case, and read in both.
 */
#ifndef PACTFS_BASE_HEX_H
#define PACTFS_BASE_HEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* 0 to 15; -1: the character is no digit. */
int hex_digit(int character);
/* Writes 2 * len digits and a NUL; returns `out`. */
char *hex_print(const uint8_t *bytes, size_t len, char *out);
/* False, and `bytes` is unchanged: `text` is not exactly 2 * len digits. */
bool hex_read(const char *text, uint8_t *bytes, size_t len);

#define UUID_TEXT 37u /* bytes, with the NUL */
/* In groups of 8-4-4-4-12 digits; returns `out`. */
char *hex_print_uuid(const uint8_t uuid[16], char out[UUID_TEXT]);
/* 32 digits, with any '-' behind the first. False, and `uuid` is unchanged: it is no UUID. */
bool hex_read_uuid(const char *text, uint8_t uuid[16]);

#endif
