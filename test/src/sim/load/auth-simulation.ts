/**
 * Simulates users and roles: changes them while the other load runs, attempts forbidden requests, and checks that all
 * members agree at the end. All other clients use a certificate for `root`, and so are never denied.
 */
import { authpb, type MethodInfo, PutRequest, RangeRequest, services } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import type { Life, SimulatedHost } from "../cluster/simulated-host.ts";
import type { Answer } from "../host/local-calls.ts";
import type { AuthChange, AuthSpec } from "./auth-plan.ts";
import { bytesOf } from "./build-request.ts";

const { Auth, KV } = services;
const key = bytesOf("a");
/** A user name that does not exist. */
const intruder = "mallory";
/** Changes that have no effect when repeated, such as granting a role that the user already has. */
const repeatable: ReadonlySet<AuthChange> = new Set<AuthChange>(["userGrantRole", "roleGrantPermission"]);

/** Changes users and roles, and checks the results. */
export class AuthSimulation {
  readonly #hosts: readonly SimulatedHost[];
  readonly #complain: (text: string) => void;
  /**
   * The number of auth changes that were certainly applied. `#possible` also counts those that may have been applied.
   */
  #made = 0;
  #possible = 0;
  #isEnabled = false;

  constructor(hosts: readonly SimulatedHost[], complain: (text: string) => void) {
    this.#hosts = hosts;
    this.#complain = complain;
  }

  /** Runs a step on a host. Does nothing while the host is not serving. */
  do(spec: AuthSpec, host: number): void {
    const life = this.#hosts[host]!.life;
    if (life?.serving !== true) return;
    if (spec.kind === "intrusion") this.#intrude(life, spec.writes);
    else if (spec.kind === "auth") this.#change(life, spec);
    else
      life.clock.enter(() =>
        life.calls.call(Auth.AuthEnable, {}, ({ ok }) => {
          this.#isEnabled ||= ok;
        }),
      );
  }

  /** Checks that all members have the same users and roles. Call it when all have applied the same index. */
  compare(): void {
    const [first, ...others] = this.#hosts.flatMap(({ life }) => life?.member ?? []);
    if (first === undefined) return;
    for (const other of others)
      if (contentOf(other) !== contentOf(first))
        this.#complain(`members hold other users and roles: ${contentOf(first)} and ${contentOf(other)}`);
    const changes = first.auth.store.revision - 1;
    if (changes < this.#made || changes > this.#possible)
      this.#complain(`${changes} changes of users and roles, of at least ${this.#made} and at most ${this.#possible}`);
    if (this.#isEnabled && !first.auth.store.isEnabled) this.#complain("users are no longer judged");
  }

  #change(life: Life, { change, user, role }: Extract<AuthSpec, { kind: "auth" }>): void {
    this.#possible++;
    const done = (response: Answer<unknown>) => {
      if (response.ok && !repeatable.has(change)) this.#made++;
    };
    const perm = { permType: authpb.PermissionType.READWRITE, key, rangeEnd: bytesOf(role) };
    const call = <Request>(method: MethodInfo<Request, unknown>, request: Partial<Request>) =>
      life.clock.enter(() => life.calls.call(method, method.request.create(request), done));
    switch (change) {
      case "userAdd":
        return call(Auth.UserAdd, { name: user, options: { noPassword: true } });
      case "userDelete":
        return call(Auth.UserDelete, { name: user });
      case "userGrantRole":
        return call(Auth.UserGrantRole, { user, role });
      case "userRevokeRole":
        return call(Auth.UserRevokeRole, { name: user, role });
      case "roleAdd":
        return call(Auth.RoleAdd, { name: role });
      case "roleDelete":
        return call(Auth.RoleDelete, { role });
      case "roleGrantPermission":
        return call(Auth.RoleGrantPermission, { name: role, perm });
      case "roleRevokePermission":
        return call(Auth.RoleRevokePermission, { role, key, rangeEnd: perm.rangeEnd });
      default:
        return change satisfies never;
    }
  }

  /**
   * Sends a Put or Range as an unknown user, and reports a violation if it succeeds. Does nothing until AuthEnable has
   * succeeded.
   */
  #intrude(life: Life, writes: boolean): void {
    if (!this.#isEnabled) return;
    const done = ({ ok }: Answer<unknown>) => {
      if (ok) this.#complain(`a stranger ${writes ? "wrote" : "read"} a key`);
    };
    life.clock.enter(() => {
      if (writes) life.calls.call(KV.Put, PutRequest.create({ key }), done, intruder);
      else life.calls.call(KV.Range, RangeRequest.create({ key }), done, intruder);
    });
  }
}

/** Returns a member's users and roles as one string. */
function contentOf({ auth: { store } }: Member): string {
  const users = store.userNames().map((name) => `${name}=${store.user(name)!.roles.join("+")}`);
  const roles = store.roleNames().map((name) => {
    const ends = store.role(name)!.keyPermission.map(({ rangeEnd }) => String.fromCharCode(...rangeEnd));
    return `${name}:${ends.join("+")}`;
  });
  return `revision ${store.revision}${store.isEnabled ? ", judged" : ""}, ${[...users, ...roles].join(" ")}`;
}
