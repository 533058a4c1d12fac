/**
 * The grpc.health.v1 service. As in etcd, a member is SERVING with or without a leader, because clients select servers
 * by this status and would otherwise find none during an election. A restarted member is NOT_SERVING until it has
 * rejoined its cluster. `/readyz` gives more detail. The only known service name is the empty one, which means the
 * whole server.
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
