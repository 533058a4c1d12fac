// @etcd-ts/proto: every message and service of etcd's API, and the one table of its errors. Imports nothing.
//
// Each protobuf package is a namespace (`raftpb.Entry`, `walpb.Record`); the two that everybody needs, etcdserverpb and mvccpb,
// are exported flat as well (`PutRequest`, `KeyValue`). A name is the interface and its codec at once.
/** @deprecated Use `emptyBytes`. */
// For whoever puts a message together from encoded parts. They write from the back to the front: each ends before `end` and
// returns where it starts.
export {
  allocateBytes,
  DecodeError,
  type DecodeLimits,
  depthMax,
  emptyBytes as EMPTY_BYTES,
  emptyBytes,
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
export {
  type InternalRequestField,
  type InternalRequestParts,
  type InternalRequestView,
  peekInternalRequest,
  peekV2RequestId,
  withoutValue,
  wrapInternalRequest,
} from "./raw/index.ts";
