/* SPDX-License-Identifier: MIT
 *
 * identity.c: the CSI's Identity service, and kubelet's plugin registration.
 */
#include "csi/rpc.h"
#include "node/journal.h"

enum { SERVICE_CONTROLLER = 1 };
enum { EXPANSION_ONLINE = 1 };

static bool identify(struct rpc *call)
{
    Csi__Identity identity = CSI__IDENTITY__INIT;
    identity.name = rpc_text(call, DRIVER_NAME);
    identity.version = rpc_text(call, PACTFS_VERSION);
    return rpc_reply(call, &identity.base);
}

/* Those of the driver as a whole, whichever services this process has. */
static bool features(struct rpc *call)
{
    Csi__Number service = CSI__NUMBER__INIT, expansion = CSI__NUMBER__INIT;
    Csi__Feature controls = CSI__FEATURE__INIT, expands = CSI__FEATURE__INIT;
    Csi__Feature *both[] = {&controls, &expands};
    Csi__Features all = CSI__FEATURES__INIT;
    service.value = SERVICE_CONTROLLER;
    expansion.value = EXPANSION_ONLINE;
    controls.service = &service;
    expands.expansion = &expansion;
    all.features = both;
    all.n_features = 2;
    return rpc_reply(call, &all.base);
}

/* It does not ask the cell: a failed probe restarts the driver, which would repair nothing. */
static bool probe(struct rpc *call)
{
    Csi__Number yes = CSI__NUMBER__INIT;
    Csi__Readiness readiness = CSI__READINESS__INIT;
    yes.value = 1;
    readiness.ready = &yes;
    return rpc_reply(call, &readiness.base);
}

const struct method identity_methods[] = {
    {"/csi.v1.Identity/GetPluginInfo", &csi__empty__descriptor, .run = identify},
    {"/csi.v1.Identity/GetPluginCapabilities", &csi__empty__descriptor, .run = features},
    {"/csi.v1.Identity/Probe", &csi__empty__descriptor, .run = probe},
    {0}};

static bool introduce(struct rpc *call)
{
    Csi__Registration registration = CSI__REGISTRATION__INIT;
    char *version = rpc_text(call, "1.0.0");
    registration.kind = rpc_text(call, "CSIPlugin");
    registration.name = rpc_text(call, DRIVER_NAME);
    registration.endpoint = rpc_text(call, "%s", call->driver->endpoint);
    registration.versions = &version;
    registration.n_versions = 1;
    return rpc_reply(call, &registration.base);
}

static bool registered(struct rpc *call)
{
    const Csi__Registered *outcome = call->request;
    if (outcome->accepted)
        journal("kubelet has registered the driver");
    else
        journal_error("kubelet has refused the driver: %.500s", outcome->error);
    return true;
}

#define REGISTRATION "/pluginregistration.Registration/"

const struct method registration_methods[] = {
    {REGISTRATION "GetInfo", &csi__empty__descriptor, .run = introduce},
    {REGISTRATION "NotifyRegistrationStatus", &csi__registered__descriptor, .run = registered},
    {0}};
