/**
 * Hides the methods that were added after etcd 3.4 when a member reports that version. They remain available to
 * in-process calls, which the dashboard needs.
 */
import { services } from "@etcd-ts/proto";
import type { V3Methods } from "./call-gate.ts";

const { Auth, Health, KV, Maintenance } = services;
const younger = [Auth.AuthStatus, Health.List, KV.RangeStream, Maintenance.Downgrade];
const youngerPaths = new Set<string>(younger.map(({ path }) => path));

/** Wraps a server so that methods which etcd 3.4 lacks are not registered on it. */
export function methodsOf34(server: V3Methods): V3Methods {
  return {
    unary(path, handler) {
      if (!youngerPaths.has(path)) server.unary(path, handler);
    },
    stream(path, handler) {
      if (!youngerPaths.has(path)) server.stream(path, handler);
    },
  };
}
