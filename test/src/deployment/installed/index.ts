export { createProject, type Project, run } from "./managers.ts";
