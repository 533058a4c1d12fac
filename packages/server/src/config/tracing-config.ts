/** Reads the flags about distributed tracing. */
import { ConfigError } from "./config-error.ts";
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
export function readTracing(settings: Settings): TracingConfig | undefined {
  if (!settings.switch("enable-distributed-tracing")) return undefined;
  const samplesPerMillion = settings.number("distributed-tracing-sampling-rate");
  // Strip a gRPC resolver prefix such as `dns:///`, which etcd accepts because it passes the address to gRPC.
  const address = settings.text("distributed-tracing-address").replace(/^(dns|passthrough):\/\/\//, "");
  const invalid = (why: string) => new ConfigError(`distributed tracing configurition is not valid: (${why})`);
  if (samplesPerMillion < 0) throw invalid("tracing sampling rate must be positive");
  if (samplesPerMillion > samplesMax) throw invalid(`tracing sampling rate must be less than ${samplesMax}`);
  if (!/^[^/]+:\d+$/.test(address))
    throw invalid(`--distributed-tracing-address must be host:port, not ${JSON.stringify(address)}`);
  const serviceName = settings.text("distributed-tracing-service-name");
  const instanceId = settings.text("distributed-tracing-instance-id");
  return { address, serviceName, instanceId, samplesPerMillion };
}
