/**
 * The network in which members run. Any link between two members can be cut in one or both directions, while clients
 * can still reach every member. `NamespaceArena` has a network namespace per member on one bridge. A cut gives the
 * sender a wrong MAC address for its peer, so packets vanish as with a pulled cable. `NamespaceArena` must run in an
 * enclosing namespace (see scripts/testing/in-namespaces.mjs), which removes everything on exit.
 */
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Place } from "../../harness/index.ts";
import { freePorts } from "../../harness/index.ts";

/** Assigns network locations to members, and controls the links between them. */
export interface Arena {
  readonly kind: "namespaces" | "simulated" | "proxies";
  /** Allocates a network location for a member. */
  place(name: string): Promise<Place>;
  /** Drops all traffic from one member to another. */
  cut(from: string, to: string): void;
  /** Restores all links that `cut` has blocked. */
  heal(): void;
}

/** Returns the arena that `--arena` names. */
export function openArena(kind: string): Arena {
  if (kind === "namespaces") return new NamespaceArena();
  if (kind !== "simulated") throw new Error(`--arena must be namespaces or simulated, not "${kind}"`);
  return new SimulatedArena(join(mkdtempSync(join(tmpdir(), "etcd-chaos-")), "network"));
}

const nowhere = "02:77:ff:ff:ff:ff";

/** Runs each member in its own network namespace, where a cut really drops packets. */
export class NamespaceArena implements Arena {
  readonly kind = "namespaces";
  readonly #numbers = new Map<string, number>();
  #cuts: [from: string, to: string][] = [];

  constructor() {
    execFileSync("mount", ["-t", "tmpfs", "tmpfs", "/run"]);
    ip("link add br0 type bridge");
    ip("addr add 10.77.0.254/24 dev br0");
    ip("link set br0 up");
  }

  async place(name: string): Promise<Place> {
    const place = (): Place => ({ host: this.#host(name), ports: [2379, 2380], via: ["ip", "netns", "exec", name] });
    // A later cluster reuses the member names, and with them the existing namespaces.
    if (this.#numbers.has(name)) return place();
    const number = this.#numbers.size + 1;
    this.#numbers.set(name, number);
    ip(`netns add ${name}`);
    ip(`link add v${number} type veth peer name eth0 netns ${name}`);
    ip(`link set v${number} master br0 up`);
    ip(`-n ${name} link set lo up`);
    ip(`-n ${name} addr add ${this.#host(name)}/24 dev eth0`);
    ip(`-n ${name} link set eth0 up`);
    return place();
  }

  cut(from: string, to: string): void {
    this.#cuts.push([from, to]);
    ip(`-n ${from} neigh replace ${this.#host(to)} lladdr ${nowhere} nud permanent dev eth0`);
  }

  heal(): void {
    for (const [from, to] of this.#cuts) ip(`-n ${from} neigh del ${this.#host(to)} dev eth0`);
    this.#cuts = [];
  }

  #host(name: string): string {
    return `10.77.0.${this.#numbers.get(name)}`;
  }
}

function ip(args: string): void {
  execFileSync("ip", args.split(" "));
}

/**
 * The arena for machines without namespaces: all members are on loopback, and a preloaded module (`blockade.ts`) delays
 * each member's traffic on the peer ports that are listed in that member's `.blocked` file.
 */
export class SimulatedArena implements Arena {
  readonly kind = "simulated";
  readonly #dir: string;
  readonly #peerPorts = new Map<string, number>();

  constructor(dir: string) {
    this.#dir = dir;
    mkdirSync(dir);
  }

  async place(name: string): Promise<Place> {
    const [client = 0, peer = 0] = await freePorts(2);
    this.#peerPorts.set(name, peer);
    writeFileSync(this.#file(name), "");
    const blockade = new URL("./blockade.js", import.meta.url).href;
    const env = { NODE_OPTIONS: `--import=${blockade}`, BLOCKADE_FILE: this.#file(name) };
    return { host: "127.0.0.1", ports: [client, peer], env };
  }

  cut(from: string, to: string): void {
    appendFileSync(this.#file(from), `to ${this.#peerPorts.get(to)}\n`);
    appendFileSync(this.#file(to), `from ${this.#peerPorts.get(from)}\n`);
  }

  heal(): void {
    for (const name of this.#peerPorts.keys()) writeFileSync(this.#file(name), "");
  }

  #file(name: string): string {
    return join(this.#dir, `${name}.blocked`);
  }
}
