/* SPDX-License-Identifier: MIT
 *
 * command.c: see command.h.
 */
#include "csi/command.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "csi/mounter.h"
#include "csi/probe.h"
#include "csi/server.h"

#define SCHEME      "unix:"
#define NODE_ID_MAX 256u

enum { CONTROLLER = 1, NODE = 2, MOUNTER = 4 };

/* 0 after saying what is wrong. */
static unsigned read_services(const struct arguments *arguments)
{
    static const char *const names[] = {"controller", "node", "mounter", NULL};
    unsigned services = 0;
    for (const char *const *word = arguments->words; *word; word++) {
        unsigned i = 0;
        while (names[i] && strcmp(names[i], *word) != 0)
            i++;
        if (!names[i]) {
            complain_unknown("service '", *word, names, "there are controller, node and mounter");
            return 0;
        }
        services |= 1u << i;
    }
    if (services <= MOUNTER)
        return services;
    complain("the mount service needs a process of its own: pactfs csi mounter");
    return 0;
}

static bool options_fit(const struct arguments *arguments, unsigned services)
{
    static const struct {
        const char *option, *service;
        unsigned bit;
    } owners[] = {{"--node-id", "node", NODE},
                  {"--registration", "node", NODE},
                  {"--mounter", "node", NODE},
                  {"--cgroups", "mounter", MOUNTER}};
    for (size_t i = 0; i < sizeof owners / sizeof *owners; i++)
        if (option_given(arguments, owners[i].option) && !(services & owners[i].bit)) {
            complain("%s is an option of: pactfs csi %s", owners[i].option, owners[i].service);
            return false;
        }
    if (!option_given(arguments, "--endpoint"))
        complain("name the socket to listen on: --endpoint unix:///csi/csi.sock");
    return option_given(arguments, "--endpoint");
}

/* *path stays NULL without the option. False after saying what is wrong. */
static bool read_socket(const struct arguments *arguments, const char *option, const char **path)
{
    const char *given = option_value(arguments, option), *rest = given;
    if (!given)
        return true;
    if (strncasecmp(given, SCHEME, strlen(SCHEME)) == 0)
        rest += strlen(SCHEME);
    if (rest != given && strncmp(rest, "//", 2) == 0)
        rest += 2;
    *path = rest;
    if (rest[0] == '/' && rest[strlen(rest) - 1] != '/' && strlen(rest) < HOME_PATH_MAX &&
        is_plain_text(rest))
        return true;
    complain("%s needs the absolute path of a Unix socket, such as unix:///csi/csi.sock, and not "
             "'%s'",
             option, given);
    return false;
}

static bool read_node_id(const struct arguments *arguments, char id[NODE_ID_MAX + 1])
{
    const char *given = option_value(arguments, "--node-id");
    if (!given)
        return gethostname(id, NODE_ID_MAX) == 0;
    snprintf(id, NODE_ID_MAX + 1, "%s", given);
    if (given[0] && strlen(given) <= NODE_ID_MAX && is_plain_text(given))
        return true;
    complain("--node-id needs the name of the Kubernetes node, of 1 to %u bytes", NODE_ID_MAX);
    return false;
}

static int serve(const struct driver *driver, unsigned services)
{
    const struct method *tables[6] = {identity_methods}, **next = tables + 1;
    if (services == MOUNTER)
        return mounter_run(driver);
    if (services & CONTROLLER) {
        *next++ = controller_methods;
        *next++ = snapshot_methods;
    }
    if (services & NODE) {
        *next++ = node_methods;
        *next = registration_methods;
    }
    return server_run(driver, tables);
}

int command_csi(const struct arguments *arguments)
{
    char node_id[NODE_ID_MAX + 1] = "", cgroups[HOME_PATH_MAX];
    struct driver driver = {.node_id = node_id};
    struct store_error error = {""};
    const unsigned services = read_services(arguments);
    if (!services || !options_fit(arguments, services) || !read_node_id(arguments, node_id) ||
        !read_socket(arguments, "--endpoint", &driver.endpoint) ||
        !read_socket(arguments, "--registration", &driver.registration) ||
        !read_socket(arguments, "--mounter", &driver.mounter))
        return EXIT_USAGE;
    if (option_given(arguments, "--probe"))
        return services == MOUNTER ? probe_mounter(driver.endpoint) : probe_server(driver.endpoint);
    if (services != CONTROLLER && geteuid() != 0)
        return complain("the node plugin and the mount service mount volumes; run them as root");
    if (option_given(arguments, "--cgroups")) {
        if (resolve_path(option_value(arguments, "--cgroups"), cgroups, &error) != OK)
            return complain("%s", error.text);
        driver.cgroups = cgroups;
    }
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home)
        return EXIT_FAILED;
    driver.home = home->path;
    const int code = serve(&driver, services);
    free(home);
    return code;
}
