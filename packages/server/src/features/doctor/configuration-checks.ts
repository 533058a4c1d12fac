/** The checks of how members are set up: settings, certificates and clocks. */
import { formatGoDuration } from "@etcd-ts/proto";
import { inspect, runOn, type Step } from "./advice.ts";
import type { ClusterView } from "./cluster-view.ts";
import { type Fault, nameOf, namesOf, type Reporting, reporting } from "./finding.ts";

const dayMs = 86_400_000;
/** The clock difference between members at which etcd logs a warning. */
const skewMsMax = 1_000;

/**
 * The step that renews certificates. It has a placeholder, because members cannot know where the operator keeps the CA
 * keys.
 */
const renewal: Step = {
  action: { kind: "shell", words: ["etcdutl", "cert", "renew", "DIR"] },
  condition: "etcdutl init made the certificates. Replace DIR with the folder that it wrote",
};

/** Finds settings that differ between the members that report them. */
export function* checkSettings({ members }: ClusterView): Iterable<Fault> {
  const groupsByName = new Map<string, Map<string, Reporting[]>>();
  for (const member of reporting(members))
    for (const { name, value } of member.report.settings) {
      const groups = groupsByName.get(name) ?? new Map<string, Reporting[]>();
      groupsByName.set(name, groups.set(value, [...(groups.get(value) ?? []), member]));
    }

  for (const [name, groups] of groupsByName) {
    if (groups.size === 1) continue;
    const sorted = [...groups].sort(([, a], [, b]) => b.length - a.length);
    const values = sorted.map(([value, group]) => `${value || "unset"} on ${namesOf(group)}`).join("; ");
    const message =
      `--${name} differs: ${values}. Restart the members with one value, one at a time, ` +
      "and check again after each.";
    yield { check: "settings", severity: "warning", message, steps: [inspect("doctor")] };
  }
}

/** Finds certificates that cannot be loaded, have expired or expire within `warningMs`. */
export function* checkCertificates({ members, nowMs }: ClusterView, warningMs: number): Iterable<Fault> {
  for (const member of reporting(members))
    for (const { flag, file, expiresMs, error } of member.report.certificates) {
      const subject = `The certificate in --${flag} of ${nameOf(member)}`;
      const show = runOn(nameOf(member), ["openssl", "x509", "-noout", "-subject", "-enddate", "-in", file]);
      const steps = [file === "" ? inspect("doctor") : show];
      const finding = { check: "certificates", severity: "warning", steps } as const;
      const leftMs = expiresMs - nowMs;

      if (error !== "") {
        yield { ...finding, message: `${subject} cannot be loaded, so the member cannot restart: ${error}` };
      } else if (leftMs < warningMs) {
        const date = new Date(expiresMs).toISOString();
        const advice = "Replace the file; no restart is needed.";
        const expiry = { ...finding, steps: [...steps, renewal] };
        yield leftMs <= 0
          ? { ...expiry, severity: "critical", message: `${subject} expired at ${date}. ${advice}` }
          : { ...expiry, message: `${subject} expires in ${(leftMs / dayMs).toFixed(1)} days, at ${date}. ${advice}` };
      }
    }
}

/**
 * Reports the two members whose clocks are furthest apart, if the skew exceeds `skewMsMax` even after allowing for
 * network latency.
 */
export function* checkClocks({ members }: ClusterView): Iterable<Fault> {
  const clocks = members.flatMap((member) => (member.clock === undefined ? [] : [{ ...member.clock, member }]));
  const [ahead] = clocks.toSorted((a, b) => b.minMs - a.minMs);
  const [behind] = clocks.toSorted((a, b) => a.maxMs - b.maxMs);
  if (ahead === undefined || behind === undefined || ahead.minMs - behind.maxMs <= skewMsMax) return;

  const skew = formatGoDuration(ahead.minMs - behind.maxMs);
  const message =
    `The clock of ${nameOf(ahead.member)} is at least ${skew} ahead of that of ${nameOf(behind.member)}. ` +
    "Certificates, tokens and backup times depend on it: synchronize the clocks with NTP.";
  const steps = [ahead, behind].map(({ member }) => runOn(nameOf(member), ["timedatectl", "set-ntp", "true"]));
  yield { check: "clock", severity: "warning", message, steps };
}
