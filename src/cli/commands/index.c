/* SPDX-License-Identifier: MIT
 *
 * index.c: the lists of nouns and commands, and how a word is found in them.
 */
#include <string.h>

#include "cli/commands/table.h"
#include "core/base/assert.h"

extern const struct noun cell_noun, node_noun, invitation_noun, certificate_noun, ring_noun;
extern const struct noun machine_noun, grant_noun, user_noun, key_noun;
extern const struct noun volume_noun, contract_noun, quota_noun, mount_noun;
extern const struct noun snapshot_noun, version_noun, trash_noun, backup_noun, standby_noun;
extern const struct noun disk_noun, s3_noun, quarantine_noun;
extern const struct noun hoard_noun, conflict_noun, cache_noun, unsent_noun;
extern const struct noun job_noun, records_noun, demo_noun, kubernetes_noun;

const struct noun *const nouns[] = {
    &cell_noun,    &node_noun,     &invitation_noun, &certificate_noun, &machine_noun,
    &grant_noun,   &user_noun,     &key_noun,        &volume_noun,      &contract_noun,
    &mount_noun,   &quota_noun,    &snapshot_noun,   &version_noun,     &trash_noun,
    &backup_noun,  &standby_noun,  &disk_noun,       &s3_noun,          &quarantine_noun,
    &hoard_noun,   &conflict_noun, &cache_noun,      &unsent_noun,      &job_noun,
    &records_noun, &ring_noun,     &demo_noun,       &kubernetes_noun,  NULL, /* the end */
};

extern const struct verb process_commands[], mount_commands[], monitoring_commands[];
extern const struct verb repair_commands[], cell_commands[], restore_commands[];
extern const struct verb program_commands[], job_commands[], demo_commands[], testing_commands[];
extern const struct verb help_commands[];

const struct verb *const plain_commands[] = {
    process_commands, mount_commands,   monitoring_commands, repair_commands,
    cell_commands,    restore_commands, program_commands,    job_commands,
    demo_commands,    testing_commands, help_commands,       NULL, /* the end */
};

const char *const daily_commands[] = {"status",
                                      "doctor",
                                      "top",
                                      "volume list",
                                      "volume create",
                                      "mount",
                                      "umount",
                                      "snapshot create",
                                      "restore",
                                      "backup create",
                                      "up",
                                      "down",
                                      NULL};

const struct topic topics[] = {
    {"Start", "demo init invite join explain help"},
    {"Operate", "cell node leave invitation certificate volume contract mount handover unsent disk "
                "machine grant user quota snapshot version trash web metrics log backup standby "
                "scrub clean quarantine salvage serve sync checkpoint"},
    {"Uses", "kubernetes csi records"},
    {"Advanced", "s3 watch cache hoard conflict apply token where ring txn key agree job run "
                 "group"},
    {"Internals", "sim record check"},
    {NULL, NULL},
};

int first_name(const char *names)
{
    return (int)strcspn(names, " ");
}

bool among_names(const char *word, const char *names)
{
    size_t wanted = strlen(word);
    while (names && *names) {
        size_t len = strcspn(names, " ");
        if (len == wanted && memcmp(names, word, len) == 0)
            return true;
        names += len + strspn(names + len, " ");
    }
    return false;
}

const struct noun *noun_named(const char *word)
{
    for (const struct noun *const *noun = nouns; *noun; noun++)
        if (among_names(word, (*noun)->name))
            return *noun;
    return NULL;
}

static const struct verb *verb_in(const struct verb *verbs, const char *word)
{
    for (const struct verb *verb = verbs; verb->name; verb++)
        if (among_names(word, verb->name))
            return verb;
    return NULL;
}

const struct verb *verb_named(const struct noun *noun, const char *word)
{
    static const struct {
        const char *verb, *others;
    } synonyms[] = {
        {"list", "ls"}, {"create", "add"}, {"delete", "remove rm"}, {"show", "info describe"}};
    const struct verb *verb = verb_in(noun->verbs, word);
    for (size_t i = 0; !verb && i < sizeof synonyms / sizeof *synonyms; i++)
        if (among_names(word, synonyms[i].others))
            verb = verb_in(noun->verbs, synonyms[i].verb);
    return verb;
}

const struct verb *plain_named(const char *word)
{
    const struct verb *verb = NULL;
    for (const struct verb *const *list = plain_commands; *list && !verb; list++)
        verb = verb_in(*list, word);
    return verb;
}

const struct verb *verb_row(const struct verb *verb)
{
    const struct verb *row = verb->same ? plain_named(verb->same) : verb;
    INVARIANT(row && !!row->run + !!row->in_cell + !!row->on_volume == 1);
    return row;
}

bool always_writes_data(const struct arguments *arguments)
{
    (void)arguments;
    return true;
}

bool is_also_noun(const struct verb *plain)
{
    const struct noun *noun = noun_named(plain->name);
    return noun && first_name(noun->name) == first_name(plain->name);
}
