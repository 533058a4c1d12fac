/**
 * Generates the steps that change users and roles from a separate random stream, so that a schedule's other steps stay
 * the same. Two in three schedules have no authentication steps.
 */
import { SeededRandom } from "@etcd-ts/server/testing";

const changes = [
  "userAdd",
  "userDelete",
  "userGrantRole",
  "userGrantRole",
  "userRevokeRole",
  "roleAdd",
  "roleDelete",
  "roleGrantPermission",
  "roleGrantPermission",
  "roleRevokePermission",
] as const;
/** The name of an Auth RPC that changes one user or role. */
export type AuthChange = (typeof changes)[number];

/** A change to users or roles, the enabling of authentication, or a request by a user without permissions. */
export type AuthSpec =
  | { readonly kind: "auth"; readonly change: AuthChange; readonly user: string; readonly role: string }
  | { readonly kind: "authEnable" }
  | { readonly kind: "intrusion"; readonly writes: boolean };

const gapMs = 400;

/** Generates the authentication steps and their times. */
export function drawAuth({
  seed,
  durationMs,
}: {
  seed: number;
  durationMs: number;
}): { atMs: number; what: AuthSpec }[] {
  const random = new SeededRandom(seed * 11 + 5_000_000);
  if (random.below(3) > 0) return [];
  const user = "root";
  const role = "root";
  const steps: { atMs: number; what: AuthSpec }[] = [];
  // A host that is down or has no leader ignores the request, so it is repeated.
  for (let atMs = 2_000; atMs < durationMs; atMs += 4_000) {
    steps.push({ atMs, what: { kind: "auth", change: "userAdd", user, role } });
    steps.push({ atMs: atMs + 500, what: { kind: "auth", change: "userGrantRole", user, role } });
    steps.push({ atMs: atMs + 1_000, what: { kind: "authEnable" } });
  }
  for (let atMs = random.below(gapMs); atMs < durationMs; atMs += 1 + random.below(2 * gapMs)) {
    const names = { user: `u${random.below(3)}`, role: `r${random.below(3)}` };
    const change = changes[random.below(changes.length)]!;
    const isIntrusion = random.below(4) === 0;
    const what: AuthSpec = isIntrusion
      ? { kind: "intrusion", writes: random.below(2) === 0 }
      : { kind: "auth", change, ...names };
    steps.push({ atMs, what });
  }
  return steps;
}
