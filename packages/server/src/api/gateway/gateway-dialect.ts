/**
 * The differences between the JSON gateways of etcd 3.4 and 3.7: their paths, request parsing and HTTP status codes.
 */

import {
  allMethods,
  gatewayStatusOf,
  gatewayStatusOf34,
  grpcCodes,
  type MethodInfo,
  methodRulesOf,
  services,
} from "@etcd-ts/proto";
import { LocalCallError } from "../v3/index.ts";
import { findGuardSlip } from "./guard-slips.ts";
import { JsonFieldError, messageFromJson } from "./json-reader.ts";
import { messageFromRaw } from "./json-reader-of-34.ts";
import { JsonSyntaxError, jsonValues } from "./json-values.ts";
import { rawValues } from "./json-values-of-34.ts";
import type { BytesForm } from "./json-writer.ts";

/** The gateway's paths, request parsing and status codes in one etcd release. */
export interface GatewayDialect {
  /** Paths of methods that the release does not have. */
  readonly missingPaths: readonly string[];
  /** Returns the HTTP status for a gRPC status code. */
  httpStatusOf(grpc: number): number;
  /** Parses and yields the requests in a body one at a time. Throws on reaching a malformed request. */
  readRequests(
    method: MethodInfo<unknown, unknown>,
    body: string,
    form: BytesForm,
  ): Generator<unknown, void, undefined>;
}

/**
 * The gateway dialect that accepts the same requests as etcd 3.7. Its error messages are etcd-ts's own, and name the
 * offending field.
 */
export const gatewayOf37: GatewayDialect = {
  missingPaths: [],
  httpStatusOf: gatewayStatusOf,
  *readRequests(method, body, form) {
    for (const value of jsonValues(body, Number.POSITIVE_INFINITY)) yield messageFromJson(method.request, value, form);
  },
};

/** The gateway of 3.7, which refuses a request instead of ignoring its guard. */
export const guardedGateway: GatewayDialect = {
  ...gatewayOf37,
  *readRequests(method, body, form) {
    for (const value of jsonValues(body, Number.POSITIVE_INFINITY))
      yield messageFromJson(method.request, value, form, findGuardSlip);
  },
};

/**
 * The methods that have no gateway path in etcd 3.4: those added later, and HashKV, which 3.4 serves only over gRPC.
 */
const younger = [...allMethods.filter(({ path }) => methodRulesOf(path).isAfter34), services.Maintenance.HashKV];

/**
 * The gateway dialect that accepts the same requests as etcd 3.4, with the same error messages. As in 3.4, a stream
 * without a valid request fails with the gRPC code `unknown`.
 */
export const gatewayOf34: GatewayDialect = {
  missingPaths: younger.flatMap(({ gatewayPaths }) => gatewayPaths),
  httpStatusOf: gatewayStatusOf34,
  *readRequests(method, body, form) {
    // `?encoding=utf8` is an extension that etcd 3.4 does not have, so the 3.7 reader handles it.
    if (form === "utf8") return yield* gatewayOf37.readRequests(method, body, form);
    try {
      for (const value of rawValues(body)) yield messageFromRaw(method.request, value);
    } catch (error) {
      const isMalformed = error instanceof JsonFieldError || error instanceof JsonSyntaxError;
      if (!isMalformed || method.kind !== "bidi") throw error;
      throw new LocalCallError({ code: grpcCodes.unknown, message: error.message });
    }
  },
};
