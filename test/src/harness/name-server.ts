/**
 * A DNS server on loopback that serves only SRV records (RFC 1035, RFC 2782), for tests of service discovery. Names
 * without records, and queries for other record types, get NXDOMAIN.
 */
import { createSocket, type Socket } from "node:dgram";
import type { AddressInfo } from "node:net";

const srvType = 33;
const nameError = 3;
/** The DNS flags of a response, with recursion desired and available. */
const answerFlags = 0x8180;

/** Target of an SRV record: host and port. */
export interface Service {
  readonly host: string;
  readonly port: number;
}

/** A DNS server that serves the given SRV records on loopback. */
export class NameServer {
  readonly #socket: Socket;
  readonly #services: ReadonlyMap<string, readonly Service[]>;
  /** The names that were queried, in order. */
  readonly asked: string[] = [];

  private constructor(services: ReadonlyMap<string, readonly Service[]>) {
    this.#services = services;
    this.#socket = createSocket("udp4", (request, { port, address }) =>
      this.#socket.send(this.#answerTo(request), port, address),
    );
  }

  /** Starts a DNS server on a free port. `services` maps each name to its SRV targets. */
  static async open(services: Readonly<Record<string, readonly Service[]>>): Promise<NameServer> {
    const server = new NameServer(new Map(Object.entries(services)));
    await new Promise<void>((resolve) => server.#socket.bind(0, "127.0.0.1", resolve));
    return server;
  }

  /** Address of the name server: host and port. */
  get address(): string {
    return `127.0.0.1:${(this.#socket.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#socket.close();
  }

  #answerTo(request: Buffer): Buffer {
    const { name, end } = readName(request);
    this.asked.push(name);
    const isSrv = request.readUInt16BE(end) === srvType;
    const records = (isSrv ? this.#services.get(name) : undefined) ?? [];
    const head = Buffer.alloc(12);
    request.copy(head, 0, 0, 2);
    head.writeUInt16BE(answerFlags | (records.length > 0 ? 0 : nameError), 2);
    head.writeUInt16BE(1, 4);
    head.writeUInt16BE(records.length, 6);
    return Buffer.concat([head, request.subarray(12, end + 4), ...records.map(srvRecord)]);
  }
}

function readName(request: Buffer): { name: string; end: number } {
  const labels: string[] = [];
  let at = 12;
  for (let size = request[at]!; size > 0; size = request[at]!) {
    labels.push(request.toString("latin1", at + 1, at + 1 + size));
    at += 1 + size;
  }
  return { name: labels.join("."), end: at + 1 };
}

function srvRecord({ host, port }: Service): Buffer {
  const labels = host.split(".").map((label) => Buffer.concat([Buffer.from([label.length]), Buffer.from(label)]));
  const target = Buffer.concat([...labels, Buffer.alloc(1)]);
  const fixed = Buffer.alloc(18);
  // The 16-bit fields are a pointer to the question's name, type, class, TTL in two halves, length, priority, weight
  // and port.
  for (const [i, value] of [0xc00c, srvType, 1, 0, 60, 6 + target.length, 0, 0, port].entries())
    fixed.writeUInt16BE(value, 2 * i);
  return Buffer.concat([fixed, target]);
}
