/**
 * Client of a v2 discovery service. Below the URL of `--discovery` are `_config/size` and one key per initial member,
 * named after its ID. Responses are etcd's v2 JSON; failures of the service are reported with etcd's error texts.
 */
import { parseObject } from "../../lib/parse-json.ts";
import type { WebClient, WebRequest, WebResponse } from "../../ports/index.ts";
import { ServiceUnavailableError } from "./backoff.ts";

const requestTimeoutMs = 5_000;
const keyNotFound = 100;
const nodeExists = 105;

/** The key that an initial member has registered. */
export interface V2Entry {
  /** Last part of the key's path. */
  readonly name: string;
  readonly value: string;
  readonly createdIndex: number;
}

/** A response of the service: a node or an error. */
type V2Reply =
  | { readonly node: V2Node; readonly index: number }
  | { readonly errorCode: number; readonly reason: string };

interface V2Node {
  readonly key?: string;
  readonly value?: string;
  readonly createdIndex?: number;
  readonly nodes?: readonly V2Node[];
}

export class V2Service {
  readonly #web: WebClient;
  readonly #base: string;

  constructor(web: WebClient, url: string) {
    if (!/^https?:\/\/[^/]+\/./.test(url) || !URL.canParse(url))
      throw new Error(`parse ${JSON.stringify(url)}: invalid discovery URL`);
    const { origin, pathname } = new URL(url);
    this.#web = web;
    this.#base = origin + pathname.replace(/\/+$/, "");
  }

  /** Returns the number of initial members. */
  async size(): Promise<number> {
    const response = await this.#ask({ method: "GET", url: `${this.#base}/_config/size?quorum=true` });
    if ("errorCode" in response) {
      throw new Error(response.errorCode === keyNotFound ? "discovery: size key not found" : response.reason);
    }
    const text = response.node.value ?? "";
    if (!/^\d{1,9}$/.test(text) || Number(text) === 0) throw new Error("discovery: size key is bad");
    return Number(text);
  }

  /** Lists the registered members, in order of creation, and the index from which to watch. */
  async entries(): Promise<{ readonly entries: readonly V2Entry[]; readonly index: number }> {
    const response = await this.#ask({ method: "GET", url: `${this.#base}?quorum=true` });
    if ("errorCode" in response) throw new Error(response.reason);
    const entries = (response.node.nodes ?? [])
      .map(({ key = "", value = "", createdIndex = 0 }) => ({ name: key.replace(/^.*\//, ""), value, createdIndex }))
      .filter(({ name }) => name !== "_config");
    return { entries: entries.sort((a, b) => a.createdIndex - b.createdIndex), index: response.index };
  }

  /** Registers an initial member; returns false if it is already registered. */
  async create(name: string, value: string): Promise<boolean> {
    const url = `${this.#base}/${name}?prevExist=false`;
    const response = await this.#ask({ method: "PUT", url, form: { value } });
    if (!("errorCode" in response)) return true;
    if (response.errorCode === nodeExists) return false;
    throw new Error(response.reason);
  }

  /** Creates a key, or overwrites it if it exists. */
  async set(
    name: string,
    { value, ttlSeconds }: { readonly value: string; readonly ttlSeconds: number },
  ): Promise<void> {
    const form = { value, ttl: String(ttlSeconds) };
    const response = await this.#ask({ method: "PUT", url: `${this.#base}/${encodeURIComponent(name)}`, form });
    if ("errorCode" in response) throw new Error(response.reason);
  }

  /** Resolves when a key below the discovery URL has changed after `index`, or when the service ends the long poll. */
  async waitForChange(index: number): Promise<void> {
    const url = `${this.#base}?wait=true&recursive=true&waitIndex=${index + 1}`;
    const response = await this.#web.ask({ method: "GET", url }).catch(unavailable);
    if (response.status !== 200) throw new ServiceUnavailableError(`the watch ended with status ${response.status}`);
  }

  async #ask(request: WebRequest): Promise<V2Reply> {
    return read(await this.#web.ask({ ...request, timeoutMs: requestTimeoutMs }).catch(unavailable));
  }
}

function unavailable(error: Error): never {
  throw new ServiceUnavailableError(error.message, { cause: error });
}

function read({ status, headers, body }: WebResponse): V2Reply {
  if (status >= 500) throw new ServiceUnavailableError(`etcd member returns server error [${status}]`);
  const fields = parseObject(body);
  if (fields === undefined) throw new Error("discovery: bad discovery endpoint");
  const { node, errorCode } = fields;
  if (typeof errorCode === "number") {
    return { errorCode, reason: `${errorCode}: ${fields["message"]} (${fields["cause"]}) [${fields["index"]}]` };
  }
  if (typeof node !== "object" || node === null) throw new Error("discovery: bad discovery endpoint");
  return { node, index: Number(headers["x-etcd-index"] ?? 0) };
}
