export { isJson, jsonLines } from "./json-lines.ts";
export { aroundChanges, compareLines } from "./line-difference.ts";
export { controlCharacters, escapeJsonControls, strictText } from "./readable-text.ts";
