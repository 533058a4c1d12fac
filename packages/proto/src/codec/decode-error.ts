// The error thrown for malformed protobuf input, with etcd's error messages.
//
// Clients can see these messages: a gRPC server returns them with INTERNAL (13), prefixed with `grpc: error
// unmarshalling request: ` for unary calls and `grpc: failed to unmarshal the received message ` on streams. They match
// the generated Go codecs of etcd up to 3.6, as recorded from 3.4.23. Three messages are our own, for limits that Go
// does not have: nesting depth, the number of messages in one decode, and Raft integers above 2^53-1. Invalid UTF-8
// uses the message of 3.7, the first release to reject it.

/** Thrown when input is not a valid encoding of the message. The error message matches that of etcd's Go codec. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
}

/** Returns the error for input that ends inside a field. */
export function unexpectedEof(): DecodeError {
  return new DecodeError("unexpected EOF");
}

/** Returns the error for a varint of more than ten bytes. */
export function integerOverflow(): DecodeError {
  return new DecodeError("proto: integer overflow");
}

/** Returns the error for a length that is negative as a 64-bit integer. */
export function negativeLength(): DecodeError {
  return new DecodeError("proto: negative length found during unmarshaling");
}

/** Returns the error for an undefined wire type (6 or 7). */
export function illegalWireType(wireType: number): DecodeError {
  return new DecodeError(`proto: illegal wireType ${wireType}`);
}
