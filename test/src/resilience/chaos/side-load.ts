/**
 * Additional load that the checkers do not see: v2 keys, users and roles, on random members. Its responses are not
 * checked individually. The final state must be equal on all members, and contain every acknowledged v2 key that was
 * not changed again.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { authpb, type MethodInfo, services } from "@etcd-ts/proto";
import { eventually, type SeededRandom } from "../../harness/index.ts";
import type { Seat } from "./recorder.ts";

const pauseMs = 40;
const timeoutMs = 2_000;
const churned = 6;
const { Auth } = services;

/** Dependencies and settings of a `SideLoad`, the additional v2 and authentication load. */
export interface SideLoadParts {
  readonly random: SeededRandom;
  /** Whether all members serve v2. */
  readonly hasV2: boolean;
  /** Returns the connection to any running member, if there is one. */
  pick(): Seat | undefined;
}

/** Generates the v2 and authentication load, starting on construction. */
export class SideLoad {
  readonly #parts: SideLoadParts;
  readonly #kept: string[] = [];
  readonly #clients: Promise<void>[];
  #isStopped = false;

  constructor(parts: SideLoadParts) {
    this.#parts = parts;
    const acts = [(seat: Seat) => this.#changeUsers(seat)];
    if (parts.hasV2) acts.push((seat) => this.#changeV2(seat));
    this.#clients = acts.map((act) => this.#run(act));
  }

  /** Stops the load and waits for the last responses. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  /** Waits until all members have the same data, and returns any violations. */
  async examine(seats: readonly Seat[]): Promise<string[]> {
    await eventually("all members have the same users and roles", () => sameOf(seats, usersOf));
    if (!this.#parts.hasV2) return [];
    const tree = await eventually("all members have the same v2 tree", () => sameOf(seats, treeOf));
    return this.#kept.filter((name) => !tree.includes(`"/kept/${name}"`)).map((name) => `v2 lost /kept/${name}`);
  }

  async #run(act: (seat: Seat) => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      await sleep(this.#parts.random.below(2 * pauseMs));
      const seat = this.#parts.pick();
      // Ignore errors, such as from a killed member. `examine` checks that all members agree on whether the request
      // took effect.
      if (seat !== undefined) await act(seat).catch(() => {});
    }
  }

  async #changeUsers(seat: Seat): Promise<void> {
    const { random } = this.#parts;
    const name = `u${random.below(3)}`;
    const role = `r${random.below(3)}`;
    const key = Uint8Array.of(97 + random.below(3));
    const rangeEnd = Uint8Array.of(key[0]! + 2);
    const perm = { permType: random.pick([authpb.PermissionType.READ, authpb.PermissionType.WRITE]), key, rangeEnd };
    const calls = [
      () => ask(seat, Auth.UserAdd, { name, options: { noPassword: true } }),
      () => ask(seat, Auth.RoleAdd, { name: role }),
      () => ask(seat, Auth.UserGrantRole, { user: name, role }),
      () => ask(seat, Auth.RoleGrantPermission, { name: role, perm }),
      () => ask(seat, Auth.UserRevokeRole, { name, role }),
      () => ask(seat, Auth.RoleDelete, { role }),
      () => ask(seat, Auth.UserDelete, { name }),
    ];
    await random.pick(calls)();
  }

  async #changeV2(seat: Seat): Promise<void> {
    const { random } = this.#parts;
    const number = random.below(1_000_000_000).toString(36);
    const path = `/churned/${random.below(churned)}`;
    const value = { value: number };
    const requests: (() => Promise<Response>)[] = [
      () => askV2(seat, { method: "PUT", path, form: value }),
      () => askV2(seat, { method: "PUT", path, form: { ...value, ttl: "1" } }),
      () => askV2(seat, { method: "PUT", path, form: { ...value, prevExist: "true" } }),
      () => askV2(seat, { method: "DELETE", path }),
      () => askV2(seat, { method: "POST", path: "/queue", form: value }),
    ];
    if (random.below(2) === 0) await random.pick(requests)();
    else if ((await askV2(seat, { method: "PUT", path: `/kept/${number}`, form: value })).ok) this.#kept.push(number);
  }
}

interface V2Question {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  readonly path: string;
  readonly form?: Readonly<Record<string, string>>;
}

function askV2({ endpoint }: Seat, { method, path, form }: V2Question): Promise<Response> {
  const body = form === undefined ? {} : { body: new URLSearchParams(form) };
  return fetch(`http://${endpoint}/v2/keys${path}`, { method, ...body, signal: AbortSignal.timeout(timeoutMs) });
}

/** Returns the value that all members report; undefined if they differ. Rejects if one does not respond. */
async function sameOf(seats: readonly Seat[], tell: (seat: Seat) => Promise<string>): Promise<string | undefined> {
  const [first, ...others] = await Promise.all(seats.map(tell));
  return others.every((one) => one === first) ? first : undefined;
}

async function treeOf(seat: Seat): Promise<string> {
  const response = await askV2(seat, { method: "GET", path: "/?recursive=true&sorted=true" });
  return `${response.headers.get("x-etcd-index")} ${await response.text()}`;
}

async function usersOf(seat: Seat): Promise<string> {
  const { users } = await ask(seat, Auth.UserList, {});
  const { roles } = await ask(seat, Auth.RoleList, {});
  const told: unknown[] = [];
  for (const name of users) told.push(name, (await ask(seat, Auth.UserGet, { name })).roles);
  for (const role of roles) {
    const { perm } = await ask(seat, Auth.RoleGet, { role });
    told.push(
      role,
      perm.map(({ permType, key, rangeEnd }) => [permType, [...key], [...rangeEnd]]),
    );
  }
  return JSON.stringify(told);
}

async function ask<I, O>(seat: Seat, method: MethodInfo<I, O>, request: Partial<I>): Promise<O> {
  const response = await seat.call(method, method.request.create(request), timeoutMs);
  if (!response.ok) throw new Error(response.text);
  return response.response;
}
