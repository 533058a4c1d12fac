/**
 * Turns the `NAME=HOST` arguments and port flags of `etcdutl init` into members whose names and ports do not collide.
 */
import type { FlagValues } from "../../cli/index.ts";
import { commandError } from "../../ports/index.ts";
import { goQuote } from "../../text/index.ts";
import type { ClusterSettings, Defaults, MemberAddress } from "./cluster-record.ts";
import { isLoopback, kindOfHost, parseHost } from "./hosts.ts";

/**
 * Matches a valid member name. The name is also a folder name, and part of a certificate's common name (at most 64
 * characters).
 */
const memberName = /^[a-z\d][\w.-]{0,56}$/i;
const reservedNames = ["admin", "ca", "users"];
const portFields = { "client-port": "clientPort", "peer-port": "peerPort", "metrics-port": "metricsPort" } as const;
const portFlags = ["client-port", "peer-port", "metrics-port"] as const;
/** The difference between the port numbers of consecutive members on the same host. */
const portStride = 10;
const portMax = 65_535;

interface Planning {
  readonly flags: FlagValues;
  readonly existing: readonly MemberAddress[];
  /** The ports for which no flag is set. */
  readonly defaults: Defaults;
}

/** Returns the new members, in the order of the arguments. Throws if an argument or port is unusable. */
export function planMembers(args: readonly string[], { flags, existing, defaults }: Planning): MemberAddress[] {
  const members = [...existing];
  for (const [index, arg] of args.entries()) {
    const { name, host } = parseMember(arg);
    // Compare names case-insensitively: they are folder names, and some file systems ignore case.
    if (members.some((other) => other.name.toLowerCase() === name.toLowerCase()))
      throw commandError(
        `the cluster already has a member named ${name}, and init overwrites nothing: ` +
          'to change its address or names, use "etcdutl cert renew"',
      );

    const neighbours = members.filter((other) => other.host === host || isLoopback(host));
    const wanted = portFlags.map((flag) => {
      const port = defaults[portFields[flag]];
      return flags.isSet(flag) ? readPort(flags, { flag, index, count: args.length }) : { port, isFixed: port === 0 };
    });
    const [clientPort = 0, peerPort = 0, metricsPort = 0] = choosePorts(wanted, { name, neighbours });
    members.push({ name, host, clientPort, peerPort, metricsPort });
  }
  return members.slice(existing.length);
}

/** Throws unless the members can all connect to each other, and no two of them use one port of one host. */
export function checkHosts(members: readonly MemberAddress[], { skipsPeerSanVerification }: ClusterSettings): void {
  const local = members.find(({ host }) => isLoopback(host));
  const remote = members.filter(({ host }) => !isLoopback(host));
  if (local !== undefined && remote[0] !== undefined)
    throw commandError(
      `${local.host} and ${remote[0].host} cannot be in one cluster: other machines cannot reach a loopback address`,
    );

  const kinds = remote.map(({ host }) => kindOfHost(host));
  if (kinds.includes("ipv4") && kinds.includes("ipv6") && !skipsPeerSanVerification)
    throw commandError(
      "with both IPv4 and IPv6 hosts, members connect from addresses that their certificates lack: " +
        "use one kind, or create the cluster with --peer-skip-client-san-verification",
    );

  const owners = new Map<string, string>();
  for (const { name, host, clientPort, peerPort, metricsPort } of members)
    for (const port of [clientPort, peerPort, metricsPort].filter((one) => one !== 0)) {
      const owner = owners.get(`${host} ${port}`);
      if (owner !== undefined) throw commandError(`${owner} and ${name} cannot both use port ${port} of ${host}`);
      owners.set(`${host} ${port}`, name);
    }
}

/** Parses a value of a flag such as `--san`. Throws unless it is a DNS name or an IP address. */
export function parseSan(text: string, flag: string): string {
  const host = parseHost(text.trim());
  if (host === undefined)
    throw commandError(
      `invalid --${flag} ${goQuote(text)}: give a DNS name or IP address, without a scheme, port or wildcard`,
    );
  return host;
}

/** Parses an argument `NAME=HOST`. Throws if either part is unusable. */
export function parseMember(arg: string): { name: string; host: string } {
  const [, name, hostText] = /^([^=]*)=(.*)$/s.exec(arg) ?? [];
  if (name === undefined || hostText === undefined)
    throw commandError(`invalid member ${goQuote(arg)}: expected NAME=HOST, such as m1=10.0.0.1`);

  if (!memberName.test(name))
    throw commandError(
      `invalid member name ${goQuote(name)}: use up to 57 letters, digits, ".", "_" and "-", ` +
        "starting with a letter or digit",
    );
  if (reservedNames.includes(name.toLowerCase()))
    throw commandError(`a member cannot be named ${name}, because init uses that folder: choose another name`);

  const host = parseHost(hostText);
  if (host === undefined)
    throw commandError(
      `invalid host ${goQuote(hostText)} of ${name}: give a DNS name or IP address, ` +
        "without a scheme or port (see --client-port and --peer-port)",
    );
  if (host === "0.0.0.0" || host === "::")
    throw commandError(`invalid host ${host} of ${name}: give the address at which clients and other members reach it`);
  return { name, host };
}

interface WantedPort {
  readonly port: number;
  /** Whether the port was set explicitly for this member, and so must not be changed. */
  readonly isFixed: boolean;
}

function readPort(
  flags: FlagValues,
  { flag, index, count }: { flag: (typeof portFlags)[number]; index: number; count: number },
): WantedPort {
  const values = flags.list(flag);
  if (values.length !== 1 && values.length !== count)
    throw commandError(
      `--${flag} has ${values.length} ports for ${count} members: give one port, or one for each member`,
    );

  const text = values[values.length === 1 ? 0 : index] ?? "";
  const port = Number(text);
  const portMin = flag === "metrics-port" ? 0 : 1;
  if (!/^\d+$/.test(text) || port < portMin || port > portMax)
    throw commandError(`invalid --${flag} ${goQuote(text)}: expected a number from ${portMin} to ${portMax}`);
  return { port, isFixed: port === 0 || values.length === count };
}

/**
 * Returns a member's ports. The ports that are not fixed are raised together by `portStride` until all are free on its
 * host.
 */
function choosePorts(
  wanted: readonly WantedPort[],
  { name, neighbours }: { name: string; neighbours: readonly MemberAddress[] },
): number[] {
  const taken = new Set(neighbours.flatMap((other) => [other.clientPort, other.peerPort, other.metricsPort]));
  const isTakenAt = (offset: number) => wanted.some(({ port, isFixed }) => !isFixed && taken.has(port + offset));
  let offset = 0;
  while (isTakenAt(offset)) offset += portStride;

  const ports = wanted.map(({ port, isFixed }) => (isFixed ? port : port + offset));
  for (const port of ports.filter((one) => one !== 0)) {
    if (port > portMax || taken.has(port))
      throw commandError(
        `${name} cannot use port ${port}, which is taken on its host or too high: ` +
          "set --client-port, --peer-port and --metrics-port",
      );
    taken.add(port);
  }
  return ports;
}
