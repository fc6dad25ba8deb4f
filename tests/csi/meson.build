# The Kubernetes driver through a gRPC client. python3-grpcio is for the distribution's Python; without it the tests skip.
system_python = find_program('/usr/bin/python3', 'python3')
foreach name : ['controller', 'node']
  test('csi_' + name, system_python, suite: 'cell', args: files(name + '_test.py'), depends: pactfs,
    env: {'PACTFS': pactfs.full_path()}, timeout: 600)
endforeach
