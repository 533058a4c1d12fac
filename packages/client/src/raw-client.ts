/** The part of a client that calls gRPC methods with etcd's protobuf messages. */
import type { MethodInfo } from "@etcd-ts/proto";
import { emitWarning, nodePorts } from "./adapters/index.ts";
import { checkedMethod, Warnings } from "./arguments/index.ts";
import { checkClientOptions, type EtcdClientOptions, unusedClientOptions } from "./client-options.ts";
import { serializable } from "./kv/index.ts";
import { Caller, type CallOptions, callUsage, type MessageStream, retryUnavailable } from "./rpc/index.ts";

const rawUsage = callUsage("a raw call");

/**
 * The raw calls of `EtcdClient`, which documents them. `etcdctl` uses this class to start without the rest of the
 * library.
 * @internal
 */
export class RawClient {
  readonly caller: Caller;

  constructor(options: EtcdClientOptions, caller: Caller = createCaller(options)) {
    this.caller = caller;
  }

  get isClosed(): boolean {
    return this.caller.isClosed;
  }

  get endpoints(): string[] {
    return this.caller.endpoints;
  }

  async call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    const { warnings } = this.caller;
    warnings.checkUnused(options, rawUsage);

    return serializable(await this.caller.call(checkedMethod(method, warnings), request, options));
  }

  stream<Request, Response>(
    method: MethodInfo<Request, Response>,
    options?: CallOptions,
  ): MessageStream<Request, Response> {
    const { warnings } = this.caller;
    warnings.checkUnused(options, rawUsage);

    return this.caller.stream(checkedMethod(method, warnings), options);
  }

  retry<Result>(run: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    return retryUnavailable(this.caller, { run, signal });
  }

  close(): Promise<void> {
    return this.caller.close();
  }
}

/** Checks a client's options, and returns a caller that connects on first use. */
export function createCaller(given: EtcdClientOptions): Caller {
  const options = checkClientOptions(given);
  const { endpoints, tls, ports } = options;

  const warnings = new Warnings(options.onWarning ?? emitWarning, { wantsNotices: options.onWarning !== undefined });
  warnings.warn(...unusedClientOptions(given));

  const settings = {
    warnings,
    endpoints,
    isSecure: tls !== undefined,
    identity: options.auth,
    connectTimeoutMs: options.connectTimeoutMs ?? 5_000,
    retryTimeoutMs: options.retryTimeoutMs ?? 10_000,
    keepaliveIntervalMs: options.keepaliveIntervalMs ?? 10_000,
    keepaliveTimeoutMs: options.keepaliveTimeoutMs ?? 5_000,
    keepaliveWithoutCalls: options.keepaliveWithoutCalls ?? false,
    requestIds: options.requestIds ?? true,
    openTelemetry: options.openTelemetry,
  };
  return new Caller(settings, { ...nodePorts(tls), ...ports });
}
