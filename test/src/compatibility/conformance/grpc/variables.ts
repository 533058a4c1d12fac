/**
 * Translates between the values that a server chooses and their names in a recording. `R+3` is a revision relative to
 * the start of the scenario. `$L1`, `$M1`, `$T1` and `$H1` are a lease ID, member ID, token and hash, numbered in order
 * of appearance. IDs and URLs that the scenario's requests contain stay literal.
 */
import { isObject, type Json, valueAt } from "../json.ts";
import type { Step } from "./scenario.ts";

/** A decoded `ResponseHeader`, with integers in decimal. */
export type Header = { cluster_id: string; member_id: string; revision: string; raft_term: string };

type Kind = "L" | "M" | "T" | "H";

/** The minimum length of an ID that is replaced in error messages. A shorter number could match by chance. */
const idDigitsMin = 6;
/** The largest 32-bit unsigned integer. Lease IDs that a server generates are assumed to be larger. */
const uint32Max = 0xffff_ffffn;

const hexOf = (decimal: string): string => BigInt.asUintN(64, BigInt(decimal)).toString(16);

/** The variables of one run of a scenario. */
export class Variables {
  /** The response header that the server returned at the start of the scenario. */
  readonly start: Header;
  readonly #names: Record<Kind, Map<string, string>> = { L: new Map(), M: new Map(), T: new Map(), H: new Map() };
  readonly #values = new Map<string, string>();
  readonly #literalLeases = new Set(["0", "-1"]);
  readonly #literalMembers = new Set(["0"]);
  readonly #literalUrls = new Set<string>();

  constructor(start: Header, steps: readonly Step[]) {
    this.start = start;
    this.member(start.member_id);

    for (const step of steps) {
      const isCluster = /^Cluster\.|\/cluster\//.test(String(valueAt(step, "rpc") ?? valueAt(step, "path")));
      for (const key of ["req", "msg", "body"]) this.#collectLiterals(valueAt(step, key), { key, isCluster });
    }
  }

  /**
   * Returns the variable name of a value, and assigns one on first use. Member variables start at `$M0`, which is the
   * server itself. Other kinds start at 1.
   */
  name(kind: Kind, value: string): string {
    const names = this.#names[kind];
    const name = names.get(value) ?? `$${kind}${kind === "M" ? names.size : names.size + 1}`;
    names.set(value, name);
    this.#values.set(name, value);
    return name;
  }

  /**
   * Returns a lease ID as recordings store it: as a variable such as `$L1`. The IDs 0 and -1, and those that the
   * scenario spells out, stay literal.
   */
  lease(id: string): string {
    return this.#literalLeases.has(id) ? id : this.name("L", id);
  }

  /**
   * Returns a member ID as recordings store it: as a variable such as `$M1`. The ID 0, and IDs that the scenario spells
   * out, stay literal.
   */
  member(id: string): string {
    return this.#literalMembers.has(id) ? id : this.name("M", id);
  }

  /**
   * Returns a member's URL as recordings store it: the placeholder `<url>`, unless the scenario's requests contain that
   * URL.
   */
  url(url: string): string {
    return this.#literalUrls.has(url) ? url : "<url>";
  }

  /**
   * Returns a revision as recordings store it: as an offset from the starting revision, such as `R+2`. Zero and
   * negative numbers stay literal.
   */
  revision(revision: string): string {
    if (BigInt(revision) <= 0n) return revision;

    const offset = BigInt(revision) - BigInt(this.start.revision);
    return offset < 0n ? `R${offset}` : `R+${offset}`;
  }

  /**
   * Replaces the lease ID at the end of a lock or election key with its variable. An ID that has no variable yet is
   * replaced only if `mayNameLease` is true.
   */
  key(key: string, mayNameLease: boolean): string {
    return key.replace(/\/([0-9a-f]{1,16})$/, (suffix, hex: string) => {
      const id = BigInt.asIntN(64, BigInt(`0x${hex}`));
      if (this.#literalLeases.has(String(id))) return suffix;

      const isLease = this.#names.L.has(String(id)) || (mayNameLease && id > uint32Max);
      return isLease ? `/<hex:${this.name("L", String(id))}>` : suffix;
    });
  }

  /** Replaces the known member and lease IDs in an error message with their variables. */
  errorText(message: string): string {
    let text = message;
    for (const [id, name] of [...this.#names.M, ...this.#names.L]) {
      if (id.length >= idDigitsMin) text = text.replaceAll(hexOf(id), `<hex:${name}>`).replaceAll(id, `<dec:${name}>`);
    }
    return text;
  }

  /**
   * Returns the value of a variable such as `$L1` or of a relative revision such as `R+3`. Any other text is returned
   * unchanged. Throws for a variable without a value.
   */
  resolve(text: string): string {
    if (/^R[+-]\d+$/.test(text)) return String(BigInt(this.start.revision) + BigInt(text.slice(1)));
    if (/^\$[LMTH]\d+$/.test(text) && !this.#values.has(text)) throw new Error(`${text} has no value yet`);
    return this.resolveText(text);
  }

  /** If `text` is the name of a variable that has a value, returns that value. Otherwise returns `text` unchanged. */
  resolveText(text: string): string {
    return this.#values.get(text) ?? text;
  }

  /** Replaces each placeholder such as `<hex:$L1>` in a key with that variable's ID in hexadecimal. */
  resolveKey(key: string): string {
    return key.replace(/<hex:(\$[LM]\d+)>/g, (_, name: string) => hexOf(this.resolve(name)));
  }

  #collectLiterals(value: Json, { key, isCluster }: { key: string; isCluster: boolean }): void {
    if (Array.isArray(value)) {
      for (const item of value) this.#collectLiterals(item, { key, isCluster });
      return;
    }
    if (isObject(value)) {
      for (const [name, field] of Object.entries(value)) this.#collectLiterals(field, { key: name, isCluster });
      return;
    }

    const text = String(value);
    if (/^(https?:\/\/|unix:)/.test(text)) this.#literalUrls.add(text);
    if (!/^-?\d+$/.test(text)) return;

    if (key === "memberID" || key === "targetID" || (key === "ID" && isCluster)) this.#literalMembers.add(text);
    else if (key === "lease" || key === "ID") this.#literalLeases.add(text);
  }
}
