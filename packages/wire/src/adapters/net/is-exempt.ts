/** Go's rules for `NO_PROXY`. They are stricter than curl's, which `proxyOfEnvironment` follows. */
import { BlockList, isIP } from "node:net";
import { domainToASCII } from "node:url";
import { type HostAndPort, withoutBrackets } from "./socket-address.ts";

/** Returns whether Go connects to a server without a proxy: it is on loopback, or matches an entry of `noProxy`. */
export function isExempt({ host, port }: HostAndPort, noProxy: string): boolean {
  const name = asciiOf(host.toLowerCase());
  const entries = ["127.0.0.0/8", "::1", ...noProxy.toLowerCase().split(",")].map((entry) => entry.trim());
  return name === "localhost" || entries.some((entry) => entry === "*" || matches(entry, name, String(port)));
}

function matches(entry: string, host: string, port: string): boolean {
  const [, named = entry, wantedPort = ""] = /^(\[.*\]|[^:]*):(\d*)$/.exec(entry) ?? [];
  if (named === "" || (wantedPort !== "" && wantedPort !== port)) return false;

  if (isIP(host) === 0) {
    // With a leading `.` or `*.`, an entry matches only the subdomains.
    const domain = asciiOf(named.replace(/^\*?\./, ""));
    return host.endsWith(`.${domain}`) || (host === domain && !/^\*?\./.test(named));
  }

  const [address = "", bits] = withoutBrackets(named).split(/\/(?=\d+$)/);
  const bitsMax = isIP(address) === 4 ? 32 : 128;
  if (isIP(address) === 0 || Number(bits) > bitsMax) return false;

  const block = new BlockList();
  block.addSubnet(address, Number(bits ?? bitsMax), familyOf(address));
  return block.check(host, familyOf(host));
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 4 ? "ipv4" : "ipv6";
}

function asciiOf(name: string): string {
  return /[^ -~]/.test(name) ? domainToASCII(name) : name;
}
