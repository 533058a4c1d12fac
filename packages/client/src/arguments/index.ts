export { checkedMethod, checkMessage } from "./message.ts";
export { type OptionsCheck, optionsCheck } from "./options.ts";
export {
  borrowBytes,
  type Check,
  checkBoolean,
  checkCount,
  checkFunction,
  checkHeaderValue,
  checkId,
  checkInteger,
  checkLease,
  checkMilliseconds,
  checkRecord,
  checkSignal,
  checkString,
  checkStrings,
  checkTtl,
  copyBytes,
  isBytes,
  isRecord,
  oneOf,
  wrongType,
} from "./values.ts";
export { type Usage, unusedOptions, Warnings } from "./warnings.ts";
