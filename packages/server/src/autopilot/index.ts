export { Autopilot } from "./autopilot.ts";
export { autopilotExtension } from "./stored-settings.ts";
