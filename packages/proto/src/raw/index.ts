// Helpers that work on already encoded messages without decoding them.
export {
  type InternalRequestField,
  type InternalRequestParts,
  type InternalRequestView,
  peekInternalRequest,
  wrapInternalRequest,
} from "./internal-request.ts";
export { withoutValue } from "./key-value-parts.ts";
export { peekV2RequestId } from "./v2-request.ts";
