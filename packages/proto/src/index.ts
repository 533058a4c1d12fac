// @etcd-ts/proto: all messages and services of etcd's API, and its error table. Has no dependencies.
//
// Each protobuf package is a namespace (`raftpb.Entry`, `walpb.Record`). The two most used, etcdserverpb and mvccpb,
// are also exported at the top level (`PutRequest`, `KeyValue`). Each message name is both an interface and its codec.
//
// The `write` and `sizeOf` functions assemble messages from encoded parts. They write backward: each value ends at
// `end`, and its start offset is returned.
export { allMethods } from "./all-methods.ts";
export { binaryBytes, binaryText, compareBytes, joined, successor } from "./bytes.ts";
export {
  allocateBytes,
  DecodeError,
  type DecodeLimits,
  decodeDocument,
  decodeStrictText,
  decodeText,
  depthMax,
  emptyBytes,
  encodeText,
  type FieldInfo,
  type FieldType,
  type Integer64,
  type MessageType,
  type MethodInfo,
  type Presence,
  sizeOfVarint,
  sizeOfVarint32,
  writeBytes,
  writeVarint,
  writeVarint32,
} from "./codec/index.ts";
export {
  type CopyWay,
  copyWays,
  describeLeftOut,
  leftOutBy,
  type OptionalKind,
  optionalKinds,
  type StateKind,
  stateNames,
} from "./copy-table.ts";
export {
  auditRefusalText,
  EtcdError,
  type EtcdErrorCode,
  type EtcdErrorOptions,
  errorCodeOfText,
  etcdError,
  formatStatus,
  type GrpcCode,
  gatewayStatusOf,
  gatewayStatusOf34,
  grpcCodeNames,
  grpcCodes,
  type V2Error,
  type V2ErrorCode,
  v2Errors,
  type WireError,
  wireErrors,
} from "./errors/index.ts";
export * from "./generated/index.ts";
export * from "./go/index.ts";
export { isGoClient } from "./go-client.ts";
export { KeyWalk, patternProblem, type WalkStep } from "./key-walk.ts";
export {
  isSerializableRead,
  type MethodRules,
  methodRulesOf,
  needsQuorum,
  type RequestKind,
  type ServiceName,
} from "./method-table.ts";
export { isBefore, isOpenEnd, keysBelow, prefixEnd } from "./prefix-end.ts";
export { isQuorumProbe, quorumProbe } from "./quorum-probe.ts";
export {
  type InternalRequestField,
  type InternalRequestParts,
  type InternalRequestView,
  peekInternalRequest,
  peekV2RequestId,
  withoutValue,
  wrapInternalRequest,
} from "./raw/index.ts";
export { requestMetadata } from "./request-metadata.ts";
export { type WatchEnding, type WatchFailure, type WatchStreamStatus, watchEndingOf } from "./watch-ending.ts";
