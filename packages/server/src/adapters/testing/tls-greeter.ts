/** Test helpers: a TLS listener that sends a greeting to every accepted client, and a client for it. */
import { type AddressInfo, createServer } from "node:net";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { type LogFields, silentLogger, type TlsConfig } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { TlsAcceptor, type TlsAcceptorOptions } from "../tls/tls-acceptor.ts";
import { openTlsMaterial, type TlsMaterial } from "../tls/tls-material.ts";

/** A default TLS configuration, to which tests add file paths. */
export const plainTls: TlsConfig = {
  certFile: "",
  keyFile: "",
  clientCertFile: "",
  clientKeyFile: "",
  trustedCaFile: "",
  crlFile: "",
  clientCertAuth: false,
  allowedHostnames: [],
  allowedCommonNames: [],
  autoTls: false,
  selfSignedValidityYears: 1,
  cipherSuites: [],
  minVersion: "TLSv1.2",
  maxVersion: "TLSv1.3",
  fixturesDir: "",
};

/** A line of the log: the message, then its fields. */
export type Told = readonly [message: string, fields: LogFields];

/** A test listener on a free loopback port. */
export interface Greeter {
  readonly port: number;
  readonly clock: FakeClock;
  readonly material: TlsMaterial;
  readonly acceptor: TlsAcceptor;
  readonly admitted: readonly TLSSocket[];
  /** Warnings in the order they were logged. */
  readonly told: readonly Told[];
  close(): void;
}

/** Starts a test listener. Its fake clock stays at 2026-07-01 unless a test advances it. */
export async function openGreeter(config: TlsConfig, options: Partial<TlsAcceptorOptions> = {}): Promise<Greeter> {
  const clock = new FakeClock({ wallMs: Date.UTC(2026, 6, 1) });
  const told: Told[] = [];
  const log = { ...silentLogger, warn: (text: string, fields: LogFields = {}) => void told.push([text, fields]) };
  const material = await openTlsMaterial({ config, hosts: ["localhost"], clock, log });
  if (material === undefined) throw new Error("a greeter needs a certificate");
  const admitted: TLSSocket[] = [];
  const onConnection = (socket: TLSSocket) => {
    admitted.push(socket);
    socket.on("error", () => {});
    socket.write("hello");
  };
  const acceptor = new TlsAcceptor({ material, clock, log, side: "client", onConnection, ...options });
  const listener = createServer((socket) => acceptor.accept(socket));
  await new Promise<void>((done) => listener.listen(0, "127.0.0.1", done));
  const close = () => {
    listener.close();
    for (const socket of admitted) socket.destroy();
  };
  return { port: (listener.address() as AddressInfo).port, clock, material, acceptor, admitted, told, close };
}

/** The result of connecting. `said` is the greeting, or empty if the listener rejected the client. */
export interface Greeted {
  readonly said: string;
  readonly socket: TLSSocket;
  /** The serial number of the listener's certificate. */
  readonly serial: string;
  /** Resolves to the TLS session for later resumption. The listener sends it after the greeting. */
  readonly session: Promise<Buffer>;
}

/** Connects to a loopback port with the server name `localhost`. The caller must destroy the socket. */
export function greet(port: number, options: ConnectionOptions): Promise<Greeted> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1", servername: "localhost", ...options });
    let serial = "";
    const session = new Promise<Buffer>((done) => socket.once("session", done));
    socket.on("secureConnect", () => {
      serial = socket.getPeerCertificate().serialNumber;
    });
    socket.on("data", (bytes: Buffer) => resolve({ said: bytes.toString(), socket, serial, session }));
    socket.on("error", () => {});
    socket.on("close", () => resolve({ said: "", socket, serial, session }));
  });
}
