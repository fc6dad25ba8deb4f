/* SPDX-License-Identifier: MIT
 *
 * s3.c: pactfs s3.
 */
#include "cli/commands/table.h"

#define DEFINITION                                                                                 \
    FLAG("--endpoint", "URL", "the S3 service"), FLAG("--bucket", "BUCKET", "an existing bucket"), \
        FLAG("--keys", "FILE|-", "lines aws_access_key_id = ... and aws_secret_access_key = ..."), \
        FLAG("--prefix", "FOLDER", "where the objects go in the bucket"),                          \
        FLAG("--region", "REGION", "the region (default: us-east-1)"),                             \
        FLAG("--encryption-key", "FILE|-", "encrypt with this key instead of a new one"),          \
        FLAG("--no-encryption", NULL, "do not encrypt the objects")

static const struct verb verbs[] = {
    {.name = "list",
     .summary = "list the cell's S3 stores",
     .examples = "pactfs s3 list",
     .in_cell = command_s3_list},
    {.name = "create",
     .words = "NAME --endpoint URL --bucket BUCKET --keys FILE|-",
     .summary = "test an S3 store, and define it for all nodes",
     .text =
         "Only nodes get the access keys, and no command shows them. If FILE has an "
         "aws_session_token, every node reads FILE for each request instead. - is standard input.",
     .flags = FLAGS(DEFINITION),
     .examples = "pactfs s3 create archive --endpoint https://s3.example.org --bucket lab --keys "
                 "credentials",
     .run = command_s3_create},
    {.name = "set",
     .words = "NAME",
     .summary = "change parts of a store's definition, such as its keys",
     .text = "It first checks that all objects can be found with the new definition.",
     .flags = FLAGS(DEFINITION, FLAG("--force", NULL, "skip that check"), DRY_RUN),
     .examples = "pactfs s3 set archive --keys new-credentials",
     .run = command_s3_set},
    {.name = "key",
     .words = "NAME",
     .summary = "print the key with which a store's objects are encrypted",
     .examples = "pactfs s3 key archive",
     .in_cell = command_s3_key},
    {.name = "delete",
     .words = "NAME",
     .summary = "remove a store that holds no chunks",
     .flags = FLAGS(FLAG("--force", NULL, "remove it without checking for chunks"), DRY_RUN),
     .examples = "pactfs s3 delete archive",
     .in_cell = command_s3_delete},
    {.name = NULL},
};

const struct noun s3_noun = {
    .name = "s3",
    .summary = "define S3 stores for cold chunks",
    .text =
        "A volume with data = chunks and cold = s3(NAME) moves its old chunks to the store NAME.",
    .guide = "advanced/cold.md",
    .verbs = verbs,
};
