# SPDX-License-Identifier: MIT
"""Name servers and multicast on machines of machines.py: dnsmasq, and avahi with a D-Bus of its own.

All of it runs inside the machine's network namespace, from files in the test's folder, and ends with close().
"""
import os
import shutil
import subprocess

from harness import machines as mm

BUS = '''<!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-Bus Bus Configuration 1.0//EN"
 "http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
<busconfig><type>system</type><listen>unix:path={}</listen><auth>EXTERNAL</auth>
<policy context="default"><allow user="*"/><allow own="*"/><allow send_type="method_call"/><allow send_type="signal"/>
<allow send_requested_reply="true"/><allow receive_requested_reply="true"/></policy></busconfig>
'''
AVAHI = '''[server]
host-name={}
use-ipv6=no
allow-interfaces=eth0
[wide-area]
enable-wide-area=no
[publish]
publish-workstation=no
'''


NAMED = '''options {{ directory "{0}"; listen-on {{ {1}; }}; listen-on-v6 {{ none; }}; recursion no; pid-file none; session-keyfile none; }};
controls {{ }};
include "{0}/dns.key";
zone "{2}" {{ type primary; file "{0}/zone"; allow-update {{ key administrator; }}; }};
'''
ZONE = '''$ORIGIN {0}.
@ 60 IN SOA ns hostmaster 1 3600 600 86400 5
@ 60 IN NS ns
ns 60 IN A {1}
{2}'''


def missing(*tools):
    return ' '.join(tool for tool in tools if not shutil.which(tool))


def wait_for_neighbours(machine, *addresses):
    """avahi tells a new service after it has asked for a moment whether somebody has its name."""
    browse = [*machine.inside(), 'avahi-browse', '--parsable', '--resolve', '--terminate', '_pactfs._tcp']
    mm.until('neighbours are known', lambda: all(f'at={address}:' in mm.run(*browse) for address in addresses))


class Services:
    """Programs on machines, ended in the reverse order."""

    def __init__(self):
        self.children = []

    def start(self, machine, *words):
        with open(os.path.join(machine.machines.top, f'{machine.name}-{os.path.basename(words[0])}.log'), 'a', encoding='utf-8') as log:
            child = machine.popen(*words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.children.append(child)
        return child

    def end(self, child):
        self.children.remove(child)
        child.terminate()
        child.wait(mm.TIMEOUT)

    def close(self):
        for child in self.children[::-1]:
            self.end(child)

    def dns(self, machine, *records):
        """A name server with these options of dnsmasq, as 'srv-host=...'. Returns it when it answers."""
        config = os.path.join(machine.folder, 'dnsmasq.conf')
        with open(config, 'w', encoding='utf-8') as file:
            file.write('\n'.join(('no-resolv', 'no-hosts', 'bind-interfaces', f'listen-address={machine.address}', 'local-ttl=300',
                                  'local=/example.org/', 'user=root', 'pid-file', *records)) + '\n')
        return self.answering(machine, self.start(machine, 'dnsmasq', '--keep-in-foreground', f'--conf-file={config}'))

    def answering(self, machine, child, address=None):
        ask = [*machine.inside(), 'dig', '+time=1', '+tries=1', f'@{address or machine.address}', 'example.org']
        mm.until('the name server answers', lambda: subprocess.run(ask, stdout=subprocess.DEVNULL, check=False).returncode == 0)
        return child

    def zone(self, machine, domain, lines):
        """A name server that has this zone, and lets the owner of the key in `dns.key` change it."""
        folder = os.path.join(machine.folder, 'named')
        os.mkdir(folder)
        for name, text in (('dns.key', mm.run('tsig-keygen', 'administrator')), ('zone', ZONE.format(domain, machine.address, lines)),
                           ('named.conf', NAMED.format(folder, machine.address, domain))):
            with open(os.path.join(folder, name), 'w', encoding='utf-8') as file:
                file.write(text)
        return self.answering(machine, self.start(machine, 'named', '-g', '-c', os.path.join(folder, 'named.conf')))

    def multicast(self, machine):
        """avahi on this machine; what runs there from then on finds it."""
        bus, config = os.path.join(machine.folder, 'bus'), os.path.join(machine.folder, 'avahi.conf')
        with open(config + '.bus', 'w', encoding='utf-8') as file:
            file.write(BUS.format(bus))
        with open(config, 'w', encoding='utf-8') as file:
            file.write(AVAHI.format(machine.name))
        self.start(machine, 'dbus-daemon', '--nofork', f'--config-file={config}.bus')
        mm.until('the bus is there', lambda: os.path.exists(bus))
        machine.variables.append(f'DBUS_SYSTEM_BUS_ADDRESS=unix:path={bus}')
        # It keeps its process's number in /run, where another machine's may be.
        return self.start(machine, 'unshare', '--mount', 'sh', '-c',
                          'mount -t tmpfs none /run && mkdir /run/avahi-daemon && exec avahi-daemon --no-drop-root --no-chroot --no-rlimits -f "$0"',
                          config)
