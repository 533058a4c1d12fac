"""Uses keys, a transaction, a watch, a lease and a lock through etcd3gw. Arguments: HOST:PORT USER PASSWORD."""
import sys

import etcd3gw

endpoint, username, password = sys.argv[1:]
host, port = endpoint.split(":")
client = etcd3gw.client(host, int(port), api_path="/v3/")
token = client.post(client.get_url("/auth/authenticate"), json={"name": username, "password": password})["token"]
client.session.headers["Authorization"] = token

client.put("config", "old")
assert not client.replace("config", "other", "new")
assert client.replace("config", "old", "new")
assert client.get("config") == [b"new"]

client.put("presence", "here", lease=client.lease(2))
created = client.get("presence", metadata=True)[0][1]["mod_revision"]
events, cancel = client.watch("presence", start_revision=int(created))
assert next(events)["kv"]["value"] == b"here"
assert next(events)["type"] == "DELETE"
cancel()

with client.lock("job", ttl=30):
    assert not client.lock("job", ttl=30).acquire()
assert client.lock("job", ttl=30).acquire()
