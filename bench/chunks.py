#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What data = chunks costs where no link is the limit: bench/figures.py beside data = log, as a table. Needs root and an idle machine."""
import throughput

if __name__ == '__main__':
    systems = ['strong', throughput.CHUNKS]
    print(throughput.table(throughput.measure(throughput.parse(__doc__), systems), throughput.WORKLOADS, *systems))
