"""The pages on tasks that come once in years do what they say."""

import test_guides
import vpn


class Years(test_guides.Guide):
    def connect(self, profile):
        self.file("/root/device.ovpn").write_text(profile)
        self.must(vpn.SOURCE + vpn.connects("device.ovpn"))

    def test_a_move_keeps_links_and_devices(self):
        used, unused = (self.mint("--user", "alice")["token"] for _ in "12")
        self.assertEqual(self.download(used), 200)
        profile = self.profile_of("bob")
        self.follow("move.md", "On the old machine")
        self.must("mkdir /root/old; mv /etc/jeton /etc/openvpn /var/lib/jeton/* /root/old")
        self.follow("move.md", "On the new machine")
        self.assertEqual([self.download(used), self.download(unused)], [410, 200])
        self.connect(profile)

    def test_old_and_new_profiles_connect_after_the_root_is_renewed(self):
        old = self.profile_of("alice")
        self.must("systemctl start openvpn-server@server")
        self.follow("ca.md", "Renew the root CA")
        new = self.profile_of("bob")
        root = self.file("/etc/openvpn/server/ca.crt").read_text()
        self.assertEqual([root in old, root in new], [False, True])
        self.connect(old)
        self.connect(new)

        # jeton's CA is renewed alone only under a root that outlasts it.
        sign = "openssl x509 -in ca-before-renewal.crt -signkey private/ca.key -days 7300"
        self.must(f"cd /etc/openvpn/server/easy-rsa/pki; {sign} -out ca.crt")
        before = self.file("/etc/jeton/ca/ca.crt").read_text()
        self.follow("ca.md", "Renew the CA")
        self.assertNotEqual(self.file("/etc/jeton/ca/ca.crt").read_text(), before)
        self.connect(new)
