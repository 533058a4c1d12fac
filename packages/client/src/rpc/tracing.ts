/** Creates an OpenTelemetry span for each unary call, through the API object that the application passes in. */
import { grpcCodes } from "@etcd-ts/proto";
import type { EtcdError } from "./etcd-error.ts";

/** The values of `SpanKind.CLIENT` and `SpanStatusCode.ERROR`. */
const clientKind = 2;
const errorStatus = 2;

/** The part of the package `@opentelemetry/api` that the client uses. Pass that package's exports. */
export interface OpenTelemetry {
  readonly context: { active(): unknown };
  readonly propagation: { inject(context: unknown, carrier: Record<string, string>): void };
  readonly trace: {
    setSpan(context: unknown, span: unknown): unknown;
    getTracer(name: string): {
      startSpan(
        name: string,
        options: object,
      ): { setAttribute(name: string, value: number): unknown; setStatus(status: object): unknown; end(): void };
    };
  };
}

/**
 * Runs a call in a span below the active one. `send` gets the metadata that passes the span's context on. The span has
 * neither keys nor values.
 */
export async function traced<Response>(
  { context, propagation, trace }: OpenTelemetry,
  path: string,
  send: (metadata: Record<string, string>) => Promise<Response>,
): Promise<Response> {
  const [, service, method] = path.split("/");
  const attributes = { "rpc.system": "grpc", "rpc.service": service, "rpc.method": method };
  const span = trace.getTracer("etcd-ts").startSpan(path.slice(1), { kind: clientKind, attributes });

  const metadata = {};
  let status = 0;
  try {
    propagation.inject(trace.setSpan(context.active(), span), metadata);
    return await send(metadata);
  } catch (error) {
    status = (error as Partial<EtcdError>).grpc ?? grpcCodes.unknown;
    span.setStatus({ code: errorStatus, message: (error as Error).message });
    throw error;
  } finally {
    span.setAttribute("rpc.grpc.status_code", status);
    span.end();
  }
}
