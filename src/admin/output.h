/* SPDX-License-Identifier: MIT
 *
 * output.h: standard output and standard error of the commands.
 *
 * Invariants
 *   O1  Names and other data are escaped (format.h) in all that a command prints with printf,
 *       fprintf, vprintf, vfprintf or puts. This header redirects these five, and the build
 *       includes it in every file of the program, so that no call can forget. fputs and fwrite
 *       stay verbatim: they are for a file's contents and for formats with their own quoting.
 *   O2  Between output_json_begin and output_json_end, standard output receives one JSON document
 *       and nothing else.
 */
#ifndef PACTFS_ADMIN_OUTPUT_H
#define PACTFS_ADMIN_OUTPUT_H

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>

/* As fprintf. Streams other than stdout and stderr get the arguments verbatim. */
__attribute__((format(printf, 2, 3))) int output_print(FILE *stream, const char *format, ...);
__attribute__((format(printf, 2, 0))) int output_vprint(FILE *stream, const char *format,
                                                        va_list arguments);
/* To stdout or stderr: text of several lines, whose line breaks are meant. */
void output_lines(FILE *stream, const char *text);

#undef printf
#undef fprintf
#define printf(...)                         output_print(stdout, __VA_ARGS__)
#define fprintf(stream, ...)                output_print(stream, __VA_ARGS__)
#define vprintf(format, arguments)          output_vprint(stdout, format, arguments)
#define vfprintf(stream, format, arguments) output_vprint(stream, format, arguments)
#define puts(line)                          output_print(stdout, "%s\n", line)

/* Prints the command's document and consumes it. NULL, which jansson makes of a string that is not
 * UTF-8, prints nothing: output_json_end then reports an error. */
void print_json(json_t *json);

/* Prints "pactfs: SENTENCE" on stderr, and keeps the sentence for output_json_end. */
void output_error(const char *sentence);

/* Keeps the name of the error, a static string, for output_json_end. */
void output_code(const char *name);

/* For --json. From now on, whatever else is written to standard output is held back. */
void output_json_begin(void);
/* If the command has printed no document, prints one:
 *
 *     {"ok": false, "error": SENTENCES, "code": NAME, "exit_code": N}
 *
 * with "output", if any was held back. Without output_code, the name follows from the exit code.
 *
 * Returns the exit code: `code`, or 1 if that is 0 and the output could not be written. */
int output_json_end(int code);

#endif
