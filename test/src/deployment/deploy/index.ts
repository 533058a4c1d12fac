export { deployDir, output } from "./programs.ts";
