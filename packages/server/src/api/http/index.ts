export { withAccessControl, withHostWhitelist } from "./access-control.ts";
export { type BasicCredentials, parseBasicCredentials } from "./basic-credentials.ts";
export { certificateName, certificateNameOf, spiffeIdIn } from "./certificate-name.ts";
export type { CorsForm } from "./cors.ts";
export { corsForms, withCors } from "./cors.ts";
export { firstRoute } from "./first-route.ts";
export { isForeign, withoutForeignSites } from "./foreign-sites.ts";
export type { Form } from "./form.ts";
export { formType, parseForm, parseMediaType } from "./form.ts";
export type { RedirectForm } from "./go-url.ts";
export {
  decodePath,
  escapeHtml,
  goRedirect,
  isLossyPath,
  redirectOf,
  temporaryRedirect,
  unescapedBytes,
  withCleanPaths,
  withDecodablePaths,
} from "./go-url.ts";
export { httpWaitOf } from "./http-wait.ts";
export { atMostSafe, expirationAfter, parseUnsigned } from "./parameter-numbers.ts";
export { pathProblem } from "./path-limits.ts";
export {
  failureBody,
  failureResponse,
  isGetOrHead,
  isStream,
  jsonResponse,
  messageResponse,
  pageNotFound,
  plainError,
  refuseMethod,
  retryAfterHeader,
} from "./responses.ts";
export {
  type AccessRule,
  clientRouteRules,
  defaultRouteRule,
  peerRouteRules,
  type RouteRule,
  routeRuleOf,
} from "./route-rules.ts";
export { closeOnAbort, encodesOnce, eventStream } from "./watch-stream.ts";
