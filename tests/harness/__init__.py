# SPDX-License-Identifier: MIT
"""Runs the shipped program for tests, and forgives it no crash.

A test program begins with main() or supervise(). It then fails on any unrequested exit, broken invariant or sanitizer report,
whatever its own assertions say. Test folders reach this package through a symbolic link.

  supervisor, processes, case   the rules, which all of the following share
  site                          a cell that is operated by commands alone, as an administrator does
  advice                        follows what `pactfs doctor` prints
  cell                          a cell on loopback whose nodes are the test's children, asked through their control sockets
  machines                      a cell in network namespaces, with partitions, slow links and frozen disks
  volume                        a local volume, and single commands
"""
from .case import Case, main
from .processes import PACTFS, PATIENCE_S, until
from .supervisor import setting_up, supervise

__all__ = ['Case', 'PACTFS', 'PATIENCE_S', 'main', 'setting_up', 'supervise', 'until']
