"""Runs the services of compose.yaml in namespaces, with their mounts and capabilities."""

import re
import shlex
import subprocess

import yaml
from containers import PACKAGING, Container, Image, children, kill, new_volume
from namespaces import Network
from processes import JETON, wait_until

DOCKER_CAPABILITIES = """AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE
NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT""".split()

# The Dockerfile's stage `openvpn` is this machine's file system, with the two files that the
# stage copies. $1 is an empty directory, and all changes go to memory.
DEBIAN = """
set -e
mount -t tmpfs tmpfs "$1"; cd "$1"; mkdir root new work
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/new,workdir=$1/work" root
cd root; mkdir .old
cp "$2" usr/bin/jeton; cp "$3" usr/bin/openvpn.sh
mount --rbind /dev dev
mount -t proc proc proc
"""


class Project:
    """The services `openvpn` and `jeton`, and a VPN client, each with its own network."""

    def __init__(self, case):
        file = yaml.safe_load((PACKAGING / "compose.yaml").read_text())
        self.case, self.services, self.image = case, file["services"], Image(case)
        self.volumes = {name: new_volume(case) for name in file["volumes"]}
        self.network = case.enterContext(Network(3, 1))
        self.server_address, self.jeton_address, _ = self.network.addresses
        self.client = self.network.command_prefix(2)
        self.exported = {"JETON_PUBLIC_URL": "https://vpn.example.com"}
        self.log = new_volume(case) / "log"

    def environment(self, name):
        variables = {"PATH": self.image.environment["PATH"]}
        for variable, value in self.services[name].get("environment", {}).items():
            if value is None or re.match(rf"\$\{{{variable}\b", value):
                value = self.exported.get(variable)
            if value is not None:
                variables[variable] = value
        return variables

    def mounts(self, name):
        pairs = (volume.split(":", 1) for volume in self.services[name]["volumes"])
        return [(self.volumes[volume], target) for volume, target in pairs]

    def start_openvpn(self):
        """Starts `openvpn`, and then `enforce` in the namespaces that the two share."""
        self.log.write_text("")
        namespaces = [*self.network.command_prefix(0), "unshare", "--pid", "--kill-child"]
        self.openvpn = self.start_on_debian("openvpn", namespaces, ["openvpn.sh"])
        wait_until("the server", self.is_listening)
        enforce = self.services["enforce"]
        assert enforce["network_mode"] == enforce["pid"] == "service:openvpn"
        namespaces = ["nsenter", "--target", *children(self.openvpn.pid), "--net", "--pid"]
        command = enforce["entrypoint"] + enforce["command"]
        self.enforce = self.start_on_debian("enforce", namespaces, command)

    def is_listening(self):
        assert self.openvpn.poll() is None, self.log.read_text()
        return "Sequence Completed" in self.log.read_text()

    def is_enforcing(self):
        assert self.enforce.poll() is None, self.log.read_text()
        return "refuses revoked devices" in self.log.read_text()

    def stop_openvpn(self):
        kill(self.enforce)
        kill(self.openvpn)

    def start_jeton(self):
        prefix = self.network.command_prefix(1)
        variables, mounts = self.environment("jeton"), self.mounts("jeton")
        container = Container(self.case, self.image, variables, mounts, prefix)
        container.wait_for("the service", *self.image.healthcheck)
        return container

    def start_on_debian(self, name, namespaces, command):
        service = self.services[name]
        assert service["build"]["target"] == "openvpn"
        lines = [DEBIAN, *(f"mount -t tmpfs tmpfs .{path}" for path in service.get("tmpfs", []))]
        for source, target in self.mounts(name):
            path, _, mode = target.partition(":")
            lines.append(f"mount -o bind,X-mount.mkdir,{mode or 'rw'} {source} .{path}")
        lines.append(f"pivot_root . .old; umount -l /.old; cd {service.get('working_dir', '/')}")
        if service.get("read_only"):
            lines.append("mount -o remount,ro,bind /")
        kept = [] if service.get("cap_drop") == ["ALL"] else DOCKER_CAPABILITIES
        bounds = ",+".join(["-all", *kept, *service["cap_add"]]).lower()
        lines.append(f"exec setpriv --no-new-privs --bounding-set={bounds} {shlex.join(command)}")
        words = [*namespaces, "unshare", "--mount", "sh", "-c", "\n".join(lines), "sh"]
        words += [new_volume(self.case), JETON, PACKAGING / "openvpn.sh"]
        with self.log.open("a") as log:
            options = {"env": self.environment(name), "stdout": log, "stderr": log}
            process = subprocess.Popen(list(map(str, words)), stdin=subprocess.DEVNULL, **options)
        self.case.addCleanup(kill, process)
        return process
