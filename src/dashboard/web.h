/* SPDX-License-Identifier: MIT
 *
 * web.h: the dashboard (pactfs web): a process of this machine, which browsers ask, and which asks
 * the cell over the cell's own connections. docs/internals/architecture.md says why.
 *
 * HOME/web.control is where that process is asked (io/control): link {} -> {"url", "seconds"};
 * status {} -> {"address"}; revoke {} ends all links and sessions; stop {}.
 */
#ifndef PACTFS_CLI_WEB_WEB_H
#define PACTFS_CLI_WEB_WEB_H

#include "admin/admin.h"

#define WEB_CONTROL "web.control"
#define WEB_LOCK    "web.lock"
#define WEB_LISTEN  "127.0.0.1:4780"

struct web_options {
    const char *home;
    const char *listen;      /* NULL: WEB_LISTEN; if that is taken and it is no service, any port */
    const char *certificate; /* http.h */
    const char *token;       /* a file with what programs show; or NULL */
    bool lasting;            /* it ends only when a service manager says so */
    int ready_fd;
};

/* Runs until it is told to end; an exit code. Says why it cannot start to who waits at ready_fd. */
int web_serve(const struct web_options *options);

/* Ends all links and sessions of a home, and waits for the process to end unless it is a service
 * manager's. The answer; NULL: no dashboard runs. */
json_t *web_revoke(const char *home);

int command_web(const struct arguments *arguments);

#endif
