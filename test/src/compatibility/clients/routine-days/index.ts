export { buildGoPrograms } from "./builds.ts";
export { routineDays } from "./check.ts";
export { routineOptions } from "./compare.ts";
