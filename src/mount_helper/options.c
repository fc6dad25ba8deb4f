/* SPDX-License-Identifier: MIT
 *
 * options.c: see options.h.
 */
#include "mount_helper/options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* not of disks */
#include <unistd.h>

#include "admin/admin.h"
#include "core/base/assert.h"
#include "core/base/text.h"

/* What the kernel is told of. */
static const struct flag {
    const char *name;
    unsigned long kernel;
} flags[] = {{"ro", MS_RDONLY},
             {"nosuid", MS_NOSUID},
             {"nodev", MS_NODEV},
             {"noexec", MS_NOEXEC},
             {"sync", MS_SYNCHRONOUS},
             {"dirsync", MS_DIRSYNC},
             {"noatime", MS_NOATIME},
             {"nolock", 0},
             {"syncfs", 0},
             {"notify", 0},
             {"ino32", 0}};
#define FLAGS (sizeof flags / sizeof *flags)

/* And the words that take it back. */
static const char *const opposites[FLAGS] = {"rw",    "suid", "dev",   "exec",
                                             "async", NULL,   "atime", "lock"};

/* For others (systemd, mount(8), whoever reads fstab), or without a meaning here. */
static const char *const passed_over[] = {
    "defaults",   "auto",        "noauto",        "fail",     "nofail",     "_netdev",
    "_rnetdev",   "user",        "nouser",        "users",    "nousers",    "owner",
    "noowner",    "group",       "nogroup",       "silent",   "loud",       "relatime",
    "norelatime", "strictatime", "nostrictatime", "diratime", "nodiratime", "lazytime",
    "nolazytime", "iversion",    "noiversion",    "mand",     "nomand",     NULL};
static const char *const for_others[] = {"x-", "X-", "comment=", "user=", "helper=", "uhelper="};
#define STARTS (sizeof for_others / sizeof *for_others)

/* Ours. */
static const char *const values[] = {"home=", "at=", "cache=", "subdir=", "timeout=", "wait="};
#define VALUES (sizeof values / sizeof *values)

#define OPTION_WORDS 72u
#define WAIT_UNSET   (ASKED_FOREVER - 1)

static bool is_for_others(const char *word)
{
    for (const char *const *name = passed_over; *name; name++)
        if (strcmp(word, *name) == 0)
            return true;
    for (size_t i = 0; i < STARTS; i++)
        if (strncmp(word, for_others[i], strlen(for_others[i])) == 0)
            return true;
    return false;
}

static bool take_flag(struct asked *asked, const char *word)
{
    for (unsigned i = 0; i < FLAGS; i++) {
        if (strcmp(word, flags[i].name) == 0)
            asked->flags |= 1u << i;
        else if (opposites[i] && strcmp(word, opposites[i]) == 0)
            asked->flags &= ~(1u << i);
        else
            continue;
        return true;
    }
    return false;
}

static int unknown(const char *word)
{
    const char *names[OPTION_WORDS];
    unsigned count = 0;
    for (unsigned i = 0; i < FLAGS; i++) {
        names[count++] = flags[i].name;
        if (opposites[i])
            names[count++] = opposites[i];
    }
    for (const char *const *name = passed_over; *name; name++)
        names[count++] = *name;
    for (unsigned i = 0; i < VALUES; i++)
        names[count++] = values[i];
    names[count++] = "allow_other";
    names[count++] = "bg";
    names[count++] = "fg";
    names[count++] = "remount";
    names[count] = NULL;
    return complain_unknown("mount option '", word, names,
                            "man mount.pactfs lists them; mount -s ignores unknown options");
}

static int take_wait(struct asked *asked, const char *text)
{
    char *end = NULL;
    if (strcmp(text, "forever") == 0) {
        asked->wait_s = ASKED_FOREVER;
        return EXIT_DONE;
    }
    unsigned long seconds = text[0] >= '0' && text[0] <= '9' ? strtoul(text, &end, 10) : 0;
    if (!end || (*end && strcmp(end, "s") != 0) || seconds > WAIT_MOST_S) {
        complain(
            "timeout= and wait= take seconds from 0 to %u, as in timeout=80, or forever; not '%s'",
            WAIT_MOST_S, text);
        return EXIT_USAGE;
    }
    asked->wait_s = (uint32_t)seconds;
    return EXIT_DONE;
}

static int take_value(struct asked *asked, const char *word)
{
    const char **const places[VALUES] = {&asked->home, &asked->at, &asked->cache,
                                         &asked->subdirectory};
    unsigned i = 0;
    while (i < VALUES && strncmp(word, values[i], strlen(values[i])) != 0)
        i++;
    if (i == VALUES)
        return asked->sloppy || asked->remount ? EXIT_DONE : unknown(word);
    const char *value = word + strlen(values[i]);
    if (!*value) {
        complain("the mount option %s needs a value", values[i]);
        return EXIT_USAGE;
    }
    if (!places[i])
        return take_wait(asked, value);
    *places[i] = value;
    return EXIT_DONE;
}

/* mount(8) then adds what the kernel says of the mount, as user_id=0. */
static bool has_remount(const char *texts)
{
    static const char word[] = "remount";
    const char *found = texts;
    while (found && (found = strstr(found, word))) {
        bool begins = found == texts || found[-1] == ',';
        found += sizeof word - 1;
        if (begins && (!*found || *found == ','))
            return true;
    }
    return false;
}

static bool has_flag(const struct asked *asked, const char *name)
{
    for (unsigned i = 0; i < FLAGS; i++)
        if (strcmp(flags[i].name, name) == 0)
            return asked->flags >> i & 1;
    return false;
}

static int take_options(struct asked *asked)
{
    asked->remount = has_remount(asked->texts);
    char *rest = asked->texts, *word;
    int code = EXIT_DONE;
    while (code == EXIT_DONE && (word = strsep(&rest, ","))) {
        asked->netdev |= strcmp(word, "_netdev") == 0;
        if (!*word || is_for_others(word) || take_flag(asked, word))
            continue;
        if (strcmp(word, "allow_other") == 0)
            asked->allow_other = true;
        else if (strcmp(word, "bg") == 0 || strcmp(word, "fg") == 0)
            asked->background = word[0] == 'b';
        else if (strcmp(word, "remount") != 0)
            code = take_value(asked, word);
    }
    if (asked->wait_s == WAIT_UNSET)
        asked->wait_s = asked->background ? ASKED_BG_WAIT_S : ASKED_WAIT_S;
    if (code == EXIT_DONE && has_flag(asked, "nolock") && !has_flag(asked, "ro")) {
        complain("the mount option nolock needs ro: writers must see the locks of other machines");
        return EXIT_USAGE;
    }
    return code;
}

static int print_usage(FILE *file, int code)
{
    fputs(
        "usage: mount.pactfs SOURCE DIR [-fnsv] [-o OPTION,...]\n"
        "SOURCE is CELL/VOLUME[/DIR], VOLUME, or the home of one volume. mount(8) calls this for:\n"
        "  mount -t pactfs lab/work /srv/work\n"
        "and for lines of /etc/fstab:\n"
        "  lab/work /srv/work pactfs _netdev,nofail 0 0\n"
        "man mount.pactfs has more.\n",
        file);
    return code;
}

int asked_parse(int argc, char **argv, struct asked *asked, bool *done)
{
    struct text texts = {0};
    int letter;
    *asked = (struct asked){.program = argv[0], .wait_s = WAIT_UNSET};
    opterr = 0; /* getopt would print the letter raw */
    *done = argc == 2 && strcmp(argv[1], "--help") == 0;
    while (!*done && (letter = getopt(argc, argv, "fhno:st:vN:")) != -1) {
        if (letter == 'o')
            text_add(&texts, ",%s", optarg);
        asked->fake |= letter == 'f';
        asked->sloppy |= letter == 's';
        asked->verbose |= letter == 'v';
        *done |= letter == 'h';
        if (letter == 'N')
            complain("mount.pactfs cannot mount into another namespace; run mount there: nsenter "
                     "--mount=%s mount ...",
                     optarg);
        if (letter == '?')
            complain("invalid option -%c, or its value is missing; see: man mount.pactfs", optopt);
        if (letter == 'N' || letter == '?') {
            text_free(&texts);
            return EXIT_USAGE;
        }
    }
    asked->texts = texts.data;
    asked->options = allocated(strdup(text_string(&texts)));
    if (*done)
        return print_usage(stdout, EXIT_DONE);
    if (argc - optind != 2)
        return print_usage(stderr, EXIT_USAGE);
    asked->source = argv[optind];
    asked->dir = argv[optind + 1];
    return take_options(asked);
}

void asked_free(struct asked *asked)
{
    free(asked->texts);
    free(asked->options);
    asked->texts = asked->options = NULL;
}

void asked_flags(const struct asked *asked, char out[ASKED_FLAGS_MAX])
{
    size_t used = 0;
    out[0] = 0;
    for (unsigned i = 0; i < FLAGS; i++)
        if (asked->flags & 1u << i)
            used += (size_t)snprintf(out + used, ASKED_FLAGS_MAX - used, "%s%s", used ? "," : "",
                                     flags[i].name);
}

unsigned long asked_kernel_flags(const struct asked *asked)
{
    unsigned long all = 0;
    for (unsigned i = 0; i < FLAGS; i++)
        all |= asked->flags & 1u << i ? flags[i].kernel : 0;
    return all;
}
