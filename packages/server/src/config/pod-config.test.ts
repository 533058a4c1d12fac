import assert from "node:assert/strict";
import { test } from "node:test";
import { readPodConfig } from "./pod-config.ts";

const env = {
  POD_NAME: "my-etcd-1-12",
  POD_NAMESPACE: "shop",
  MEMBER_PEER_URL: "https://my-etcd-1-{ordinal}.members:2380",
  MEMBER_CLIENT_URL: "https://my-etcd-1-{ordinal}.members:2379",
  SERVICE_ACCOUNT_DIR: "/account",
  KUBERNETES_SERVICE_HOST: "fd00::1",
  KUBERNETES_SERVICE_PORT: "443",
};

test("a pod's ordinal is the last number in its name, and the Kubernetes API server may have an IPv6 address", () => {
  const pod = readPodConfig(env);
  assert.equal(pod.peerUrlOf(pod.ordinal), "https://my-etcd-1-12.members:2380");
  assert.equal(pod.scaleUrl, "https://[fd00::1]:443/apis/apps/v1/namespaces/shop/statefulsets/my-etcd-1/scale");
});

test("readPodConfig() refuses an invalid environment variable, and names the variable in the error", () => {
  const wrong = { POD_NAME: "etcd", POD_NAMESPACE: "", MEMBER_PEER_URL: "http://a:2380", RESTORE_ARGS: "s3://b" };
  for (const [name, value] of Object.entries(wrong)) {
    assert.throws(() => readPodConfig({ ...env, [name]: value }), { message: new RegExp(name) });
  }
});

test("only the host name in a pod's peer URL stands for that pod", () => {
  const pod = readPodConfig(env);
  assert.equal(pod.podOf("my-etcd-1-3.members"), "my-etcd-1-3");
  for (const host of ["my-etcd-1-3.members.other", "my-etcd-1-3", "other-3.members", "members"])
    assert.equal(pod.podOf(host), undefined, host);
});
