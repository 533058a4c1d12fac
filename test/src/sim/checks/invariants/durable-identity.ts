/**
 * Checks that a server shows nothing to its peers or its witness that it would forget in a power failure: its new ID,
 * its incarnation and its witness token. Few schedules cut the power at exactly that moment.
 */
import type { Member } from "@etcd-ts/server";
import {
  type FakeDisk,
  formatId,
  type LinkHeaders,
  type MemoryWitnessStore,
  memberPaths,
  type PeerConnector,
  type PeerEndpoint,
} from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import type { Complain } from "../bugs.ts";

const paths = memberPaths({ dataDir });

/** The checks of one server process, whose data directory is on `disk`. */
export class DurableIdentity {
  /** The member that the process has started last. */
  member: Member | undefined;
  readonly #disk: FakeDisk;
  readonly #complain: Complain;

  constructor(disk: FakeDisk, complain: Complain) {
    this.#disk = disk;
    this.#complain = (text) => {
      if (!disk.isOff) complain(text);
    };
  }

  /** Checks the body of a response to `/cluster/status`. */
  checkStatus(body: Uint8Array): void {
    const { state, self } = JSON.parse(new TextDecoder().decode(body)) as { state?: string; self?: { id: string } };
    const stored = this.#durableText(paths.joinIntent);

    // A member that chooses another ID shows the former one until it has stored the next.
    if ((state === "empty" || state === "removed") && !stored.includes('"id"'))
      this.#complain(`shows its new ID ${self?.id} before it is durable`);
  }

  /** Checks the headers of a request for a Raft stream. */
  checkHeaders(headers: LinkHeaders): void {
    const [, incarnation] = Object.entries(headers).find(([name]) => /^x-server-incarnation$/i.test(name)) ?? [];
    if (incarnation !== undefined && !this.#durableText(paths.incarnation).includes(`"own":"${incarnation}"`))
      this.#complain(`shows its incarnation ${incarnation} before it is durable`);
  }

  /** Checks a member that has just started. */
  started(member: Member): void {
    this.member = member;
    const intent = this.#durableText(paths.joinIntent);
    if (intent.includes(`"self":{"id":"${formatId(member.memberId)}"`) && !intent.includes('"hasWal":true'))
      this.#complain("uses its WAL, and would use the same ID again if it lost that WAL");
  }

  /** Checks a write to the witness as it is sent. */
  checkWitnessWrite(name: string, bytes: Uint8Array): void {
    const witnessId = this.member?.membership.witness?.id;
    if (witnessId === undefined || !name.startsWith(`etcd-witness-${formatId(witnessId)}/token-`)) return;

    const token = new TextDecoder().decode(bytes);
    if (!this.#durableText(paths.witnessToken).includes(token))
      this.#complain(`writes its witness token ${token} before it is durable`);
  }

  /** The loss of a whole new data directory is that of a disk, so its own name need not be durable yet. */
  #durableText(path: string): string {
    let file = this.#disk.nodeAt(dataDir);
    for (const name of path.slice(dataDir.length + 1).split("/"))
      file = file?.kind === "directory" ? file.durable.get(name) : undefined;
    if (file?.kind !== "file") return "";

    const bytes = new Uint8Array(file.sizeBytes);
    return new TextDecoder().decode(bytes.subarray(0, file.readDurable(bytes, 0)));
  }
}

/** Returns a peer port whose status responses are checked. */
export function checkedEndpoint(endpoint: PeerEndpoint, identity: DurableIdentity): PeerEndpoint {
  return {
    onStream: (request) => endpoint.onStream(request),
    onUpload: (request, body) => endpoint.onUpload(request, body),
    async onRequest(request, body) {
      const response = await endpoint.onRequest(request, body);
      if (request.path === "/cluster/status" && response.status === 200) identity.checkStatus(response.body);
      return response;
    },
  };
}

/** Returns a connector whose requests for streams are checked. */
export function checkedConnector(connector: PeerConnector, identity: DurableIdentity): PeerConnector {
  return {
    ...connector,
    openStream(url, request, events) {
      identity.checkHeaders(request.headers);
      return connector.openStream(url, request, events);
    },
  };
}

/** Makes a client of the witness check its writes, and returns it. */
export function checkedStore(store: MemoryWitnessStore, identity: DurableIdentity): MemoryWitnessStore {
  const swap = store.swap.bind(store);
  store.swap = (name, write) => {
    identity.checkWitnessWrite(name, write.bytes);
    return swap(name, write);
  };
  return store;
}
