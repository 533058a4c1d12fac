/**
 * The report that each member serves to its peers about itself. Each feature declares a typed section of it, and a
 * request names the sections that it needs, because some take I/O to produce. Serving a report changes no data, and a
 * report contains no secrets and no keys.
 */
import { decodeDocument, encodeText, reportpb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";

const reportPrefix = "/raft/report/";
const protobufType = "application/protobuf";

/** Describes one section of the report. */
export interface ReportSection<Value> {
  readonly name: string;
  readonly codec: SectionCodec<Value>;
}

/** Converts a section to and from bytes. Every protobuf message type implements this interface. */
export interface SectionCodec<Value> {
  encode(value: Value): Uint8Array;
  /** Decodes a section. Throws or returns undefined if the bytes are malformed. */
  decode(bytes: Uint8Array): Value | undefined;
}

/** The result of requesting a section. `unsupported`: the peer responds, but is Go etcd or lacks the feature. */
export type SectionResult<Value> =
  | { readonly state: "reported"; readonly value: Value }
  | { readonly state: "unsupported"; readonly value?: undefined }
  | { readonly state: "failed"; readonly value?: undefined; readonly error: string };

/** The member that a report is about. */
interface Author {
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

/** The member to request a report from, and the function that sends the request. */
export interface ReportTarget extends Author {
  send(request: PeerRequest): Promise<PeerResponse>;
}

/** Returns the codec of a JSON section. `validate` returns undefined if the fields are malformed. */
export function jsonSection<Value>(
  validate: (fields: Record<string, unknown>) => Value | undefined,
): SectionCodec<Value> {
  return {
    encode: (value) => encodeText(JSON.stringify(value)),
    decode: (bytes) => validate(JSON.parse(decodeDocument(bytes)) as Record<string, unknown>),
  };
}

/** Serves this member's report from the sections that its features provide. */
export class PeerReport {
  readonly #author: Author;
  readonly #providers = new Map<string, () => Promise<Uint8Array>>();

  constructor(author: Author) {
    this.#author = author;
  }

  /** Registers a section of the peer report. `read` is called for each request that asks for the section. */
  provide<Value>({ name, codec }: ReportSection<Value>, read: () => Value | Promise<Value>): void {
    assert(!this.#providers.has(name), "a section has one provider");

    this.#providers.set(name, async () => codec.encode(await read()));
  }

  /** Handles a request for the report. Returns undefined for any other request. */
  servePeer({ method, path }: PeerRequest): Promise<PeerResponse> | undefined {
    if (method !== "GET" || !path.startsWith(reportPrefix)) return undefined;
    return this.#serve(path.slice(reportPrefix.length).split(","));
  }

  async #serve(names: readonly string[]): Promise<PeerResponse> {
    const wanted = [...this.#providers].filter(([name]) => names.includes(name));
    const sections = await Promise.all(wanted.map(async ([name, read]) => ({ name, body: await read() })));

    const { clusterId, memberId } = this.#author;
    const body = reportpb.PeerReport.encode({ clusterId, memberId, sections });
    return { status: 200, headers: { "Content-Type": protobufType }, body };
  }
}

/** Requests one section of a peer's report. Never rejects, and has no timeout but that of `target.send`. */
export async function requestSection<Value>(
  section: ReportSection<Value>,
  target: ReportTarget,
): Promise<SectionResult<Value>> {
  try {
    const body = await requestBody(section.name, target);
    if (body === undefined) return { state: "unsupported" };

    const value = section.codec.decode(body);
    return value === undefined ? { state: "failed", error: "its report is malformed" } : { state: "reported", value };
  } catch (error) {
    return { state: "failed", error: (error as Error).message || "no response" };
  }
}

/** Throws unless a report is from the member that was asked. Another member may have taken over its peer URL. */
export function checkAuthor({ clusterId, memberId }: Author, expected: Author): void {
  if (clusterId === expected.clusterId && memberId === expected.memberId) return;
  throw new Error(`its peer URL leads to member ${formatId(memberId)} of cluster ${formatId(clusterId)}`);
}

async function requestBody(name: string, target: ReportTarget): Promise<Uint8Array | undefined> {
  const { status, body } = await target.send({ method: "GET", path: reportPrefix + name, body: new Uint8Array(0) });
  if (status === 404) return undefined;
  if (status !== 200) throw new Error(`its peer port responds with HTTP ${status}`);

  const report = reportpb.PeerReport.decode(body);
  checkAuthor(report, target);
  return report.sections.find((section) => section.name === name)?.body;
}
