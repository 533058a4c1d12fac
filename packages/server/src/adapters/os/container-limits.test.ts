import assert from "node:assert/strict";
import { test } from "node:test";
import { containerCores, containerMemoryBytes } from "./container-limits.ts";

const reader = (groups: string, files: Record<string, string>) => (path: string) =>
  path === "/proc/self/cgroup" ? groups : (files[path.slice(14)] ?? "");
const limitOf = (groups: string, files: Record<string, string>) => containerMemoryBytes(reader(groups, files));
const coresOf = (groups: string, files: Record<string, string>) => containerCores(reader(groups, files));

test("with cgroup v2, the memory limit is the lowest memory.max or memory.high of the cgroup and its ancestors", () => {
  assert.equal(limitOf("0::/\n", { "/memory.max": "536870912\n" }), 536870912);
  assert.equal(limitOf("0::/pod/etcd\n", { "/pod/memory.max": "1000\n", "/pod/etcd/memory.max": "max\n" }), 1000);
  assert.equal(limitOf("0::/etcd\n", { "/etcd/memory.max": "1000\n", "/etcd/memory.high": "900\n" }), 900);
});

test("with cgroup v1, the memory limit is read at the root of the mount if the cgroup's own path does not exist there", () => {
  assert.equal(limitOf("5:cpu:/x\n4:memory:/docker/abc\n0::/\n", { "/memory/memory.limit_in_bytes": "2000\n" }), 2000);
});

test("the memory limit is Infinity if the cgroup has no limit, or if there are no cgroups", () => {
  assert.equal(limitOf("4:memory:/\n", { "/memory/memory.limit_in_bytes": "9223372036854771712\n" }), Infinity);
  assert.equal(limitOf("", {}), Infinity);
});

test("the CPU quota is the lowest of the group and its ancestors, in cores", () => {
  assert.equal(
    coresOf("0::/pod/etcd\n", { "/pod/cpu.max": "250000 100000\n", "/pod/etcd/cpu.max": "max 100000\n" }),
    2.5,
  );
  const v1 = (quotaUs: string) => ({ "/cpu/x/cpu.cfs_quota_us": quotaUs, "/cpu/x/cpu.cfs_period_us": "100000\n" });
  assert.equal(coresOf("2:cpuset:/\n1:cpu,cpuacct:/x\n0::/\n", v1("100000\n")), 1);
  assert.equal(coresOf("1:cpu:/x\n", v1("-1\n")), Infinity);
  assert.equal(coresOf("", {}), Infinity);
});
