/**
 * Sets up distributed tracing from the flags. Without `--enable-distributed-tracing`, nothing runs and no connection is
 * made.
 */
import type { WireObserver } from "@etcd-ts/wire";
import { rpcEndpoint } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { Clock, Logger, Random } from "../../ports/index.ts";
import { CallSpans } from "./call-spans.ts";
import { SpanExporter } from "./span-exporter.ts";

const dialTimeoutMs = 5_000;

/** Traces the requests of a server until it is closed. */
export interface Tracing {
  /** Returns a tracing observer that forwards every event to `observer`. */
  around(observer: WireObserver): WireObserver;
  /** Sends the last batch of spans and disconnects from the collector. */
  close(): Promise<void>;
}

/** Returns the tracing of a server, or undefined when it is off. */
export function startTracing(
  { tracing }: Pick<ServerConfig, "tracing">,
  { clock, log, random }: { readonly clock: Clock; readonly log: Logger; readonly random: Random },
): Tracing | undefined {
  if (tracing === undefined) return undefined;

  const { address, serviceName, instanceId, samplesPerMillion } = tracing;
  const noTls = { insecureTransport: true, insecureSkipTlsVerify: false, certFile: "", keyFile: "", caFile: "" };
  const { authority, connect } = rpcEndpoint(address, { ...noTls, dialTimeoutMs });
  const resource = { "service.name": serviceName, ...(instanceId === "" ? {} : { "service.instance.id": instanceId }) };
  const exporter = new SpanExporter({ clock, log, authority, connect, resource });
  log.info("distributed tracing enabled", { address, "service-name": serviceName, "sampling-rate": samplesPerMillion });
  return {
    around: (observer) => new CallSpans(observer, { clock, random, exporter, samplesPerMillion }),
    close: () => exporter.close(),
  };
}
