# One node of a cell: registry, transport, and a replica manager for each volume it has a copy of.
cell_lib = static_library('pactfs_cell', 'machines/address.c', 'machines/announce.c', 'machines/locate.c', 'ask.c', 'calls.c', 'cell.c', 'figures.c', 'machines/certificates.c', 'volumes/agree.c', 'volumes/agree_here.c', 'volumes/chunks.c', 'volumes/clean.c', 'machines/departed.c', 'registry/edit.c', 'machines/enrol.c', 'machines/guests.c', 'registry/external.c',
  'corrupt.c', 'partition.c', 'top.c', 'gate.c', 'groups.c', 'machines/authority_key.c', 'volumes/host_files.c', 'volumes/hosts.c', 'inbox.c', 'machines/invite.c', 'machines/join.c', 'registry/manager.c', 'registry/members.c', 'registry/member_repair.c', 'registry/lost.c', 'machines/nodes.c',
  'volumes/assignment.c', 'ports.c', 'machines/readdress.c', 'machines/renewal.c', 'report.c', 'requests.c', 'volumes/relocate.c', 'volumes/replace.c', 'volumes/rescue.c', 'volumes/survey.c', 'volumes/scrub.c', 'machines/discovery.c', 'machines/setup.c', 'leader.c', 'maintenance.c', 'overview/events.c', 'overview/gather.c', 'overview/hour.c', 'overview/overview.c', 'machines/users.c',
  'machines/clones.c', 'machines/former.c', 'machines/hello.c', 'machines/revoked.c', 'registry/local_copy.c', 'registry/moved.c',
  'machines/clock.c', 'machines/clock_file.c', 'volumes/flags.c',
  'labels/labels.c', 'labels/ldap.c', 'labels/place.c', 'registry/mirror.c', 'ring/member.c', 'ring/membership.c', 'ring/serve.c', 'volumes/places.c', 'volumes/trusted.c', 'volumes/volume_requests.c', 'volumes/volumes.c', where_sources,
  'chunks/disks.c', 'chunks/drain.c', 'chunks/hold.c', 'chunks/label.c', 'chunks/report.c', 'chunks/scrub.c',
  'chunks/returning.c',
  'health/evidence.c', 'health/home_disk.c',
  'migration/link.c', 'migration/moves.c', 'migration/poll.c', 'migration/report.c', 'migration/source.c', 'migration/target.c', 'migration/upkeep.c', 'ring/publish.c',
  'quarantined.c', 'registry/refill.c', 'registry/rescue.c', 'registry/writeback.c', 'volumes/clone.c', 'volumes/guard.c', 'volumes/unregistered.c',
  'chunks/contents.c', 'chunks/generation.c', 'chunks/look.c', 's3/complete.c', 's3/kept.c',
  's3/define.c', 's3/encryption.c', 's3/purge.c', 's3/stores.c', 'volumes/cold.c', 'volumes/loop.c', 'volumes/loop_net.c', 'volumes/relay.c',
  'volumes/log_repair.c',
  c_args: '-DPACTFS_VERSION="@0@"'.format(meson.project_version()),
  include_directories: root_inc, dependencies: [core_dep, env_uv_dep, control_dep, tls_dep, dns_dep, registry_dep, etcd_dep, s3_dep, node_dep, jansson, libuv, libidn2, openssl])
cell_dep = declare_dependency(link_with: cell_lib, include_directories: root_inc,
  dependencies: [core_dep, env_uv_dep, control_dep, tls_dep, dns_dep, registry_dep, etcd_dep, s3_dep, node_dep, jansson, libuv, libidn2])
