export { Autopilot } from "./autopilot.ts";
export { leavePath, requestLeave } from "./leave.ts";
export { defaultSettings } from "./settings.ts";
export { autopilotExtension } from "./stored-settings.ts";
