/**
 * Sends gRPC calls with arbitrary headers and bytes, and raw HTTP/1.1 requests. Each response is reduced to what a
 * client can observe: status, gRPC code and text, body. Used to compare two servers' refusals.
 */
import { connect, type OutgoingHttpHeaders } from "node:http2";
import { talk } from "./raw-socket.ts";

/** One gRPC call, which may be malformed in any way. */
export interface RawCall {
  readonly path: string;
  /** The bytes of the request stream, sent unchanged. */
  readonly body: Uint8Array;
  readonly headers?: OutgoingHttpHeaders;
}

/** The outcome of a call as its client sees it. */
export interface RawOutcome {
  readonly status: string;
  readonly code: string;
  readonly text: string;
}

const callTimeoutMs = 5_000;

/** Returns the message with gRPC's 5-byte prefix. The options can set an invalid flag or length. */
export function framed(message: Uint8Array, { compressed = 0, length = message.length } = {}): Buffer {
  const prefix = Buffer.alloc(5);
  prefix[0] = compressed;
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, message]);
}

/** Sends one gRPC call on a new connection, and resolves with its outcome. */
export function rawCall(port: number, { path, body, headers = {} }: RawCall): Promise<RawOutcome> {
  return new Promise((resolve) => {
    const session = connect(`http://127.0.0.1:${port}`);
    const outcome = { status: "", code: "", text: "" };
    const finish = (): void => {
      clearTimeout(timer);
      session.destroy();
      resolve({ ...outcome });
    };
    const timer = setTimeout(() => {
      outcome.status ||= "no answer";
      finish();
    }, callTimeoutMs);
    session.on("error", finish);
    const all = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers", ...headers };
    const stream = session.request(all);
    const read = (from: Record<string, unknown>): void => {
      outcome.status = String(from[":status"] ?? outcome.status);
      outcome.code = String(from["grpc-status"] ?? outcome.code);
      outcome.text = decodeText(String(from["grpc-message"] ?? outcome.text));
    };
    stream.on("response", read);
    stream.on("trailers", read);
    stream.on("error", () => {});
    stream.on("close", () => {
      if (outcome.status === "") outcome.status = `reset ${stream.rstCode}`;
      finish();
    });
    stream.resume();
    stream.end(body);
  });
}

/** Sends a raw HTTP/1.1 request, and returns the response's status line and body, without its headers. */
export async function rawHttp(port: number, request: string): Promise<RawOutcome> {
  const { bytes } = await talk(port, { pieces: [Buffer.from(request, "latin1")], listenMs: 1_500 });
  const response = bytes.toString("latin1");
  const [head = "", ...body] = response.split("\r\n\r\n");
  return { status: head.split("\r\n")[0] ?? "", code: "", text: body.join("\r\n\r\n").trim() };
}

function decodeText(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
