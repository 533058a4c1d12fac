export { sections, sectionsNamed } from "./sections.ts";
