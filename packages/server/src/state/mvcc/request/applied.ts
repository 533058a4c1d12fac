/** Outcomes of applied requests, and the context in which they are applied. */
import { ResponseHeader } from "@etcd-ts/proto";
import type { AppliedEvents } from "../stored-event.ts";
import type { LeaseAttachments } from "../write-txn.ts";

/** The parts of a member that a request is applied to, besides the store. */
export interface ApplyContext {
  readonly leases: LeaseAttachments;
  /** Maximum size of a transaction's response; default `responseBytesMax`. */
  readonly responseBytesMax?: number;
}

/**
 * The result of an applied request. Only the revision is set in the response's header; the member that sends the
 * response fills in the rest.
 */
export interface Applied<Response> {
  readonly response: Response;
  /** Events of the changes; `undefined` when nothing changed. */
  readonly changes: AppliedEvents | undefined;
}

/** Returns a response header in which only the revision is set, as in the responses inside a transaction. */
export function revisionHeader(revision: number): ResponseHeader {
  return ResponseHeader.create({ revision });
}
