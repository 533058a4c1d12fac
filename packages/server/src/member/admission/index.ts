export {
  Admission,
  type AdmissionCheck,
  type Client,
  type ClientRequest,
  clientAddressOf,
  type Refusal,
  type RequestKind,
  type RequestObserver,
  type RequestRecorder,
  type RequestResult,
  type WatchCreation,
} from "./admission.ts";
export { type ClientTraffic, trackTraffic } from "./client-traffic.ts";
