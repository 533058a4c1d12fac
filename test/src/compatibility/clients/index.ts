export { checkPatroni } from "./patroni.ts";
