# SPDX-License-Identifier: MIT
"""git and SQLite, judged by their own checks and by the commits that they acknowledged."""
import glob
import os

import shell
from activity import Activity

GIT = 'git -c user.name=chaos -c user.email=chaos@localhost -c core.fsync=all -c gc.auto=0 -c maintenance.auto=false'


class Program(Activity):
    """In a partition whose sides both go on, each side commits once, and its version has to survive whole under some name."""
    pause_s = 0.5

    def prepare(self):
        self.sh(f'{self.CREATE}; sync .')
        self.commits = {user: set() for user in self.deployment.users}
        self.steps_max = 1 if self.round.diverges else None

    def step(self):
        for self.user in self.deployment.users if self.round.diverges else [self.user]:
            tag = f'{self.user.name}{next(self.tags)}'
            self.sh(f'{self.commit(tag)}; sync .')
            self.commits[self.user].add(tag)

    def commits_in(self, path):
        """The tags in a version that passes the program's check, or None."""
        try:
            return set(shell.sh(os.path.dirname(path), self.check(path)).decode(errors='replace').split())
        except shell.Failed:
            return None

    def verify(self, copy, strays):
        found = {os.path.basename(path): self.commits_in(path) for path in self.versions(copy)}
        wanted = self.commits.values() if self.round.diverges else [set().union(*self.commits.values())]
        sound = [tags for tags in found.values() if tags is not None]
        if not sound and not self.failed:
            yield f'damaged ({self.name})', f'none of {sorted(found)} passes its check'
        elif any(tags and not any(tags <= there for there in sound) for tags in wanted):
            summary = {name: 'damaged' if tags is None else sorted(tags) for name, tags in found.items()}
            yield f'lost ({self.name} commit)', f'acknowledged {[sorted(tags) for tags in wanted]}, found {summary}'


class Git(Program):
    CREATE = f'{GIT} init -q --template= .; {GIT} commit -q --allow-empty -m first'

    def commit(self, tag):
        source, _ = self.new_version(5000)
        return f'cp {source} {tag}; {GIT} add {tag}; {GIT} commit -q -m {tag}'

    def versions(self, copy):
        return glob.glob(f'{copy}/.git*')

    def check(self, path):
        return f"{GIT} --git-dir '{path}' fsck --strict --no-dangling >&2; {GIT} --git-dir '{path}' log --format=%s"


class SQLite(Program):
    CREATE = "sqlite3 data.db 'create table t (tag text primary key, body blob)'"

    def commit(self, tag):
        insert = f"insert into t values ('{tag}', zeroblob({self.rng.randrange(200_000)}))"
        return f'sqlite3 -bail -cmd ".timeout {shell.DEADLINE_S * 1000}" data.db "{insert}"'

    def versions(self, copy):
        found = glob.glob(f'{copy}/**', recursive=True)
        return [path for path in found if os.path.isfile(path) and '-journal' not in os.path.basename(path)]

    def check(self, path):
        return f"""test "$(sqlite3 '{path}' 'pragma integrity_check')" = ok; sqlite3 '{path}' 'select tag from t'"""
