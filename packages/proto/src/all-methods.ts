/** The methods of all gRPC services as one list. */
import type { MethodInfo } from "./codec/index.ts";
import { services } from "./generated/index.ts";

/** Every method of every service. */
export const allMethods: readonly MethodInfo<unknown, unknown>[] = Object.values(services).flatMap((methods) =>
  Object.values<MethodInfo<unknown, unknown>>(methods),
);
