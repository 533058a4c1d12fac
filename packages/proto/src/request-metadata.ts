/** The gRPC metadata with which a client names a write, so that it can send the write again (docs/failover.md). */

/** The names of the metadata of a write with a request ID. */
export const requestMetadata = {
  /** In a request: 128 random bits, as a UUID or as 32 hexadecimal digits. */
  id: "etcd-request-id",
  /** In a request: what `Requests.Position` returned before the first attempt. */
  position: "etcd-request-position",
  /** In the trailers of an error: `final` if the error is the result of the request, and not only of this attempt. */
  outcome: "etcd-request-outcome",
  /** Marks a call that is meant for one member, which therefore does not send it elsewhere while it has no leader. */
  pinned: "etcd-pinned",
} as const;
