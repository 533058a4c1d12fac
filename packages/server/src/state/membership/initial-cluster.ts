/**
 * Parses `--initial-cluster`, the members that bootstrap the cluster. Only a member's first start reads it; later
 * starts load the members from their data. The error texts are etcd's. URLs are compared as written, unless the caller
 * has resolved them first (resolved-urls.ts) and passes the result.
 */
import { computeClusterId, computeMemberId, formatId } from "./ids.ts";
import type { ReadonlyMember } from "./member-json.ts";
import { compareText, type MemberUrl, type Parsed, parseUrls } from "./urls.ts";

/** A map from each member's name to its sorted peer URLs. */
export type InitialCluster = ReadonlyMap<string, readonly MemberUrl[]>;

/** The IDs computed from an initial cluster, with the members sorted by ID. */
export interface BootstrappedCluster {
  readonly clusterId: bigint;
  readonly members: readonly ReadonlyMember[];
}

/**
 * Parses a value of `--initial-cluster`, such as `a=http://1.1.1.1:2380,b=…`. A name may appear more than once. Empty
 * items are skipped.
 */
export function parseInitialCluster(text: string): Parsed<InitialCluster> {
  const byName = new Map<string, string[]>();
  for (const part of text.split(",").filter((one) => one !== "")) {
    const at = part.indexOf("=");
    const name = at < 0 ? part : part.slice(0, at);
    byName.set(name, [...(byName.get(name) ?? []), at < 0 ? "" : part.slice(at + 1)]);
  }

  const cluster = new Map<string, MemberUrl[]>();
  for (const [name, texts] of byName) {
    const urls = parseUrls(texts);
    if (!urls.ok) return { ok: false, error: `error setting up initial cluster: ${urls.error}` };
    cluster.set(name, urls.value);
  }

  return { ok: true, value: cluster };
}

/**
 * Parses the initial cluster of the member `name`. If that fails and `name` contains `,` or `=`, the error points that
 * out.
 */
export function parseOwnCluster(text: string, name: string): Parsed<InitialCluster> {
  const cluster = parseInitialCluster(text);
  return cluster.ok || !/[,=]/.test(name) ? cluster : { ok: false, error: `${cluster.error}${nameAdvice(name)}` };
}

/** Formats an initial cluster as etcd does: as sorted, comma-separated `name=url` pairs. */
export function formatInitialCluster(cluster: InitialCluster): string {
  const pairs = [...cluster].flatMap(([name, urls]) => urls.map((url) => `${name}=${url.text}`));
  return pairs.sort(compareText).join(",");
}

/** The name and advertised peer URLs of the starting member, from its own flags. */
export interface LocalMember {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
  /**
   * A description of how the advertised peer URLs differ from those in the initial cluster, if the two were compared
   * after DNS resolution.
   */
  readonly mismatch?: string | undefined;
}

/** Returns why this member cannot bootstrap this cluster; `undefined` if it can. */
export function checkBootstrap(cluster: InitialCluster, local: LocalMember): string | undefined {
  return checkLocalName(cluster, local) ?? checkAdvertised(cluster, local) ?? checkDuplicates(cluster);
}

/**
 * Returns the reason why this member cannot join an existing cluster, or undefined if it can. Its peer URLs are not
 * checked here, but later, against the cluster's member list.
 */
export function checkJoin(cluster: InitialCluster, local: LocalMember): string | undefined {
  return checkLocalName(cluster, local) ?? checkDuplicates(cluster);
}

/** Returns the reason why this member cannot bootstrap the discovered cluster, or undefined if it can. */
export function checkDiscoveredCluster(cluster: InitialCluster, local: LocalMember): string | undefined {
  if (hasDuplicates(cluster)) return `discovery cluster ${formatInitialCluster(cluster)} has duplicate url`;
  return checkBootstrap(cluster, local);
}

/** Returns the initial members of the cluster with their IDs. Every member computes the same IDs. */
export function bootstrapCluster(cluster: InitialCluster, token: string): Parsed<BootstrappedCluster> {
  const members = new Map<bigint, ReadonlyMember>();
  for (const [name, urls] of cluster) {
    const peerUrls = urls.map((url) => url.text);
    const id = computeMemberId(peerUrls, { token });
    if (members.has(id)) return { ok: false, error: `member exists with identical ID ${formatId(id)}` };
    if (id === 0n) return { ok: false, error: "cannot use 0 as member id" };
    members.set(id, { id, name, peerUrls, clientUrls: [], isLearner: false });
  }

  const sorted = [...members.values()].sort((left, right) => (left.id < right.id ? -1 : 1));
  return { ok: true, value: { clusterId: computeClusterId([...members.keys()]), members: sorted } };
}

function checkLocalName(cluster: InitialCluster, { name }: LocalMember): string | undefined {
  if (cluster.has(name)) return undefined;
  return `couldn't find local name ${JSON.stringify(name)} in the initial cluster configuration${nameAdvice(name)}`;
}

/**
 * Returns advice to append to an error about the initial cluster, if the member's name may be the cause. Otherwise
 * returns an empty string.
 */
function nameAdvice(name: string): string {
  const separator = /[,=]/.exec(name)?.[0];
  const setting = "name in the config file, or --name";
  if (separator !== undefined)
    return (
      `; name ${JSON.stringify(name)} must not contain "${separator}", ` +
      `a separator in initial-cluster: change ${setting}`
    );
  const isUnset = name === "default" || name === "";
  return isUnset ? `; name is missing, empty or "default": set ${setting}` : "";
}

function checkAdvertised(cluster: InitialCluster, local: LocalMember): string | undefined {
  const { name, advertisePeerUrls, mismatch } = local;
  const reason = mismatch === undefined ? "" : ` (${mismatch})`;
  const listed = cluster.get(name)!.map((url) => url.text);
  const advertised = [...advertisePeerUrls].sort(compareText);
  const unadvertised = listed.filter((url) => !advertised.includes(url)).map((url) => `${name}=${url}`);
  if (unadvertised.length > 0)
    return (
      `--initial-cluster has ${unadvertised.join(",")} ` +
      `but missing from --initial-advertise-peer-urls=${advertised.join(",")}${reason}${nameAdvice(name)}`
    );

  const unlisted = advertised.filter((url) => !listed.includes(url));
  if (unlisted.length === 0) return undefined;

  const own = advertised.map((url) => `${name}=${url}`).join(",");
  return `--initial-advertise-peer-urls has ${unlisted.join(",")} but missing from --initial-cluster=${own}`;
}

function checkDuplicates(cluster: InitialCluster): string | undefined {
  return hasDuplicates(cluster) ? `initial cluster ${formatInitialCluster(cluster)} has duplicate url` : undefined;
}

function hasDuplicates(cluster: InitialCluster): boolean {
  const urls = [...cluster.values()].flat().map((url) => url.text);
  return new Set(urls).size < urls.length;
}
