export {
  Admission,
  type AdmissionCheck,
  type Client,
  type ClientRequest,
  clientAddressOf,
  type Refusal,
  type RequestKind,
  type RequestObserver,
  type RequestResult,
} from "./admission.ts";
