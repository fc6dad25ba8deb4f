# SPDX-License-Identifier: MIT
"""A CSI client on Debian's python3-grpcio. It shares nothing with the driver, not even proto/csi.proto: a message is a dictionary
from the specification's field numbers to values."""
import os
import socket
import subprocess

from harness import PATIENCE_S, case, supervisor, until

try:
    import grpc
except ImportError:
    case.skip_all('needs the package python3-grpcio, and /usr/bin/python3')

MIB, GIB = 1 << 20, 1 << 30
ONE_WRITER, MANY_READERS, MANY_WRITERS = 1, 3, 5


def varint(number):
    number &= (1 << 64) - 1
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(message):
    out = b''
    for field, values in message.items():
        for value in values if isinstance(values, list) else [] if values is None else [values]:
            if isinstance(value, int):
                out += varint(field << 3) + varint(value)
            else:
                data = encode(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
                out += varint(field << 3 | 2) + varint(len(data)) + data
    return out


class Message:
    """A decoded message. Absent fields have protobuf's defaults."""

    def __init__(self, data):
        self.fields, self.data, self.at = {}, data, 0
        while self.at < len(data):
            key, value = self.read_varint(), self.read_varint()
            assert key & 7 in (0, 2), key
            if key & 7:
                value, self.at = data[self.at:self.at + value], self.at + value
            self.fields.setdefault(key >> 3, []).append(value)

    def read_varint(self):
        byte = self.data[self.at]
        self.at += 1
        return byte if byte < 128 else byte & 127 | self.read_varint() << 7

    def number(self, field):
        return self.fields.get(field, [0])[-1]

    def text(self, field):
        return self.fields.get(field, [b''])[-1].decode()

    def all(self, field):
        return [Message(value) for value in self.fields.get(field, [])]

    def __getitem__(self, field):
        return self.all(field)[-1]


def capability(*flags, mode=MANY_WRITERS, fs_type=''):
    return {2: {1: fs_type, 2: list(flags)}, 3: {1: mode}}


def pairs(mapping):
    return [{1: key, 2: value} for key, value in (mapping or {}).items()]


class Refused(Exception):
    def __init__(self, error):
        super().__init__(f'{error.code().name}: {error.details()}')
        self.code, self.text = error.code().name, error.details()


def listens(path):
    with socket.socket(socket.AF_UNIX) as peer:
        return peer.connect_ex(path) == 0


def launch(machine, path, *words, wrapper=(), program=None):
    """Starts `pactfs csi WORDS` on the socket `path`, and waits until it listens."""
    with open(f'{machine.home}/csi-{words[0]}.log', 'ab') as log:
        process = supervisor.Child(f'pactfs csi {words[0]}', [*wrapper, program or machine.program, 'csi', *words, '--home', machine.home,
                                                              '--endpoint', f'unix://{path}'], stdout=log, stderr=subprocess.STDOUT)
    until(f'{path} listens', lambda: process.poll() is not None or listens(path))
    assert process.poll() is None, f'pactfs csi {words} has ended'
    return process


class Client:
    def __init__(self, path):
        self.path = path

    def connect(self):
        # The authority is the one that kubelet sends.
        return grpc.insecure_channel(f'unix://{self.path}', [('grpc.default_authority', self.path), ('grpc.use_local_subchannel_pool', 1)])

    def raw(self, path, data, timeout=PATIENCE_S, **options):
        with self.connect() as channel:
            try:
                return Message(channel.unary_unary(path)(data, timeout=timeout, **options))
            except grpc.RpcError as error:
                raise Refused(error) from None

    def call(self, method, message=None, **options):
        service = 'Node' if method.startswith('Node') else 'Identity' if method.startswith(('GetPlugin', 'Probe')) else 'Controller'
        return self.raw(f'/csi.v1.{service}/{method}', encode(message or {}), **options)

    def create(self, name, size=GIB, parameters=None, snapshot=None, source=None, **options):
        """The volume's ID."""
        return self.call('CreateVolume', {1: name, 2: {1: size}, 3: capability(), 4: pairs(parameters),
                                          6: {2: {1: source}} if source else snapshot and {1: {1: snapshot}}}, **options)[1].text(2)

    def delete(self, volume):
        self.call('DeleteVolume', {1: volume})

    def expand(self, volume, size):
        return self.call('ControllerExpandVolume', {1: volume, 2: {1: size}}).number(1)

    def snapshot(self, volume, name):
        return self.call('CreateSnapshot', {1: volume, 2: name})[1].text(2)

    def stage(self, volume, staging, *flags):
        os.makedirs(os.path.dirname(staging), exist_ok=True)
        self.call('NodeStageVolume', {1: volume, 3: staging, 4: capability(*flags)})
        return staging

    def publish(self, volume, staging, target, *flags, read_only=False, **how):
        self.call('NodePublishVolume', {1: volume, 3: staging, 4: target, 5: capability(*flags, **how), 6: read_only})
        return target

    def unpublish(self, volume, target):
        self.call('NodeUnpublishVolume', {1: volume, 2: target})

    def unstage(self, volume, staging):
        self.call('NodeUnstageVolume', {1: volume, 2: staging})

    def statistics(self, volume, path):
        """Total bytes, available bytes, and the trouble or None."""
        answer = self.call('NodeGetVolumeStats', {1: volume, 2: path})
        usage, = (row for row in answer.all(1) if row.number(4) == 1)
        return usage.number(2), usage.number(1), answer[2].text(2) if answer[2].number(1) else None
