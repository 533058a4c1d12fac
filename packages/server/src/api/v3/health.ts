/**
 * grpc.health.v1, as etcd has it: a server that answers is SERVING, with or without a leader, for clients choose their servers by it and
 * would otherwise find none during an election. A member that was restarted and has not rejoined its cluster yet is NOT_SERVING.
 * `/readyz` tells more. The empty service name asks about the whole server; no other is known.
 */
import { grpcCodes, healthpb, services } from "@etcd-ts/proto";
import { serveStream } from "./stream.ts";
import { type OpenRouter, serveUnary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

const { HealthCheckResponse, HealthListResponse } = healthpb;
const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = healthpb.ServingStatus;

type Isolation = Pick<V3Member["cluster"]["isolation"], "isActive" | "onEnd">;

/** Registers Check, List and Watch. */
export function registerHealth(router: OpenRouter, isolation: Isolation): void {
  const { Health } = services;
  const current = () => HealthCheckResponse.create({ status: isolation.isActive ? NOT_SERVING : SERVING });
  serveUnary(router, Health.Check, (request, reply, call) => {
    if (request.service !== "") call.fail({ code: grpcCodes.notFound, message: "unknown service" });
    else reply(undefined, current());
  });
  serveUnary(router, Health.List, (_request, reply) =>
    reply(undefined, HealthListResponse.create({ statuses: [{ key: "", value: current() }] })),
  );
  serveStream(router, Health.Watch, (call) => {
    let cancel: (() => void) | undefined;
    const send = (answer: healthpb.HealthCheckResponse) => void call.send(HealthCheckResponse.encode(answer));
    return {
      onRequest({ service }) {
        if (service !== "") return send(HealthCheckResponse.create({ status: SERVICE_UNKNOWN }));
        send(current());
        if (isolation.isActive) cancel ??= isolation.onEnd(() => send(current()));
      },
      onCancel: () => cancel?.(),
    };
  });
}
