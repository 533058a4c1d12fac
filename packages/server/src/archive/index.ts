/** The former place of `backup/archive`, until the adapters import it from there. */
export * from "../backup/archive/index.ts";
