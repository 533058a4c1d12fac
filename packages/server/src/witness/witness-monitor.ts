/** Keeps the store of one witness setting open, checks it, and remembers the last result. */
import { decodeWitnessRecord, type WitnessRecord } from "@etcd-ts/raft";
import { type Member, memberPaths, type WitnessLink } from "../member/index.ts";
import { formatId, type WitnessSetting } from "../membership/index.ts";
import type { WitnessStore } from "../ports/index.ts";
import { WitnessClient } from "./witness-client.ts";
import type { WitnessPlace } from "./witness-place.ts";
import type { RecordStep } from "./witness-record.ts";

/** Each check costs one small write. */
const checkIntervalMs = 10_000;
const retryIntervalMs = 2_000;

/** Opens the store at a URL without contacting it. Rejects if the URL is invalid, with an error that does not quote it. */
export type OpenWitnessStore = (url: string) => Promise<WitnessStore>;

/** Returns the place of a witness, as a member uses it. */
export function placeOf(
  { ports, clusterId, memberId }: Member,
  { store, witnessId }: Pick<WitnessPlace, "store" | "witnessId">,
): WitnessPlace {
  return { store, witnessId, clusterId, memberId, random: ports.random };
}

/** One member's connection to one witness. */
export class WitnessMonitor {
  readonly setting: WitnessSetting;
  /** Why the member cannot use the witness; empty if the last check succeeded. */
  problem = "it has not been checked yet";
  /** The record as this member last saw it. */
  record: WitnessRecord | undefined;
  readonly #member: Member;
  readonly #link: WitnessLink;
  readonly #open: OpenWitnessStore;
  #opening: Promise<{ store: WitnessStore; client: WitnessClient }> | undefined;
  #checking: Promise<void> | undefined;
  #dueMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(
    member: Member,
    { setting, link, open }: { setting: WitnessSetting; link: WitnessLink; open: OpenWitnessStore },
  ) {
    this.#member = member;
    this.setting = setting;
    this.#link = link;
    this.#open = open;
  }

  /** Starts a check if one is due. */
  tick(): void {
    if (this.#member.ports.clock.nowMs() >= this.#dueMs) void this.check();
  }

  /** Checks the witness, or joins the check in progress. Never rejects. */
  check(): Promise<void> {
    this.#checking ??= this.#findProblem()
      .catch((error: Error) => error.message)
      .then((problem) => this.#checked(problem));
    return this.#checking;
  }

  /** Applies a step of the protocol to the record: see `WitnessClient.update`. */
  async update(step: RecordStep): Promise<Uint8Array> {
    try {
      const payload = await (await this.#client()).update(step);
      this.record = decodeWitnessRecord(payload);
      return payload;
    } catch (error) {
      this.#dueMs = Math.min(this.#dueMs, this.#member.ports.clock.nowMs() + retryIntervalMs);
      throw error;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#opening?.then(
      ({ store }) => store.close(),
      () => {},
    );
  }

  async #findProblem(): Promise<string> {
    const member = this.#member;
    const client = await this.#client();
    const [role, term] = [this.#link.role, member.term];
    const record = decodeWitnessRecord(await client.check());
    this.record = record;
    if (record === undefined) return "its record is corrupt, or a later release wrote it";
    const hasWritten = (role === "holding" || role === "released") && role === this.#link.role && term === member.term;
    if (!hasWritten) return "";
    const isOwn = record.writer === member.memberId && record.term === term && record.isHeld === (role === "holding");
    return isOwn
      ? ""
      : `its record is not the one that this leader wrote in term ${term}: member ${formatId(record.writer)} wrote it in term ${record.term}`;
  }

  #checked(problem: string): void {
    const { clock, log } = this.#member.ports;
    const { url } = this.setting;
    this.#checking = undefined;
    this.#dueMs = clock.nowMs() + (problem === "" ? checkIntervalMs : retryIntervalMs);
    if (this.#isClosed || problem === this.problem) return;
    this.problem = problem;
    if (problem === "") log.info("the witness is usable", { url });
    else log.warn("cannot use the witness; will retry", { url, error: problem });
  }

  async #client(): Promise<WitnessClient> {
    const member = this.#member;
    if (this.#isClosed) throw new Error("the witness is no longer in use");
    this.#opening ??= this.#open(this.setting.url).then(
      (store) => {
        const tokenFile = { disk: member.ports.disk, path: `${memberPaths(member.options).member}/witness-token` };
        return { store, client: new WitnessClient(placeOf(member, { store, witnessId: this.setting.id }), tokenFile) };
      },
      (error: unknown) => {
        this.#opening = undefined;
        throw error;
      },
    );
    return (await this.#opening).client;
  }
}
