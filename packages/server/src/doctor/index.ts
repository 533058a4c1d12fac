export { certificateWarningMsDefault, diagnose } from "./diagnose.ts";
export { Doctor } from "./doctor.ts";
export {
  type CheckName,
  catchUpMsMax,
  checkNames,
  type Diagnosis,
  examinationMsMax,
  type Finding,
} from "./finding.ts";
