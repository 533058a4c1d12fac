# The application of app.ts, written with python-etcd3. The library takes one endpoint, and leaves renewals to its caller.
import os
import sys
import threading
import time
from urllib.parse import urlparse

# Without a pending call, gRPC advances a reconnection only at this interval. The default of 5 s outlasts the observation.
os.environ["GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS"] = "200"

import etcd3

env = os.environ
name = env["APP_NAME"]
ttl = int(env["APP_TTL"])
watched = set()
url = urlparse(env["APP_URL"])
client = etcd3.client(
    url.hostname,
    url.port,
    ca_cert=env["APP_CA"],
    cert_cert=env["APP_CERT"],
    cert_key=env["APP_KEY"],
    user=env["APP_USER"] or None,
    password=env["APP_PASSWORD"] or None,
    timeout=10,
    # Otherwise the backoff grows while a member is down, and the outcome depends on how busy the machine is.
    grpc_options=[("grpc.max_reconnect_backoff_ms", 1000)],
)


def report(line):
    os.write(1, (" ".join(line.split()) + "\n").encode())


def attempt(ability, round, call):
    try:
        call()
        report(f"ok {ability} {round}")
    except Exception as error:
        report(f"failed {ability}: {error!r}")


def lose_watch(folder, error):
    report(f"lost {folder} watch: {error!r}")
    watched.discard(folder)
    # Block the library's thread, which would reopen its empty stream in a busy loop while the member is down.
    if not watched:
        threading.Event().wait()


def watch(folder):
    def on_response(response):
        if isinstance(response, Exception):
            return lose_watch(folder, response)
        for event in response.events:
            report(f"event {event.key.decode()}")

    watched.add(folder)
    client.add_watch_prefix_callback(f"/{folder}/", on_response)


def renew():
    while True:
        time.sleep(ttl / 3)
        attempt("lease", "renewal", lease.refresh)
        attempt("lock", "renewal", lock.refresh)


watch("config")
watch("jobs")
lease = client.lease(ttl)
client.put(f"/leases/{name}", "", lease=lease)
lock = client.lock(name, ttl=ttl)
assert lock.acquire()
threading.Thread(target=renew, daemon=True).start()

for line in sys.stdin:
    attempt("write", line, lambda: client.put(f"/data/{name}", line))
    attempt("read", line, lambda: client.get(f"/data/{name}"))
