#!/usr/bin/env python3
"""Started by kube.sh, in its folder. Answers DNS for services and their pods, and gives each volume claim a new folder.

DNS_CACHE=30 keeps each answer, also "no such name", for 30 seconds, as CoreDNS does in many clusters.
"""

import json
import os
import socket
import ssl
import struct
import threading
import time
import urllib.request
from pathlib import Path

TLS = ssl.create_default_context(cafile="certs/apiserver.crt")
HEADERS = {"Authorization": "Bearer " + Path("token").read_text().strip(), "Content-Type": "application/json"}
names = {}


def api(path, body=None):
    request = urllib.request.Request("https://10.99.0.1:6443" + path, body and json.dumps(body).encode(), HEADERS)
    return json.load(urllib.request.urlopen(request, context=TLS, timeout=10))


def read_names():
    found, headless = {}, set()
    for service in api("/api/v1/services")["items"]:
        name = "{name}.{namespace}.svc.cluster.local".format(**service["metadata"])
        if service["spec"].get("clusterIP", "None") == "None":
            headless.add(name)
        else:
            found[name] = [service["spec"]["clusterIP"]]
    for part in api("/apis/discovery.k8s.io/v1/endpointslices")["items"]:
        meta = part["metadata"]
        name = f"{meta['labels']['kubernetes.io/service-name']}.{meta['namespace']}.svc.cluster.local"
        for pod in part.get("endpoints") or []:
            if name in headless and pod["conditions"].get("ready"):
                found.setdefault(name, []).extend(pod["addresses"])
                found[f"{pod.get('hostname')}.{name}"] = pod["addresses"]
    return found


def provide_volumes():
    for claim in api("/api/v1/persistentvolumeclaims")["items"]:
        meta, spec = claim["metadata"], claim["spec"]
        folder = os.path.abspath("volumes/" + meta["uid"])
        if claim["status"]["phase"] != "Pending" or os.path.exists(folder):
            continue
        os.makedirs(folder + "/lost+found", 0o700)  # as on a new disk
        anywhere = {
            "nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]
        }
        api(
            "/api/v1/persistentvolumes",
            {
                "metadata": {"name": meta["uid"]},
                "spec": {
                    "capacity": spec["resources"]["requests"],
                    "accessModes": spec["accessModes"],
                    "storageClassName": spec.get("storageClassName"),
                    "claimRef": {key: meta[key] for key in ("name", "namespace", "uid")},
                    "local": {"path": folder},
                    "nodeAffinity": {"required": anywhere},
                },
            },
        )


def serve_dns():
    server, cache = socket.socket(socket.AF_INET, socket.SOCK_DGRAM), {}
    server.bind(("10.99.0.1", 53))
    while True:
        query, client = server.recvfrom(1500)
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1 : at + 1 + query[at]].decode("latin-1").lower())
            at += 1 + query[at]
        name = ".".join(labels)
        if cache.get(name, (0,))[0] <= time.time():
            cache[name] = time.time() + float(os.environ.get("DNS_CACHE", "0")), names.get(name)
        known = cache[name][1]
        addresses = known if known and query[at + 1 : at + 3] == b"\0\1" else []
        answers = b"".join(struct.pack(">HHHIH", 0xC00C, 1, 1, 5, 4) + socket.inet_aton(a) for a in addresses)
        server.sendto(
            query[:2]
            + struct.pack(">5H", 0x8580 if known else 0x8583, 1, len(addresses), 0, 0)
            + query[12 : at + 5]
            + answers,
            client,
        )


threading.Thread(target=serve_dns, daemon=True).start()
while True:
    try:
        names = read_names()
        provide_volumes()
    except OSError as error:
        print(error, flush=True)
    time.sleep(1)
