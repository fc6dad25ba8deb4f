# What other machines reach a volume by: handles of files, as servers of NFS keep them; NFS and Samba themselves.
foreach name : ['doctor', 'handles', 'servers']
  test('gateway_' + name, python, suite: 'cell', args: files(name + '_test.py'), depends: [cell_tool, pactfs], env: cell_env, timeout: 300)
endforeach
