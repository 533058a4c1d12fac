/**
 * The grpc.health.v1 service. As in etcd, a member is SERVING with or without a leader, because clients select servers
 * by this status and would otherwise find none during an election. A restarted member is NOT_SERVING until it has
 * rejoined its cluster. `/readyz` gives more detail. The only known service name is the empty one, which means the
 * whole server.
 */
import { grpcCodes, healthpb } from "@etcd-ts/proto";
import { streaming } from "./stream.ts";
import { type Handlers, unary } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

const { HealthCheckResponse, HealthListResponse } = healthpb;
const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = healthpb.ServingStatus;

type Isolation = Pick<V3Member["cluster"]["isolation"], "isActive" | "onEnd">;

/** Returns the handlers of the Health service. */
export function healthHandlers(isolation: Isolation): Handlers<"Health"> {
  const current = () => HealthCheckResponse.create({ status: isolation.isActive ? NOT_SERVING : SERVING });
  return {
    Check: unary((request, reply, call) => {
      if (request.service !== "") call.fail({ code: grpcCodes.notFound, message: "unknown service" });
      else reply(undefined, current());
    }),
    List: unary((_request, reply) =>
      reply(undefined, HealthListResponse.create({ statuses: [{ key: "", value: current() }] })),
    ),
    Watch: streaming((call) => {
      let cancel: (() => void) | undefined;
      const send = (response: healthpb.HealthCheckResponse) => void call.send(HealthCheckResponse.encode(response));
      return {
        onRequest({ service }) {
          if (service !== "") return send(HealthCheckResponse.create({ status: SERVICE_UNKNOWN }));
          send(current());
          if (isolation.isActive) cancel ??= isolation.onEnd(() => send(current()));
        },
        onCancel: () => cancel?.(),
      };
    }),
  };
}
