# SPDX-License-Identifier: MIT
"""A Kubernetes cluster of one host, inside the sandbox: etcd, API server, controller manager, scheduler, containerd and kubelet.

There is no kube-proxy, so the API server listens at its Service's address. dnsmasq stands in for CoreDNS, and serves the names of the
cluster's EndpointSlices. Every program logs to /var/log.
"""
import contextlib
import glob
import json
import os
import pathlib
import secrets
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request

from harness.processes import run, text_of, until

HOST = 'host-1'
HOST_ADDRESS, POD_NETWORK = '10.244.0.1', '10.244.0.0/24'
API_ADDRESS, SERVICE_NETWORK = '10.96.0.1', '10.96.0.0/24'
STATE = '/var/lib/cluster'
PAUSE_IMAGE, SHELL_IMAGE = 'localhost/pause:1', 'localhost/shell:1'
PATIENCE_S = 180

CONTAINERD = f'''version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "{STATE}/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE_IMAGE}"
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = {{ BinaryName = "{pathlib.Path(__file__).resolve().with_name('guarded_runc')}" }}
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "{STATE}/cni"
'''
NETWORK = {'cniVersion': '0.4.0', 'name': 'pods', 'plugins': [{
    'type': 'bridge', 'bridge': 'pods', 'isGateway': True,
    'ipam': {'type': 'host-local', 'subnet': POD_NETWORK, 'routes': [{'dst': '0.0.0.0/0'}]}}]}
KUBELET = {
    'apiVersion': 'kubelet.config.k8s.io/v1beta1', 'kind': 'KubeletConfiguration',
    'authentication': {'anonymous': {'enabled': True}, 'webhook': {'enabled': False}}, 'authorization': {'mode': 'AlwaysAllow'},
    'address': HOST_ADDRESS, 'clusterDNS': [HOST_ADDRESS], 'clusterDomain': 'cluster.local', 'resolvConf': '',
    'cgroupDriver': 'cgroupfs', 'failCgroupV1': False, 'failSwapOn': False, 'protectKernelDefaults': True, 'oomScoreAdj': 0,
    'makeIPTablesUtilChains': False, 'maxOpenFiles': 4096, 'volumePluginDir': f'{STATE}/plugins',
    'evictionHard': {'memory.available': '0%'}, 'imageGCHighThresholdPercent': 100, 'nodeStatusUpdateFrequency': '2s'}


def write(name, content):
    path = pathlib.Path(STATE, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    return str(path)


def build_image(name, program, entrypoint, links=()):
    """An archive of an image with one static program in /bin."""
    root, archive = pathlib.Path(STATE, 'roots', name), f'{STATE}/{os.path.basename(program)}.tar'
    (root / 'bin').mkdir(parents=True)
    shutil.copy(program, root / 'bin')
    for link in links:
        (root / 'bin' / link).symlink_to(os.path.basename(program))
    buildah = ('buildah', '--storage-driver', 'vfs')
    container = run(*buildah, 'from', 'scratch').split()[-1]
    run(*buildah, 'add', container, str(root), '/')
    run(*buildah, 'config', '--entrypoint', json.dumps(entrypoint), '--env', 'PATH=/bin', container)
    run(*buildah, 'commit', '--rm', container, f'oci-archive:{archive}:{name}')
    return archive


def build_shell_image():
    """Unless it is given a command, it ignores its arguments and waits for its end."""
    applets = [name for name in run('busybox', '--list').split() if name != 'busybox']
    return build_image(SHELL_IMAGE, shutil.which('busybox'), ['sh', '-c', 'trap exit TERM; sleep 100000 & wait', 'idle'], applets)


class Cluster:
    def __init__(self):
        self.token = secrets.token_hex(16)
        self.programs = {}
        self.tls = None

    def start(self, archive, idle_images):
        """Loads the image in `archive`. Each of `idle_images` becomes the name of an image that only waits for its end."""
        socket.sethostname(HOST)
        run('ip', 'link', 'add', 'pods', 'address', '02:00:00:00:00:01', 'up', 'type', 'bridge')
        run('ip', 'address', 'add', f'{HOST_ADDRESS}/24', 'dev', 'pods')
        run('ip', 'address', 'add', f'{API_ADDRESS}/32', 'dev', 'pods')
        self.make_credentials()
        self.start_api_server()
        write('cni/pods.conflist', NETWORK)
        self.spawn('containerd', '--config', write('containerd.toml', CONTAINERD))
        self.load_images(archive, idle_images)
        self.wait('the API server', self.api_is_ready)
        common = ('--kubeconfig', os.environ['KUBECONFIG'], '--leader-elect=false', '--secure-port=0')
        self.spawn('kube-controller-manager', *common, f'--root-ca-file={STATE}/api.crt', f'--flex-volume-plugin-dir={STATE}/plugins',
                   f'--service-account-private-key-file={STATE}/api.key', '--pvclaimbinder-sync-period=2s', '--kube-api-qps=200')
        self.spawn('kube-scheduler', *common)
        self.spawn('kubelet', '--config', write('kubelet.json', KUBELET), '--kubeconfig', os.environ['KUBECONFIG'],
                   f'--node-ip={HOST_ADDRESS}', '-v=2')
        self.start_names()
        self.wait('the host', lambda: any(not node['spec'].get('taints') for node in self.get('/api/v1/nodes')['items']))

    def spawn(self, *words):
        with open(f'/var/log/{words[0]}.log', 'wb') as log:
            self.programs[words[0]] = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def make_credentials(self):
        write('tokens.csv', f'{self.token},admin,admin,system:masters\n')
        run('openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', '-subj', '/CN=kubernetes',
            '-addext', f'subjectAltName=IP:{API_ADDRESS}', '-keyout', f'{STATE}/api.key', '-out', f'{STATE}/api.crt')
        self.tls = ssl.create_default_context(cafile=f'{STATE}/api.crt')
        os.environ['KUBECONFIG'] = write('kubeconfig', {
            'apiVersion': 'v1', 'kind': 'Config', 'current-context': 'test',
            'clusters': [{'name': 'test', 'cluster': {'server': f'https://{API_ADDRESS}', 'certificate-authority': f'{STATE}/api.crt'}}],
            'users': [{'name': 'test', 'user': {'token': self.token}}],
            'contexts': [{'name': 'test', 'context': {'cluster': 'test', 'user': 'test', 'namespace': 'default'}}]})

    def start_api_server(self):
        self.spawn('etcd', f'--data-dir={STATE}/etcd')
        self.spawn('kube-apiserver', '--etcd-servers=http://127.0.0.1:2379', f'--bind-address={API_ADDRESS}', '--secure-port=443',
                   f'--advertise-address={API_ADDRESS}', f'--service-cluster-ip-range={SERVICE_NETWORK}', '--allow-privileged',
                   f'--tls-cert-file={STATE}/api.crt', f'--tls-private-key-file={STATE}/api.key', f'--cert-dir={STATE}',
                   f'--token-auth-file={STATE}/tokens.csv', '--authorization-mode=RBAC', '--kubelet-preferred-address-types=InternalIP',
                   f'--service-account-key-file={STATE}/api.key', f'--service-account-signing-key-file={STATE}/api.key',
                   '--service-account-issuer=https://kubernetes.default.svc')

    def load_images(self, archive, idle_images):
        archives = (archive, build_image(PAUSE_IMAGE, shutil.which('catatonit'), ['catatonit', '-P']), build_shell_image())
        self.wait('containerd', lambda: os.path.exists('/run/containerd/containerd.sock'))
        for path in archives:
            run('ctr', '-n', 'k8s.io', 'images', 'import', path)
        for name in idle_images:
            run('ctr', '-n', 'k8s.io', 'images', 'tag', SHELL_IMAGE, name)

    def api_is_ready(self):
        with contextlib.suppress(OSError):
            return self.request('GET', '/readyz') == b'ok'

    def start_names(self):
        os.mkdir(f'{STATE}/names')
        self.spawn('dnsmasq', '--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', '--local=/#/', '--bind-interfaces',
                   f'--listen-address={HOST_ADDRESS}', f'--addn-hosts={STATE}/names/hosts')
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self):
        """Publishes the pods' names, and saves their logs, which kubelet deletes with a pod."""
        os.mkdir('/var/log/containers-kept')
        while True:
            names = ''.join(f'{end["addresses"][0]} {end["hostname"]}.{piece["metadata"]["labels"]["kubernetes.io/service-name"]}.'
                            f'{piece["metadata"]["namespace"]}.svc.cluster.local\n'
                            for piece in self.get('/apis/discovery.k8s.io/v1/endpointslices')['items']
                            for end in piece['endpoints'] or () if 'hostname' in end and end['conditions'].get('ready'))
            if names != text_of(f'{STATE}/names/hosts'):
                os.rename(write('names/next', names), f'{STATE}/names/hosts')
                self.programs['dnsmasq'].send_signal(signal.SIGHUP)
            for path in glob.glob('/var/log/pods/*/*/*.log'):
                with contextlib.suppress(OSError):
                    os.link(path, '/var/log/containers-kept/' + '_'.join(path.split('/')[-3:]))
            time.sleep(0.5)  # lint: sleep-ok the API server is polled

    def wait(self, what, true):
        def checked():
            for name, program in self.programs.items():
                assert program.poll() is None, f'{name} has ended:\n' + text_of(f'/var/log/{name}.log')[-2000:]
            return true()
        return until(what, checked, PATIENCE_S)

    def request(self, method, path, body=None, user=None):
        """`user`: a service account of the namespace pactfs, with whose rights the request is made."""
        headers = {'Authorization': f'Bearer {self.token}',
                   'Content-Type': 'application/merge-patch+json' if method == 'PATCH' else 'application/json'}
        if user:
            headers['Impersonate-User'] = f'system:serviceaccount:pactfs:{user}'
        request = urllib.request.Request(f'https://{API_ADDRESS}{path}', body and json.dumps(body).encode(), headers, method=method)
        with urllib.request.urlopen(request, context=self.tls, timeout=PATIENCE_S) as answer:
            return answer.read()

    def get(self, path, user=None):
        """None if there is no such object."""
        try:
            return json.loads(self.request('GET', path, user=user))
        except urllib.error.HTTPError as error:
            if error.code == 404:
                return None
            raise

    def kubectl(self, *words, text=''):
        done = subprocess.run(('kubectl', *words), input=text, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        assert done.returncode == 0, f'kubectl {" ".join(words)}: {done.stdout}{done.stderr}'
        return done.stdout

    def create(self, *objects):
        self.kubectl('create', '-f', '-', text=json.dumps({'apiVersion': 'v1', 'kind': 'List', 'items': objects}))

    def save_state(self):
        """For whoever looks into a failure."""
        pathlib.Path('/var/log/pods.txt').write_text(self.kubectl('get', 'pods,pv,pvc', '-A', '-o', 'wide'))
        pathlib.Path('/var/log/events.txt').write_text(self.kubectl('events', '-A'))
