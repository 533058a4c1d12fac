/** Reports the TLS material that a server really uses: as metrics, to `etcdctl doctor`, and to `etcdutl cert check`. */
import type { doctorpb } from "@etcd-ts/proto";
import type { Metrics, PortTls, TlsReport } from "../../ports/index.ts";
import { digestOf } from "./describe-certificates.ts";
import type { TlsMaterial } from "./tls-material.ts";

type Port = "client" | "peer";

/** The TLS material of the ports that a server has opened so far. */
export class TlsStatus {
  readonly #metrics: Metrics;
  readonly #ports = new Map<Port, TlsMaterial>();

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
  }

  /** Adds the material of a port, and declares its metrics. `outgoing` has the certificate with which it dials. */
  add(port: Port, material: TlsMaterial, outgoing: TlsMaterial = material): void {
    this.#ports.set(port, material);

    // A certificate of `--auto-tls` is renewed automatically on its last day, which must not raise an alert.
    if (material.isSelfRenewing) return;

    this.declareExpiry(port, "server", () => material.expiries().certificateMs);
    if (outgoing !== material) this.declareExpiry(port, "client", () => outgoing.expiries().certificateMs);
    if (material.hasCaFile) this.declareExpiry(port, "ca", () => material.expiries().caMs);

    this.#metrics.gaugeOf(
      {
        name: "etcd_tls_unusable_files",
        help: "The number of TLS files that cannot be reloaded. The port keeps their previous content.",
        labels: { port },
      },
      () => Object.keys({ ...outgoing.inUse().errors, ...material.inUse().errors }).length,
    );
    this.#metrics.gaugeOf(
      {
        name: "etcd_tls_revocations",
        help: "The number of revocations that the port enforces. It should be equal on all members.",
        labels: { port },
      },
      () => material.inUse().revoked.length,
    );
  }

  /** Returns what each port uses, after reloading the files that have changed. */
  report(): TlsReport {
    return { client: this.#reloaded("client"), peer: this.#reloaded("peer") };
  }

  /** Returns the same as `report`, reduced to what `etcdctl doctor` compares between members. */
  trust(): doctorpb.Trust[] {
    return [...this.#ports.keys()].flatMap((port) => {
      const tls = this.#reloaded(port);
      return tls === undefined ? [] : [trustOf(port, tls)];
    });
  }

  #reloaded(port: Port): PortTls | undefined {
    const material = this.#ports.get(port);
    material?.reload();
    return material?.inUse();
  }

  /** Exports when a certificate expires. The port `upstream` stands for a proxy's connections to the members. */
  declareExpiry(port: Port | "upstream", certificate: "server" | "client" | "ca", readMs: () => number): void {
    this.#metrics.gaugeOf(
      {
        name: "etcd_tls_certificate_expiration_timestamp_seconds",
        help:
          "When a certificate in use expires, in Unix time: that of the port (server), " +
          "a separate one for outgoing connections (client), or their CA (ca).",
        labels: { port, certificate },
      },
      () => readMs() / 1_000,
    );
  }
}

function trustOf(port: Port, { cas, crlFile, revoked, missingFromCrl, errors }: PortTls): doctorpb.Trust {
  const caKeys = [...new Set(cas.map(({ keyId }) => keyId))].sort();
  return {
    port,
    caCount: caKeys.length,
    caDigest: digestOf(caKeys.join()),
    revocationCount: revoked.length,
    revocationDigest: digestOf(revoked.join()),
    crlFile,
    crlError: errors.crl ?? "",
    memoryError: errors.memory ?? "",
    missingFromCrl,
  };
}
