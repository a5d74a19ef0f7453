"""A real Kubernetes API server with its etcd, on loopback and without nodes or controllers."""

import base64
import json
import os
import secrets
import subprocess

from containers import new_volume
from pods import by_name
from processes import E2E, TIMEOUT_S, free_port, must, require, run, wait_until

TOOLS = E2E / ".tools" / "kubernetes" / "bin"


class ApiServer:
    """The namespace `default` enforces the restricted Pod Security Standard."""

    def __init__(self, case):
        require(TOOLS.exists(), "needs Kubernetes: make release-deps")
        self.case, self.dir = case, new_volume(case)
        # With their own HOME, kubectl and helm know no other cluster.
        environment = {"HOME": str(self.dir), "PATH": f"{TOOLS}:{os.environ['PATH']}"}
        self.options = {"cwd": self.dir, "env": environment}
        etcd, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        port, token = free_port(), secrets.token_hex()
        (self.dir / "tokens.csv").write_text(f"{token},admin,1,system:masters\n")
        self.must("openssl genrsa -out accounts.key")
        self.start(f"""etcd --listen-client-urls={etcd} --advertise-client-urls={etcd}
            --listen-peer-urls={peer} --initial-advertise-peer-urls={peer}
            --initial-cluster=default={peer}""")
        self.start(f"""kube-apiserver --etcd-servers={etcd} --cert-dir=. --secure-port={port}
            --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none
            --token-auth-file=tokens.csv --authorization-mode=RBAC
            --service-cluster-ip-range=10.96.0.0/24 --service-account-issuer=https://localhost
            --service-account-key-file=accounts.key
            --service-account-signing-key-file=accounts.key""")
        self.must(f"""
            kubectl config set-cluster test --server=https://127.0.0.1:{port} \
                --certificate-authority=apiserver.crt
            kubectl config set-credentials admin --token={token}
            kubectl config set-context test --cluster=test --user=admin
            kubectl config use-context test""")
        ask = ["sh", "-c", "kubectl get --raw /readyz && kubectl get namespace default"]
        wait_until("the API server", lambda: not run(ask, **self.options).returncode, 3 * TIMEOUT_S)
        self.must("""
            kubectl create serviceaccount default
            kubectl label namespace default pod-security.kubernetes.io/enforce=restricted""")

    def start(self, command):
        with (self.dir / "log").open("a") as log:
            process = subprocess.Popen(command.split(), stdout=log, stderr=log, **self.options)
        self.case.addCleanup(process.wait)
        self.case.addCleanup(process.kill)

    def must(self, script, **options):
        return must(["bash", "-ec", script], **self.options, **options)

    def get(self, kinds):
        return by_name(json.loads(self.must(f"kubectl get {kinds} --output json"))["items"])

    def secrets(self):
        return {
            name: {key: base64.b64decode(text).decode() for key, text in one["data"].items()}
            for (_, name), one in self.get("secrets").items()
        }

    def admit(self, workload):
        """Fails unless the server would accept a pod of `workload`."""
        spec = workload["spec"]["template"]["spec"]
        names = [one["metadata"]["name"] for one in workload["spec"].get("volumeClaimTemplates", [])]
        claims = [{"name": one, "persistentVolumeClaim": {"claimName": one}} for one in names]
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "pod"}}
        pod["spec"] = spec | {"volumes": spec["volumes"] + claims}
        self.must("kubectl create --dry-run=server --filename -", input=json.dumps(pod))
