export { InitialAuth, type InitialAuthOptions, type InitialRoot } from "./initial-auth.ts";
