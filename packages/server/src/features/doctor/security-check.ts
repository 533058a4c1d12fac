/** Checks the TLS and authentication settings of the listeners on non-loopback addresses. */
import type { doctorpb } from "@etcd-ts/proto";
import { inspect } from "./advice.ts";
import type { ClusterView } from "./cluster-view.ts";
import { type Fault, namesOf, reporting } from "./finding.ts";

/** A security weakness that a member's listeners can have. */
interface Weakness {
  isIn(security: doctorpb.Security): boolean;
  /** Returns the message of the finding, given the names of the affected members. */
  describe(names: string): string;
}

const weaknesses: readonly Weakness[] = [
  {
    isIn: ({ clients, isAuthEnabled }) => !isAuthEnabled && clients.some(({ verifiesClients }) => !verifiesClients),
    describe: (names) =>
      `Anybody who can reach the client port of ${names} can read and change all data. ` +
      "Enable authentication, or require client certificates with --client-cert-auth.",
  },
  {
    isIn: ({ clients }) => clients.some(({ hasTls }) => !hasTls),
    describe: (names) =>
      `The client port of ${names} has no TLS, so data and passwords cross the network unencrypted. ` +
      "Use https in --listen-client-urls, with --cert-file and --key-file.",
  },
  {
    isIn: ({ peers }) => peers.some(({ verifiesClients }) => !verifiesClients),
    describe: (names) =>
      `The peer port of ${names} requires no client certificate, so anybody who can reach it has full access, ` +
      "even with authentication. Use https in --listen-peer-urls, with --peer-cert-file, --peer-key-file, " +
      "--peer-client-cert-auth and --peer-trusted-ca-file.",
  },
  {
    isIn: ({ clients, peers }) => [...clients, ...peers].some(({ trustsSystemCas }) => trustsSystemCas),
    describe: (names) =>
      `A port of ${names} accepts client certificates from every public CA. ` +
      "Name your own CAs in --trusted-ca-file and --peer-trusted-ca-file.",
  },
  {
    isIn: ({ peers, peersTrustClientCa }) => peersTrustClientCa && peers.length > 0,
    describe: (names) =>
      `The peer port of ${names} trusts the CA of the clients, so a client's certificate can give full access. Use a ` +
      "separate CA for peers, or set --peer-cert-allowed-cn, --peer-cert-allowed-hostname or --peer-cert-allowed-uri.",
  },
];

/** Finds listeners that other machines can reach, and that lack encryption or authentication. */
export function* checkSecurity({ members }: ClusterView): Iterable<Fault> {
  for (const { isIn, describe } of weaknesses) {
    const exposed = reporting(members).filter(({ report }) => report.security !== undefined && isIn(report.security));
    if (exposed.length === 0) continue;

    const steps = [inspect("doctor --require-security")];
    yield { check: "security", severity: "warning", message: describe(namesOf(exposed)), steps };
  }
}
