export { type Auth, openAuth, reloadAuth } from "./auth.ts";
export { type AuthRefusal, rootName } from "./auth-store.ts";
export { type NamedKeys, nobody, type Requester } from "./authorizer.ts";
export { isLoginValid, type Login, type OpenRead } from "./open-reads.ts";
export { digestPrefix, SimpleTokens, type TokenDigests } from "./simple-tokens.ts";
export { storedPassword } from "./stored-password.ts";
