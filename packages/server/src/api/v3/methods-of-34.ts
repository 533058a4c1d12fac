/**
 * Hides the methods that were added after etcd 3.4 when a member reports that version. They remain available to
 * in-process calls, which the dashboard needs.
 */
import { methodRulesOf } from "@etcd-ts/proto";
import type { V3Methods } from "./call-gate.ts";

/** Wraps a server so that methods which etcd 3.4 lacks are not registered on it. */
export function methodsOf34(server: V3Methods): V3Methods {
  return {
    unary(path, handler) {
      if (!methodRulesOf(path).isAfter34) server.unary(path, handler);
    },
    stream(path, handler) {
      if (!methodRulesOf(path).isAfter34) server.stream(path, handler);
    },
  };
}
