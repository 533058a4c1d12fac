export { Autopilot } from "./autopilot.ts";
export { requestLeave } from "./leave.ts";
export { autopilotExtension } from "./stored-settings.ts";
