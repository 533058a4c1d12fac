export { type JsonMirrorOptions, Mirror, type MirrorChange, type MirrorOptions } from "./mirror.ts";
export type { RecipeParts } from "./recipe-parts.ts";
export { Registration, type RegistrationOptions } from "./registration.ts";
