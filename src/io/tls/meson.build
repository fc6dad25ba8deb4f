# SPDX-License-Identifier: MIT
tls_lib = static_library('pactfs_tls', 'authority.c', 'context.c', 'identity.c', 'pem.c', 'call.c', 'frames.c', 'outbox.c', 'transport.c', 'turn.c', 'listen.c', 'dial.c', 'path.c', 'conn.c', 'seal.c', 'bulk.c', 'io_thread.c', 'message_buffer.c', 'data.c', 'tcp_state.c', 'pack.c', 'pack_text.c', 'packed.c', 'signer.c', 'agreed.c', 'peers.c', 'peer_certificate.c', 'revocations.c', 'verify.c',
  include_directories: root_inc, dependencies: [core_dep, whole_file_dep, env_uv_dep, libuv, openssl, libsodium, zstd])
tls_dep = declare_dependency(link_with: tls_lib, include_directories: root_inc, dependencies: [core_dep, whole_file_dep, env_uv_dep, libuv, openssl, libsodium, zstd])
