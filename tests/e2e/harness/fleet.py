"""A cluster whose nodes start from variables and join by the shared secret, as containers do."""

import secrets
import shutil
import tempfile
import tomllib
from pathlib import Path

from cluster import enable_cluster_listener, status
from fixtures import World, vpn_directory
from processes import JETON, LOOPBACK, TIMEOUT_S, free_port, must, wait_until


class FleetNode(World):
    """A node without a configuration file of ours. It keeps all its files in `home`."""

    program, config, node, has_tls = JETON, None, None, True

    def __init__(self, machine):
        self.machine = machine
        self.dir = Path(tempfile.mkdtemp(prefix="jeton-e2e-"))
        self.home, self.log = self.dir / "home", self.dir / "serve.log"
        self.home.mkdir(0o700)
        self.port = free_port()
        self.variables = {"TMPDIR": self.home}
        self.set(public_listen=f"{machine.address}:{self.port}")

    @property
    def host(self):
        """The machine, with a prefix that gives commands this node's directory and variables."""
        variables = [f"{name}={value}" for name, value in self.variables.items()]
        prefix = (*self.machine.command_prefix, "env", "-C", str(self.home), *variables)
        return self.machine._replace(command_prefix=prefix)

    def set(self, **settings):
        """Sets variables: `cluster_voters=3` stands for `JETON_CLUSTER_VOTERS=3`."""
        self.variables |= {f"JETON_{name.upper()}": value for name, value in settings.items()}

    def wipe(self):
        """Kills the node and deletes its files."""
        self.node.kill()
        shutil.rmtree(self.home)
        self.home.mkdir(0o700)


class Fleet:
    """Three voters that issue a certificate for each device. They are not started yet.

    The first voter has the ledger and the signing keys, and the first `signers` have the CA's key.
    """

    def __init__(self, stack, hosts=(LOOPBACK,) * 3, signers=3):
        self.stack = stack
        self.voters = [stack.enter_context(FleetNode(host)) for host in hosts]
        self.first = self.voters[0]
        self.peers = [f"{host.address}:{free_port()}" for host in hosts]
        self.secret = self.first.dir / "secret"
        self.secret.touch(0o600)
        self.secret.write_text(secrets.token_hex(32))

        vpn = shutil.copytree(vpn_directory(), self.first.dir / "vpn")
        must([JETON, "ca", "new", "--dir", vpn / "ca", "--parent", vpn / "pki"])
        must([JETON, "init", "--dir", self.first.home, "--public-url", f"https://localhost:{self.first.port}"])
        shutil.copytree(self.first.home / "tls", self.first.dir / "tls")
        for voter, address in zip(self.voters, self.peers, strict=True):
            self.connect(voter)
            voter.set(
                cluster_listen=address,
                cluster_voters=3,
                admin_listen=f"127.0.0.1:{free_port()}",
                profiles_source="issue",
                profiles_template=vpn / "client-template.txt",
                profiles_ca_cert=vpn / "ca/ca.crt",
                limits_rate_burst=1_000_000,
                limits_rate_per_second=1_000_000,
                limits_head_time_s=30,
                limits_handshake_time_s=30,
            )
        for voter in self.voters[:signers]:
            voter.set(profiles_ca_key=vpn / "ca/ca.key")

    def connect(self, node):
        """Gives a node the peers and the secret, and its clients the HTTPS certificate."""
        node.set(cluster_peers=",".join(self.peers), cluster_secret_file=self.secret)
        if node is not self.first:
            (node.dir / "tls").symlink_to(self.first.dir / "tls")

    def download_node(self, host=LOOPBACK):
        """Returns an ephemeral node that is not started yet."""
        node = self.stack.enter_context(FleetNode(host))
        self.connect(node)
        node.set(cluster_ephemeral="true")
        return node

    def wait_for_members(self, learners, timeout_s=TIMEOUT_S):
        """Waits until the members are exactly the three running voters and this many learners.
        Updates the `id` of each voter, and returns the members."""
        return wait_until(
            f"three voters and {learners} learners", lambda: self._settled(learners), timeout_s
        )

    def _settled(self, learners):
        for voter in self.voters:
            assert voter.node.process.poll() is None, voter.last_log_lines()
            try:
                members = status(voter)
            except AssertionError:
                # The node has not joined yet.
                return None
            own = [id for id, one in members.items() if one["is_this"] and one["role"] == "voter"]
            roles = sorted(one["role"] for one in members.values())
            if not own or roles != ["learner"] * learners + ["voter"] * 3:
                return None
            (voter.id,) = own
        return members


def share_secret(world):
    """Lets a single node admit others by a secret. It must restart then."""
    (world.dir / "secret").touch(0o600)
    (world.dir / "secret").write_text(secrets.token_hex(32))
    enable_cluster_listener(world).change("[cluster]", '[cluster]\nsecret_file = "secret"')
    return world


def download_node_of(world):
    """Returns an ephemeral node for such a node, with its PKI mounted. It is not started yet."""
    node = FleetNode(LOOPBACK)
    peer, secret = f"{world.host.address}:{world.cluster_port}", world.dir / "secret"
    node.set(cluster_peers=peer, cluster_secret_file=secret, cluster_ephemeral="true")
    if pki := tomllib.loads(world.config.read_text())["profiles"].get("pki"):
        node.set(profiles_pki=world.dir / pki)
    (node.dir / "tls").symlink_to(world.dir / "tls")
    return node
