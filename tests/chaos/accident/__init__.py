# SPDX-License-Identifier: MIT
"""The parts of ../accidents.py: a cell, what happens to it, its administrator, and the oracle."""
