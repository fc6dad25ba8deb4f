# SPDX-License-Identifier: MIT
# PURE, as the core is: a world in memory.
sim_sources = files('buckets.c', 'clock.c', 'content.c', 'disk.c', 'faults.c', 'files.c', 'flow.c',
  'index.c', 'links.c', 'network.c', 'node.c', 'queue.c', 'signer.c', 'world.c')
# what is tried, and one run of it
sim_sources += files('scenario/scenario.c', 'scenario/scenario_contract.c', 'scenario/scenario_fit.c', 'scenario/scenario_keys.c',
  'scenario/scenario_print.c', 'scenario/scenario_vary.c', 'scenario/scenario_words.c', 'scenario/shrink.c')
sim_sources += files('run/run.c', 'run/run_check.c', 'run/run_clients.c', 'run/run_faults.c', 'run/run_network.c',
  'run/systems.c')
# the search for faults, and the observer that judges each step of its runs
sim_sources += files('scenario/strike.c', 'run/run_strikes.c', 'search/plan.c', 'search/search.c', 'search/subjects.c')
sim_sources += files('observer/events.c', 'observer/invariants.c', 'observer/observer.c', 'observer/records.c', 'observer/state.c')
# acts of a history as operations of the file service
sim_sources += files('acts/acts.c', 'acts/acts_ops.c', 'acts/acts_text.c', 'acts/bulk.c', 'acts/look.c',
  'acts/rot.c', 'acts/share.c')
# the registry of a cell
sim_sources += files('registry/registry.c', 'registry/registry_calls.c', 'registry/registry_watch.c')
# the file service on one node, as a system under test
sim_sources += files('volume/system_volume.c', 'volume/volume_acts.c', 'volume/volume_inspect.c',
  'volume/volume_node.c', 'volume/volume_rot.c')
# a replicated volume on a cluster of nodes
sim_sources += files('cluster/append_watch.c', 'cluster/cluster_appenders.c', 'cluster/cluster_away.c', 'cluster/cluster_barrier.c', 'cluster/cluster_bulk.c', 'cluster/cluster_watchers.c', 'cluster/cluster_chunks.c', 'cluster/cluster_cold.c', 'cluster/cluster_data_nodes.c', 'cluster/cluster_editor.c', 'cluster/cluster_client.c', 'cluster/cluster_contract.c', 'cluster/cluster_guests.c', 'cluster/cluster_hoard.c', 'cluster/cluster_inspect.c', 'cluster/cluster_lazy.c', 'cluster/cluster_limits.c', 'cluster/cluster_savers.c', 'cluster/cluster_locks.c',
  'cluster/cluster_node.c', 'cluster/cluster_past.c', 'cluster/cluster_places.c', 'cluster/cluster_resize.c', 'cluster/cluster_rot.c', 'cluster/cluster_sole.c', 'cluster/cluster_transaction.c', 'cluster/cluster_turns.c',
  'cluster/cluster_view.c', 'cluster/system_primary.c')
sim_sources += files('cluster/cluster_rescue.c', 'cluster/cluster_timelines.c', 'cluster/cluster_tolerance.c')
sim_sources += files('cluster/cluster_accidents.c', 'cluster/cluster_connections.c', 'cluster/home.c')
# the machines that mount it
sim_sources += files('cluster/cluster_absence.c', 'cluster/cluster_agent.c', 'cluster/cluster_grants.c', 'cluster/cluster_lock_files.c', 'cluster/cluster_receipts.c',
  'mount/journal.c', 'mount/kernel.c', 'mount/notifications.c', 'mount/process.c', 'mount/requests.c', 'mount/syscalls.c')
# clients that are bound to a user, one of which lies
sim_sources += files('workstations/admin.c', 'workstations/honest.c', 'workstations/rogue.c', 'workstations/workstations.c')
# several replicated volumes
sim_sources += files('volumes/system_volumes.c', 'volumes/volumes_client.c')
# a volume that moves between cells
sim_sources += files('cells/cells_contact.c')
sim_sources += files('cells/cells_mounts.c', 'cells/cells_moves.c', 'cells/cells_node.c', 'cells/cells_standby.c', 'cells/system_cells.c')
sim_sources += files('cells/cells_backups.c')
# a control plane's chunks, S3 stores and moves between cells
sim_sources += files('control/chunks.c', 'control/objects.c', 'control/storage.c', 'control/transfers.c')

# the control plane of a cell
sim_sources += files('control/owners.c', 'control/quarantine.c', 'control/stops.c', 'control/stores.c')
sim_sources += files('control/admins.c', 'control/machine.c', 'control/oracle.c', 'control/registers.c', 'control/replicas.c',
  'control/settled.c', 'control/system_control.c')
sim_sources += files('control/joins.c', 'control/rescues.c', 'control/standing.c')
sim_sources += files('control/advice.c', 'control/findings.c', 'control/stalls.c')
# the registry's members
sim_sources += files('members/etcd.c', 'members/machine.c', 'members/stalls.c', 'members/system_members.c')
sim_sources += files('members/site_client.c', 'members/site_commands.c', 'members/site_etcd.c', 'members/site_members.c',
  'members/site_node.c', 'members/system_restores.c')
# replicas that may lie
sim_sources += files('pbft/bft_client.c', 'pbft/bft_node.c', 'pbft/bft_owner.c', 'pbft/system_byzantine.c')
# a group whose members tell each other of every change
sim_sources += files('multicast/caster.c', 'multicast/judge.c', 'multicast/system_cast.c', 'multicast/table.c',
  'multicast/trace.c')
# reference systems: the simulator and the checkers are tried on them
sim_sources += files('reference/abd.c', 'reference/abd_replica.c', 'reference/caches.c', 'reference/memory.c')
sim_lib = static_library('pactfs_sim', sim_sources,
  c_args: hot_args, include_directories: root_inc,
  dependencies: workload_dep)
sim_dep = declare_dependency(link_with: sim_lib, include_directories: root_inc, dependencies: workload_dep)
