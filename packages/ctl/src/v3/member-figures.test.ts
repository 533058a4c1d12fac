import assert from "node:assert/strict";
import { test } from "node:test";
import { parseFigures } from "./member-figures.ts";

test("parseFigures() sums the calls of a method over all status codes", () => {
  const page = `# HELP etcd_debugging_mvcc_keys_total Total number of keys.
etcd_debugging_mvcc_keys_total 12
etcd_debugging_mvcc_watcher_total 3
grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 5
grpc_server_handled_total{grpc_code="NotFound",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 2
`;
  const { requests, watchers, keys } = parseFigures("here", page);
  assert.deepEqual([[...requests], watchers, keys], [[["Put", 7]], 3, 12]);
});
