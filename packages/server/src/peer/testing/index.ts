export { WireLinks } from "./wire-links.ts";
