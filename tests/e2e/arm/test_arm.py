"""The ARM package under emulation, on a machine with systemd. `make test-arm` builds the package."""

import shutil

import installers
from machine import NAME
from processes import ROOT, must
from test_setup_safety import Story

CROSS_LIBRARIES = "/usr/aarch64-linux-gnu/lib"
# Where an ARM system has them. With the emulator's option -L, jeton would open that directory as /.
LIBRARIES = "/usr/lib/aarch64-linux-gnu"
BINARY = "/usr/lib/jeton-arm64"
# The kernel's binfmt_misc is shared with the host, so a script starts the emulator instead.
INSTALL = f"""
ln -s {LIBRARIES}/ld-linux-aarch64.so.1 /lib/
dpkg-divert --local --no-rename --divert {BINARY} /usr/bin/jeton
printf '#!/bin/sh\\nexec qemu-aarch64-static -0 jeton {BINARY} "$@"\\n' > /usr/bin/jeton
chmod 755 /usr/bin/jeton
# The emulator generates code, and makes system calls of its own.
for unit in jeton jeton-enforce jeton-grant; do
    mkdir /etc/systemd/system/$unit.service.d
    printf '[Service]\\nMemoryDenyWriteExecute=no\\nSystemCallFilter=\\n' > /etc/systemd/system/$unit.service.d/qemu.conf
done
dpkg --install --force-architecture --force-depends ./arm64.deb
"""


class Emulated(Story):
    def setUp(self):
        [self.deb] = (ROOT / "target/dist").glob("jeton_*_arm64.deb")

    def install_package(self):
        shutil.copy(self.deb, self.file("/root/arm64.deb"))
        shutil.copy(shutil.which("qemu-aarch64-static"), self.file("/usr/bin"))
        shutil.copytree(CROSS_LIBRARIES, self.file(LIBRARIES))
        self.must(INSTALL)

    def test_the_package_needs_at_most_glibc_2_28(self):
        fields = must(["dpkg-deb", "--field", self.deb, "Architecture", "Depends"])
        self.assertIn("Architecture: arm64", fields)
        self.assertRegex(fields, r"libc6 \(>= 2\.(1\d|2[0-8])\)")

    def test_a_profile_connects_until_its_user_is_blocked(self):
        self.install(installers.angristan)
        self.assertIn("AArch64", must(["readelf", "--file-header", self.file(BINARY)]))
        self.must(f"jeton setup --yes --restart-openvpn --no-acme --public-url https://{NAME}")
        alice, bob = self.device("alice"), self.device("bob")
        self.block_while_connected(alice)
        self.assert_is_refused(alice)
        self.assert_connects(bob)
