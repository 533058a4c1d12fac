/**
 * The noisy clients, as a child process: one lists a prefix in a loop on many connections, the other opens watches from
 * the first revision and never reads them. They discard what they receive. On a message from the parent, they report
 * and exit.
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { RangeRequest, services, WatchCreateRequest, WatchRequest } from "@etcd-ts/proto";

/** The targets and the size of the noisy clients' load. */
export interface NeighbourPlan {
  readonly endpoints: readonly string[];
  readonly listConnections: number;
  readonly watchConnections: number;
  readonly watchesPerConnection: number;
}

/** The totals of what the noisy clients received. */
export interface NeighbourReport {
  lists: number;
  bytes: number;
  /** Map from an error message to the number of calls that failed with it. */
  readonly errors: Record<string, number>;
}

const plan = JSON.parse(process.argv[2]!) as NeighbourPlan;
const report: NeighbourReport = { lists: 0, bytes: 0, errors: {} };
const windowBytes = 4 * 1024 * 1024;
const retryMs = 100;
const allKeys = { key: Buffer.from("/"), rangeEnd: Buffer.from("0") };

function open(index: number): ClientHttp2Session {
  const endpoint = plan.endpoints[index % plan.endpoints.length];
  const session = connect(`http://${endpoint}`, { maxSessionMemory: 1024 });
  session.on("connect", () => session.setLocalWindowSize(4 * windowBytes));
  // A session's error is also emitted on its streams, which report it.
  session.on("error", () => {});
  return session;
}

function call(session: ClientHttp2Session, path: string, message: Uint8Array): ClientHttp2Stream {
  const stream = session.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  stream.write(Buffer.concat([prefix, message]));
  const count = (error: string) => {
    report.errors[error] = (report.errors[error] ?? 0) + 1;
  };
  for (const event of ["response", "trailers"]) {
    stream.on(event, (headers: Record<string, string | undefined>) => {
      const { "grpc-status": code = "0", "grpc-message": text = "" } = headers;
      if (code !== "0") count(`code ${code}: ${decodeURIComponent(text)}`);
    });
  }
  stream.on("error", (error) => count(error.message));
  return stream;
}

function list(session: ClientHttp2Session): void {
  if (session.destroyed || session.closed) return;
  const stream = call(session, services.KV.Range.path, RangeRequest.encode(RangeRequest.create(allKeys)));
  let isComplete = false;
  stream.end();
  stream.on("data", (chunk: Buffer) => {
    report.bytes += chunk.length;
  });
  stream.on("trailers", (headers) => {
    isComplete = headers["grpc-status"] === "0";
    if (isComplete) report.lists++;
  });
  stream.on("close", () => setTimeout(() => list(session), isComplete ? 0 : retryMs));
}

for (let i = 0; i < plan.listConnections; i++) {
  const session = open(i);
  session.settings({ initialWindowSize: windowBytes });
  list(session);
}
const createRequest = WatchCreateRequest.create({ ...allKeys, startRevision: 1 });
const watch = WatchRequest.encode(WatchRequest.create({ createRequest }));
for (let i = 0; i < plan.watchConnections; i++) {
  const session = open(i);
  for (let n = 0; n < plan.watchesPerConnection; n++) call(session, services.Watch.Watch.path, watch).pause();
}
process.on("message", () => process.send!(report, () => process.exit(0)));
// After 500 ms the requests are in flight, so the parent can lower this process's priority and start measuring.
setTimeout(() => process.send!("started"), 500);
process.on("disconnect", () => process.exit(0));
