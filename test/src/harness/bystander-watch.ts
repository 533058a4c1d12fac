/**
 * One watch of the bystander's counter. Every event must carry the key's next version. The watch prefers one member.
 * Like a client, it fails over when its stream ends or the member is unreachable. It returns to the preferred member
 * once that is healthy again.
 */
import type { BystanderView, Contact } from "./bystander-view.ts";
import type { Message, Stream } from "./etcd-client.ts";

/** Maximum time for which a watch on a reachable member may fail to deliver an acknowledged write. */
const silenceMs = 10_000;
/** Minimum time that the watch stays on another member before it returns to its preferred member. */
const stayMs = 2_000;

/** Watches the bystander's counter key from a given revision, and fails over between members. */
export class BystanderWatch {
  eventCount = 0;
  /** The revision of the last event that the watch received. */
  revision: number;
  readonly #view: BystanderView;
  readonly #index: number;
  /** The counter's version in the last event; undefined at first and after a compaction. */
  #version: number | undefined;
  #contact: Contact | undefined;
  #stream: Stream | undefined;
  #openedMs = 0;
  /** When the watch last received an event or was up to date. */
  #currentMs = 0;

  /** `index` is the preferred member's position in `view.contacts`. The watch starts after `revision`. */
  constructor(view: BystanderView, { index, revision }: { index: number; revision: number }) {
    this.#view = view;
    this.#index = index;
    this.revision = revision;
  }

  /**
   * Opens the watch, or moves it to another member, as needed. `written` is the revision of the last acknowledged
   * write.
   */
  tick(written: number): void {
    const view = this.#view;
    const contact = this.#contact;
    const home = view.contacts[this.#index % view.contacts.length]!;
    if (contact === undefined) return this.#open(home);
    if (this.#stream === undefined) return this.#open(view.after(contact));
    const maySwitch = view.nowMs - this.#openedMs > stayMs;
    if (maySwitch && contact.health === "unreachable") return this.#open(view.after(contact));
    if (this.revision >= written) {
      this.#currentMs = view.nowMs;
      if (maySwitch && contact !== home && home.health === "healthy") this.#open(home);
    } else if (view.nowMs - this.#currentMs > silenceMs) {
      view.complain(`silent watch: ${contact.endpoint} has not delivered revision ${written} for ${silenceMs} ms`);
      this.#open(view.after(contact));
    }
  }

  #open(contact: Contact): void {
    const before = this.#stream;
    const stream = contact.client.stream("Watch.Watch", { hasleader: "true" });
    this.#stream = stream;
    this.#contact = contact;
    this.#openedMs = this.#view.nowMs;
    this.#currentMs = this.#view.nowMs;
    before?.cancel();
    stream.on("data", (response: Message) => {
      if (this.#stream === stream) this.#receive(contact, response);
    });
    stream.on("error", (error) => {
      if (this.#stream !== stream) return;
      this.#stream = undefined;
      this.#view.failed(`watch at ${contact.endpoint}`, error);
    });
    stream.on("end", () => {
      if (this.#stream === stream) this.#stream = undefined;
    });
    stream.write({ createRequest: { key: this.#view.key("counter"), startRevision: this.revision + 1 } });
  }

  #receive({ endpoint }: Contact, { events, canceled, cancelReason, compactRevision }: Message): void {
    const view = this.#view;
    for (const { kv } of events) {
      const due = this.#version === undefined ? Number(kv.version) : this.#version + 1;
      if (Number(kv.version) !== due)
        view.complain(`missed event: ${endpoint} delivered version ${kv.version} instead of ${due}`);
      this.#version = Number(kv.version);
      this.revision = Number(kv.modRevision);
      this.#currentMs = view.nowMs;
      this.eventCount++;
    }
    if (!canceled) return;
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
    if (Number(compactRevision) === 0) return view.complain(`refusal: watch at ${endpoint}: ${cancelReason}`);

    const text = `missed event: ${endpoint} has compacted at ${compactRevision}, and the watch was at ${this.revision}`;
    // A watch can start at the compacted revision itself.
    const isNextGone = Number(compactRevision) > this.revision + 1;
    if (view.options.expectsFaults === true && isNextGone) view.excuse(text);
    else view.complain(text);
    this.revision = Math.max(this.revision, Number(compactRevision) - 1);
    this.#version = undefined;
  }
}
