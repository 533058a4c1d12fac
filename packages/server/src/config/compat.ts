/** The releases whose flags, defaults and responses the server can emulate. */
export const compats = ["0.2", "0.3", "0.4", "2.3", "3.4", "3.7"] as const;
/** A release that `--compat` may name. */
export type Compat = (typeof compats)[number];

/** The releases before 2.0, which have different command-line flags. */
export type LegacyCompat = Extract<Compat, `0.${string}`>;

/** Whether a release came before 2.0. */
export function isLegacy(compat: Compat): compat is LegacyCompat {
  return compat.startsWith("0.");
}

/**
 * The version that is reported to clients for each emulated release. It is the version of the Go etcd whose responses
 * were recorded as the reference.
 */
export const reportedVersions: Readonly<Record<Compat, string>> = {
  "0.2": "0.2.0-rc1",
  "0.3": "0.3.0",
  "0.4": "0.4.9",
  "2.3": "2.3.8",
  "3.4": "3.4.23",
  "3.7": "3.7.1",
};

/** Returns the `Compat` release that `text` names, or undefined if there is none. */
export function findCompat(text: string): Compat | undefined {
  return compats.find((one) => one === text);
}
