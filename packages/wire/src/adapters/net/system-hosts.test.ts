import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { SystemHosts, type SystemHostsOptions } from "./system-hosts.ts";

const dir = mkdtempSync(join(tmpdir(), "hosts-"));
after(() => rmSync(dir, { recursive: true }));

const failure = (code: string) => Object.assign(new Error(code), { code });
const silent = failure("ETIMEOUT");

interface World {
  readonly hosts?: string;
  readonly resolv?: string;
  /**
   * DNS responses keyed by name and record type, such as `m1 AAAA`. A missing key means that the name does not exist.
   */
  readonly records?: Readonly<Record<string, readonly string[] | Error | Promise<string[]>>>;
  readonly timeoutMs?: number;
  readonly directory?: SystemHostsOptions["directory"];
}

/** Returns a SystemHosts with the given hosts file, resolv.conf and fake DNS records. `asked` records every query. */
function machine({ hosts = "", resolv = "", records = {}, timeoutMs = 10_000, directory }: World): {
  asked: string[];
  hosts: SystemHosts;
} {
  const hostsFile = join(dir, "hosts");
  const resolverFile = join(dir, "resolv.conf");
  writeFileSync(hostsFile, hosts);
  writeFileSync(resolverFile, resolv);
  const asked: string[] = [];
  const ask = (kind: string) => (name: string) => {
    asked.push(`${name} ${kind}`);
    const response = records[`${name} ${kind}`] ?? failure("ENOTFOUND");
    if (response instanceof Promise) return response;
    return response instanceof Error ? Promise.reject(response) : Promise.resolve([...response]);
  };
  const resolver = { resolve4: ask("A"), resolve6: ask("AAAA") } as ReturnType<SystemHostsOptions["openResolver"]>;
  const lookUpInSystem = async (host: string) => {
    asked.push(`${host} system`);
    if (host !== "printer") throw failure("ENOTFOUND");
    return [{ address: "10.0.0.9", family: 4 }];
  };
  const openResolver = () => resolver;
  const options = { hostsFile, resolverFile, ownName: () => "own", openResolver, lookUpInSystem, timeoutMs, directory };
  return { asked, hosts: new SystemHosts(options) };
}

async function addresses(hosts: SystemHosts, host: string): Promise<string[]> {
  return (await hosts.addresses(host)).map(({ address }) => address);
}

test("names in the hosts file resolve without a DNS query, with IPv4 addresses before IPv6 addresses", async () => {
  const text =
    "::1 localhost ip6-localhost\n127.0.0.1\tLocalhost # home\n10.0.0.1  m1.example.com. m1\nnonsense\n#1.1.1.1 m1\n";
  const { hosts, asked } = machine({ hosts: text });
  assert.deepEqual(await addresses(hosts, "localhost"), ["127.0.0.1", "::1"]);
  assert.deepEqual(await addresses(hosts, "M1.example.com"), ["10.0.0.1"]);
  assert.deepEqual(await addresses(hosts, "m1"), ["10.0.0.1"]);
  assert.deepEqual(asked, []);
});

test("an IP address resolves to itself, and localhost needs no hosts file", async () => {
  const { hosts, asked } = machine({});
  assert.deepEqual(await addresses(hosts, "::1"), ["::1"]);
  assert.deepEqual(await addresses(hosts, "localhost"), ["127.0.0.1", "::1"]);
  assert.deepEqual(asked, []);
});

test("lookups follow the search list, and a name with enough dots is first tried as it is", async () => {
  const resolv = "nameserver 10.0.0.53\nsearch a.local b.local\noptions ndots:2 timeout:1\n";
  const records = { "m1.b.local A": ["10.0.0.1"], "x.y.z A": ["10.0.0.2"], "x.y.z AAAA": ["fd00::2"] };
  const { hosts, asked } = machine({ resolv, records });
  assert.deepEqual(await addresses(hosts, "m1"), ["10.0.0.1"]);
  assert.deepEqual(asked.filter((request) => request.endsWith(" A")).sort(), ["m1 A", "m1.a.local A", "m1.b.local A"]);
  assert.deepEqual(await addresses(hosts, "x.y.z"), ["10.0.0.2", "fd00::2"]);
  await assert.rejects(addresses(hosts, "m1."), { code: "ENOTFOUND" });
  assert.ok(!asked.includes("m1..a.local A"));
});

test("a name server that ignores IPv6 queries does not delay a host with an IPv4 address", async () => {
  const { hosts } = machine({ records: { "m1 A": ["10.0.0.1"], "m1 AAAA": new Promise(() => {}) } });
  assert.deepEqual(await addresses(hosts, "m1"), ["10.0.0.1"]);
});

test("the system resolver is used for names that DNS does not know, but never while DNS is unresponsive", async () => {
  const { hosts, asked } = machine({ records: { "gone A": silent, "gone AAAA": silent } });
  assert.deepEqual(await addresses(hosts, "printer"), ["10.0.0.9"]);
  await assert.rejects(addresses(hosts, "gone"), silent);
  assert.deepEqual(
    asked.filter((request) => request.endsWith(" system")),
    ["printer system"],
  );
});

test("after a lookup has timed out, later lookups send no new query, and use the late DNS response once it arrives", async () => {
  let respond = (_addresses: string[]): void => {};
  const late = new Promise<string[]>((resolve) => {
    respond = resolve;
  });
  const { hosts, asked } = machine({ records: { "m1 A": late }, timeoutMs: 1 });
  await assert.rejects(addresses(hosts, "m1"), { code: "ETIMEOUT" });
  await assert.rejects(addresses(hosts, "m1"), { code: "ETIMEOUT" });
  respond(["10.0.0.1"]);
  await late;
  await new Promise(setImmediate);
  assert.deepEqual(await addresses(hosts, "m1"), ["10.0.0.1"]);
  assert.equal(asked.length, 2);
});

test("concurrent lookup() calls share their DNS queries, and call back as dns.lookup() does, with or without the `all` option", async () => {
  const { hosts, asked } = machine({ records: { "m1 A": ["10.0.0.1", "10.0.0.2"] } });
  const one = new Promise((resolve) => hosts.lookup("m1", {}, (...response) => resolve(response)));
  const all = new Promise((resolve) => hosts.lookup("m1", { all: true }, (...response) => resolve(response)));
  assert.deepEqual(await one, [null, "10.0.0.1", 4]);
  const both = [
    { address: "10.0.0.1", family: 4 },
    { address: "10.0.0.2", family: 4 },
  ];
  assert.deepEqual(await all, [null, both]);
  assert.equal(asked.length, 2);
  const failed = new Promise((resolve) => hosts.lookup("gone", {}, (error) => resolve(error?.code)));
  assert.equal(await failed, "ENOTFOUND");
});

test("a directory takes precedence over DNS for the hosts that it knows", async () => {
  const known: Record<string, string[]> = { moved: ["10.0.0.2"], gone: [] };
  const stale = ["10.0.0.1"];
  const records = { "moved A": stale, "gone A": stale, "other A": stale };
  const { hosts } = machine({ records, directory: async (host) => known[host] });

  assert.deepEqual(await addresses(hosts, "moved"), ["10.0.0.2"]);
  await assert.rejects(addresses(hosts, "gone"), { code: "ENOTFOUND" });
  assert.deepEqual(await addresses(hosts, "other"), stale);
});
