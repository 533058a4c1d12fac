/** Reads the flags about distributed tracing. */
import type { Parsed } from "../state/membership/index.ts";
import type { Settings } from "./settings.ts";

const samplesMax = 1_000_000;

/** The collector, the service name and the sampling rate for traces. */
export interface TracingConfig {
  /** The address of the collector, as `host:port`. */
  readonly address: string;
  readonly serviceName: string;
  /** The `service.instance.id` that distinguishes members in traces; empty by default. */
  readonly instanceId: string;
  /** The sampling rate, per million, for requests that carry no trace context. */
  readonly samplesPerMillion: number;
}

/**
 * Returns the tracing settings, or `undefined` if tracing is off. As in etcd, the tracing flags are validated only if
 * it is on.
 */
export function readTracing(settings: Settings): Parsed<TracingConfig | undefined> {
  if (!settings.switch("enable-distributed-tracing")) return { ok: true, value: undefined };
  const samplesPerMillion = settings.number("distributed-tracing-sampling-rate");
  // Strip a gRPC resolver prefix such as `dns:///`, which etcd accepts because it passes the address to gRPC.
  const address = settings.text("distributed-tracing-address").replace(/^(dns|passthrough):\/\/\//, "");
  const doubt =
    samplesPerMillion < 0
      ? "tracing sampling rate must be positive"
      : samplesPerMillion > samplesMax
        ? `tracing sampling rate must be less than ${samplesMax}`
        : /^[^/]+:\d+$/.test(address)
          ? undefined
          : `--distributed-tracing-address must be host:port, not ${JSON.stringify(address)}`;
  if (doubt !== undefined) return { ok: false, error: `distributed tracing configurition is not valid: (${doubt})` };
  const serviceName = settings.text("distributed-tracing-service-name");
  const instanceId = settings.text("distributed-tracing-instance-id");
  return { ok: true, value: { address, serviceName, instanceId, samplesPerMillion } };
}
