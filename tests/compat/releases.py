# SPDX-License-Identifier: MIT
"""The released versions, and their programs."""
import os
import subprocess

COMMITS = {'0.1': 'bb7a7ef', '0.2': '18b455ea', '0.3': 'c8ce26ec', '0.4': '872cdeca', '0.5': '0c4d0d6e', '0.6': '6b7d3fad'}  # the last one is the latest
PREVIOUS = list(COMMITS)[-1]  # the only one that works beside this build
PRINTED = {'0.3': '0.2'}  # where --version does not name the release
TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))


def since(first):
    """That release, and the later ones."""
    return list(COMMITS)[list(COMMITS).index(first):]


def in_git(release):
    return subprocess.run(['git', '-C', TOP, 'cat-file', '-e', COMMITS[release]], stderr=subprocess.DEVNULL, check=False).returncode == 0


def build(release, folder):
    """Builds the release from git in that empty folder; returns its program."""
    sources = subprocess.run(['git', '-C', TOP, 'archive', COMMITS[release]], stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(['tar', '-x'], input=sources, cwd=folder, check=True)
    for words in (['meson', 'setup', 'build', '-Doptimization=1', '-Ddebug=false', '-Dwerror=false'], ['ninja', '-C', 'build', 'pactfs']):
        subprocess.run(words, cwd=folder, stdout=subprocess.DEVNULL, check=True)
    return os.path.join(folder, 'build', 'pactfs')
