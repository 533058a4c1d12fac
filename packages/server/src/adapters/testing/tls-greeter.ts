/** A TLS listener that greets whoever it admits, and somebody who connects to it. */
import { type AddressInfo, createServer } from "node:net";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { type LogFields, silentLogger, type TlsConfig } from "../../ports/index.ts";
import { FakeClock } from "../../testing/index.ts";
import { TlsAcceptor, type TlsAcceptorOptions } from "../tls/tls-acceptor.ts";
import { openTlsMaterial, type TlsMaterial } from "../tls/tls-material.ts";

/** TLS with nothing but its defaults; tests name the files. */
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

/** A listener on a free port of this machine. */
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

/** Starts one; its clock stands still in the middle of 2026 unless a test moves it. */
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

/** The outcome of connecting: the greeting, or an empty text where the listener did not admit the client. */
export interface Greeted {
  readonly said: string;
  readonly socket: TLSSocket;
  /** The serial number of the listener's certificate. */
  readonly serial: string;
  /** Resolves to the session to take up later; the listener sends it behind its greeting. */
  readonly session: Promise<Buffer>;
}

/** Connects to a port of this machine, as `localhost`; whoever calls destroys the socket. */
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
