"""Nodes with `[sign_in]`, and the people who sign in there."""

import html
import json
import re
import shutil
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlencode, urlsplit

from fixtures import Case, World
from operators import Operator
from processes import ROOT, wait_until
from scripted_provider import CLIENT_ID, CLIENT_SECRET, ScriptedProvider, account
from sites import shared_server
from web import request

SESSION = "__Host-jeton-account"
CODE = re.compile(r"[0-9a-f]{4}(?:-[0-9a-f]{4}){8}")
TEXTS = dict(re.findall(r"(?m)^([\w-]+) = (.*)$", (ROOT / "crates/jeton-api/locales/en/account.ftl").read_text()))
ROLE_GROUPS = {f"{role}s": [f"group:{role}"] for role in ("viewer", "operator", "admin")}


def add_sign_in(config, issuer, secret=CLIENT_SECRET, **settings):
    """Adds `[sign_in]` to the file `config`, and writes the secret, if there is one, beside it."""
    defaults = {"issuer": issuer, "client_id": CLIENT_ID, "users": ["group:vpn"]}
    settings = defaults | {"client_secret_file": "oidc-secret"} | settings
    with config.open("a") as file:
        file.write("\n[sign_in]\n")
        file.writelines(f"{name} = {json.dumps(value)}\n" for name, value in settings.items())
    if secret:
        (config.parent / "oidc-secret").touch(0o600)
        (config.parent / "oidc-secret").write_text(f"{secret}\n")


def target_of(address):
    """Returns the path and the query of an address."""
    return urlsplit(address)._replace(scheme="", netloc="").geturl()


def text_of(answer):
    """Returns the text of a page, without markup."""
    return html.unescape(re.sub(r"(?s)<style.*?</style>|<[^>]*>", "", answer.body.decode()))


def at_once(function, items):
    """Calls `function` for each item in a thread of its own, and returns the results."""
    with ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(function, items))


class Visitor:
    """A browser at the public listener, which follows no redirect. Each request goes to the next
    one of `worlds`. Its cookies and links are added to the provider's `secrets`."""

    def __init__(self, provider, *worlds):
        self.provider, self.worlds = provider, worlds
        self.cookies = {}

    def send(self, address, form=None, headers=()):
        world = self.worlds[0]
        self.worlds = (*self.worlds[1:], world)
        body, headers = urlencode(form or {}), list(headers)
        if self.cookies:
            headers.append("Cookie: " + "; ".join(map("=".join, self.cookies.items())))
        if form:
            headers.append("Content-Type: application/x-www-form-urlencoded")
            headers.append(f"Content-Length: {len(body)}")
        head = request(target_of(address), "POST" if form else "GET", headers)
        answer = world.send(head + body.encode())

        cookies = self.cookies | dict(re.findall(r"(?m)^set-cookie: (.*?)=([^;]*)", answer.head))
        self.cookies = {name: value for name, value in cookies.items() if value}
        self.provider.secrets.update(self.cookies.values())
        return answer

    def begin(self, claims):
        """Signs in at the provider, and returns the address that leads back to jeton."""
        answer = self.send("/account/sign-in")
        assert answer.status == 303, (answer.status, text_of(answer))
        return self.provider.authorize(answer.header("Location"), claims)

    def try_sign_in(self, claims):
        return self.send(self.begin(claims))

    def sign_in(self, claims):
        answer = self.try_sign_in(claims)
        assert answer.status == 303, (answer.status, text_of(answer))
        self.form_token = re.search(r'name="form_token" value="(.*?)"', self.page())[1]
        self.provider.secrets.add(self.form_token)
        return self

    def page(self):
        answer = self.send("/account")
        assert answer.status == 200, (answer.status, text_of(answer))
        return answer.body.decode()

    def user(self):
        """Returns the name that the page shows, or `None` without a session."""
        text = text_of(self.send("/account"))
        found = re.search("Signed in as (.*)", text)
        assert found or TEXTS["welcome-button"] in text, text
        return found and found[1]

    def devices(self):
        """Returns the labels on the page, by the name of the device."""
        found = re.findall(r'(?s)<h2><bdi>(.*?)</bdi>.*?name="device" value="(.*?)"', self.page())
        return {name: html.unescape(label) for label, name in found}

    def submit(self, action, headers=("Sec-Fetch-Site: same-origin",), **fields):
        form = {"form_token": self.form_token, "action": action, **fields}
        return self.send("/account", form, headers)

    def link(self, label="", action="add", **fields):
        """Returns the token of a link for a new device."""
        answer = self.submit(action, label=label, **fields)
        assert answer.status == 303, (answer.status, text_of(answer))
        token = re.search(r"/t/([\w-]+)", answer.header("Location"))[1]
        self.provider.secrets.add(token)
        return token

    def add(self, label=""):
        """Adds a device, and returns its name."""
        before = set(self.devices())
        answer = self.send(f"/rest/GetProfileViaToken?token={self.link(label)}")
        assert answer.is_profile, answer
        [name] = wait_until("the new device", lambda: set(self.devices()) - before)
        return name


def sign_in_operator(world, provider, claims):
    """Signs in at the admin listener. Returns the last response, and the session if it has one."""
    client = Operator.anonymous(world)
    begun = client.request("GET", "/sign-in/provider")
    assert begun.status == 303, begun
    back = provider.authorize(begun.header("Location"), claims)
    attempt = begun.header("Set-Cookie").partition(";")[0]
    headers = {"Cookie": attempt, "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate"}
    reply = client.request("GET", target_of(back), headers=headers)
    cookies = re.findall(rf"\b{client.cookie_name}=([^;]+)", str(reply.headers.get_all("Set-Cookie")))
    provider.secrets.update([attempt.partition("=")[2], *cookies])
    return reply, Operator(world, cookie=cookies[0]) if cookies else None


class SignInCase(Case):
    """A node beside the files of a VPN server whose PKI has mira and noor. It logs at the level
    trace, and each test ends with a search for its secrets in all that the node has written."""

    def setUp(self):
        self.provider = self.enterContext(ScriptedProvider())
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="jeton-e2e-"))
        self.vpn = shutil.copytree(shared_server(), Path(directory, "server"))
        Path(directory).chmod(0o755)
        self.prepare_server()
        self.world = self.enterContext(World(init=["--openvpn", self.vpn, "--issue"]))
        self.world.with_signing_key()
        self.addCleanup(lambda: assert_no_secrets(self.world, self.provider.secrets))

    def prepare_server(self):
        """Changes the files in `self.vpn` before jeton reads them."""

    def serve(self, **settings):
        add_sign_in(self.world.config, self.provider.issuer, **settings)
        self.world.serve()

    def restart(self, **options):
        self.stop(self.world)
        self.world.serve(**options)

    def visitor(self):
        return Visitor(self.provider, self.world)

    def signed_in(self, name, **claims):
        return self.visitor().sign_in(account(name, **claims))

    def ask(self, *words):
        return json.loads(self.world.must(*words, "--format", "json"))

    def users(self):
        """Returns the users other than those of the PKI."""
        return {row["user"] for row in self.ask("user", "list")} - {"mira", "noor"}

    def assert_says(self, answer, status, message):
        """Asserts the status, and the text `message` of account.ftl with any values."""
        self.assertEqual(answer.status, status, text_of(answer))
        parts = re.split(r"\{.*?\}", TEXTS[message])
        self.assertRegex(text_of(answer), ".*".join(map(re.escape, parts)))

    def assert_not_admitted(self, claims, message, status=403):
        """Returns the code for the administrator, if the page has one."""
        visitor = self.visitor()
        answer = visitor.try_sign_in(claims)
        self.assert_says(answer, status, message)
        self.assertNotIn(SESSION, visitor.cookies)
        code = CODE.search(text_of(answer))
        return code and code[0]


def assert_no_secrets(world, secrets):
    """Stops the node, and asserts that neither its logs nor its ledger have one of `secrets`."""
    # A skipped test has started none.
    if world.node:
        world.node.terminate()
        world.node.wait_for_exit()
    for path in filter(Path.is_file, [world.log, world.audit_file, *world.dir.glob("ledger/**/*")]):
        content = path.read_bytes().rstrip(b"\0")
        found = [secret for secret in secrets if secret.encode() in content]
        assert not found, f"{path} has {found}"
