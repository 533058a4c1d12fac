export {
  Admission,
  type AdmissionCheck,
  type Client,
  type ClientRequest,
  clientAddressOf,
  type Delay,
  isDelay,
  type Refusal,
  type RequestKind,
  type RequestObserver,
  type RequestRecorder,
  type RequestResult,
  requestBytesOf,
  type WatchCreation,
} from "./admission.ts";
export { type ClientTraffic, trackTraffic } from "./client-traffic.ts";
export { type Obstacle, WaitQueue } from "./wait-queue.ts";
