/**
 * Decides how a member with an empty data directory starts. It either bootstraps a new cluster with the members from
 * `--initial-cluster` or discovery, or joins a running cluster to which it has been added. All checks run before
 * anything is written.
 */
import { decodeDocument, decodeText } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import type { Clock, ClusterDiscovery, PeerClient, PeerResponse } from "../../ports/index.ts";
import {
  bootstrapCluster,
  checkBootstrap,
  checkDiscoveredCluster,
  checkJoin,
  clusterIdOf,
  compareResolved,
  decodeMembers,
  formatId,
  formatInitialCluster,
  type InitialCluster,
  type LocalMember,
  type Parsed,
  parseInitialCluster,
  parseOwnCluster,
  type ReadonlyMember,
  type ResolvedUrls,
  resolveUrls,
} from "../../state/membership/index.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { findPlace, type RunningCluster } from "./find-place.ts";
import type { Identity } from "./stored-log.ts";

/** The identity of a new member, and the cluster that it bootstraps or joins. */
export interface StartPlan {
  readonly identity: Identity;
  /** The initial members of a new cluster; empty when joining. */
  readonly bootstrapMembers: readonly ReadonlyMember[];
  /** All known members of the cluster, including this one. */
  readonly members: readonly ReadonlyMember[];
}

/** The ports needed to plan a member's first start. */
export type StartPorts = Pick<MemberPorts, "peerClient" | "clock" | "log" | "discovery" | "dns">;

/**
 * Decides whether to bootstrap or join. Throws a one-line error if the configuration is invalid. `resuming` means that
 * an interrupted first start left a WAL that contains only this member's identity.
 */
export async function planStart(
  ports: StartPorts,
  options: MemberOptions,
  { resuming }: { readonly resuming: boolean },
): Promise<StartPlan> {
  const { discovery } = ports;
  if (discovery?.kind === "join") return planDiscovery(ports, options, { discovery, resuming });

  const cluster = accepted(parseOwnCluster(await initialClusterOf(ports, options), options.name));
  return options.initialClusterState === "existing"
    ? planJoin(ports, { options, cluster })
    : planBootstrap(ports, { options, cluster });
}

async function initialClusterOf({ discovery }: StartPorts, { initialCluster }: MemberOptions): Promise<string> {
  if (discovery?.kind !== "look-up") return initialCluster;
  try {
    return await discovery.lookUp();
  } catch (error) {
    throw new Error(`error setting up initial cluster: ${(error as Error).message}`, { cause: error });
  }
}

interface Planning {
  readonly options: MemberOptions;
  readonly cluster: InitialCluster;
}

async function planBootstrap(ports: StartPorts, { options, cluster }: Planning): Promise<StartPlan> {
  const problem = checkBootstrap(cluster, await comparedAddresses(ports, { options, cluster }));
  if (problem !== undefined) throw new Error(problem);
  const { clusterId, members } = accepted(bootstrapCluster(cluster, options.initialClusterToken));
  const self = members.find((member) => member.name === options.name);
  assert(self !== undefined, "a checked initial cluster contains this member");

  await checkNotBootstrapped(ports, { others: othersOf(cluster, options.name), memberId: self.id });
  return { identity: { memberId: self.id, clusterId }, bootstrapMembers: members, members };
}

/**
 * Throws if the first listed peer that responds reports that this member has served. Without its data it must not
 * bootstrap with the same ID, because it has forgotten its votes and acknowledged entries.
 */
async function checkNotBootstrapped(
  { peerClient, clock }: StartPorts,
  { others, memberId }: { readonly others: readonly string[]; readonly memberId: bigint },
): Promise<void> {
  // Use a short timeout: running members respond at once, and bootstrap must not wait for those that are unreachable or
  // not started.
  const impatient: PeerClient = { ask: (url, request) => inTime(clock, peerClient.ask(url, request)) };
  const [running] = await queryMembers(impatient, others);
  const known = running?.members.find((member) => member.id === memberId);
  if (known !== undefined && known.clientUrls.length > 0) {
    throw new Error(`member ${formatId(memberId)} has already been bootstrapped`);
  }
}

/** Per-peer timeout of the bootstrap check, as in etcd. */
const bootstrapTimeoutMs = 1_000;

function inTime(clock: Clock, response: Promise<PeerResponse>): Promise<PeerResponse> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(bootstrapTimeoutMs, () => reject(new Error("request timed out")));
    response.then(resolve, reject).finally(() => timer.cancel());
  });
}

/**
 * Returns this member's name and peer URLs for comparison with `--initial-cluster`. If the URLs listed there resolve to
 * the advertised addresses, it returns the listed URLs, so that the comparison succeeds.
 */
async function comparedAddresses({ dns, clock }: StartPorts, { options, cluster }: Planning): Promise<LocalMember> {
  const { name, advertisePeerUrls } = options;
  const listed = cluster.get(name)?.map((url) => url.text);
  if (dns === undefined || listed === undefined) return { name, advertisePeerUrls };
  const mismatch = await compareResolved({ dns, clock }, advertisePeerUrls, listed);
  return mismatch === undefined ? { name, advertisePeerUrls: listed } : { name, advertisePeerUrls, mismatch };
}

interface DiscoveryStart {
  readonly discovery: Extract<ClusterDiscovery, { kind: "join" }>;
  readonly resuming: boolean;
}

/**
 * Plans a bootstrap through a discovery service. Each member computes its ID from its own configuration before it
 * learns of the others.
 */
async function planDiscovery(ports: StartPorts, options: MemberOptions, start: DiscoveryStart): Promise<StartPlan> {
  if (options.initialClusterState === "existing") {
    throw new Error("discovery URL should not be set when joining existing initial cluster");
  }

  const { discovery, resuming } = start;
  const { name, advertisePeerUrls } = options;
  const alone = accepted(parseOwnCluster(advertisePeerUrls.map((url) => `${name}=${url}`).join(","), name));
  const { members } = accepted(bootstrapCluster(alone, discovery.token));
  const memberId = members[0]!.id;
  const met = await discovery
    .join({ memberId, entry: formatInitialCluster(alone), resuming })
    .catch((error: Error) => Promise.reject(new Error(`failed to join discovery cluster (${error.message})`)));
  const cluster = accepted(parseInitialCluster(met));
  const problem = checkDiscoveredCluster(cluster, options);
  if (problem !== undefined) throw new Error(problem);

  ports.log.info("discovered the initial cluster members", { "initial-cluster": formatInitialCluster(cluster) });
  await checkNotBootstrapped(ports, { others: othersOf(cluster, name), memberId });
  const { clusterId, members: bootstrapMembers } = accepted(bootstrapCluster(cluster, discovery.token));
  return { identity: { memberId, clusterId }, bootstrapMembers, members: bootstrapMembers };
}

async function planJoin(ports: StartPorts, { options, cluster }: Planning): Promise<StartPlan> {
  const problem = checkJoin(cluster, options);
  if (problem !== undefined) throw new Error(problem);

  const others = othersOf(cluster, options.name);
  const answers = await queryMembers(ports.peerClient, others);
  if (answers.length === 0) {
    throw new Error(
      "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs",
    );
  }

  const resolved = await resolvedAddresses(ports, { answers, cluster });
  const { self, running } = accepted(findPlace(answers, { name: options.name, cluster, resolved }));
  await checkVersions(ports.peerClient, { urls: others, version: options.version });
  return {
    identity: { memberId: self.id, clusterId: running.clusterId },
    bootstrapMembers: [],
    members: running.members,
  };
}

/**
 * Resolves the peer URLs, but only if those reported by peers differ from `--initial-cluster`: DNS lookups can be slow
 * or fail.
 */
async function resolvedAddresses(
  { dns, clock }: StartPorts,
  { answers, cluster }: { readonly answers: readonly RunningCluster[]; readonly cluster: InitialCluster },
): Promise<ResolvedUrls | undefined> {
  const own = [...cluster.values()].flat().map(({ text }) => text);
  const theirs = answers
    .filter(({ members }) => members.length === cluster.size)
    .flatMap(({ members }) => members.flatMap(({ peerUrls }) => peerUrls));
  if (dns === undefined || theirs.every((url) => own.includes(url))) return undefined;
  return resolveUrls({ dns, clock }, [...own, ...theirs]);
}

function accepted<T>(parsed: Parsed<T>): T {
  if (!parsed.ok) throw new Error(parsed.error);
  return parsed.value;
}

/** Requests the member list from all URLs concurrently. Returns the valid responses in URL order. */
async function queryMembers(client: PeerClient, urls: readonly string[]): Promise<RunningCluster[]> {
  const running: RunningCluster[] = [];
  const responses = await Promise.all(urls.map((url) => requestOrUndefined(client, url, "/members")));
  for (const response of responses) {
    const clusterId = response && clusterIdOf(response.headers);
    if (response?.status !== 200 || clusterId === undefined) continue;
    const members = decodeMembers(decodeText(response.body));
    if (members.ok && members.value.length > 0) running.push({ clusterId, members: members.value });
  }

  return running;
}

/** Throws if the cluster version is newer than this member, which could then not read the cluster's entries. */
async function checkVersions(
  client: PeerClient,
  { urls, version }: { urls: readonly string[]; version: string },
): Promise<void> {
  for (const url of urls) {
    const response = await requestOrUndefined(client, url, "/version");
    const cluster = response && clusterVersionIn(response.body);
    if (cluster !== undefined && compareMinor(cluster, version) > 0) {
      throw new Error(`incompatible with current running cluster: its version is ${cluster}, this member's ${version}`);
    }
  }
}

async function requestOrUndefined(client: PeerClient, url: string, path: string): Promise<PeerResponse | undefined> {
  try {
    return await client.ask(url, { method: "GET", path, body: new Uint8Array(0) });
  } catch {
    return undefined;
  }
}

/** Returns the cluster version from a `/version` response, or undefined if it is not decided yet. */
export function clusterVersionIn(body: Uint8Array): string | undefined {
  return versionsIn(body)?.cluster;
}

/**
 * Parses the server and cluster versions from a `/version` response. Returns undefined if the response is malformed.
 */
export function versionsIn(body: Uint8Array): { server: string; cluster: string | undefined } | undefined {
  try {
    const { etcdserver: server, etcdcluster: cluster } = JSON.parse(decodeDocument(body)) as Record<string, unknown>;
    if (typeof server !== "string" || !isVersion(server)) return undefined;
    return { server, cluster: typeof cluster === "string" && isVersion(cluster) ? cluster : undefined };
  } catch {
    return undefined;
  }
}

function isVersion(text: string): boolean {
  return /^\d+\.\d+\.\d+/.test(text);
}

function othersOf(cluster: InitialCluster, name: string): string[] {
  return [...cluster].filter(([other]) => other !== name).flatMap(([, urls]) => urls.map((url) => url.text));
}
