# SPDX-License-Identifier: MIT
"""The Helm chart, and the manifests that scripts/manifests renders from it."""
import pathlib
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]
CHART = TOP / 'packaging/helm/pactfs'


def render(folder, *words):
    """Returns the files by their short names: namespace, cell, driver, snapshots and backup."""
    subprocess.run([TOP / 'scripts/manifests', folder, *words], check=True, capture_output=True, text=True)
    return {path.stem.removeprefix('pactfs-'): path for path in pathlib.Path(folder).glob('pactfs-*.yaml')}
