/** A real S3 server that enforces conditional writes, on loopback. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { eventually, freePorts, Program } from "../../harness/index.ts";
import { s3Environment } from "../backup/index.ts";

/** A MinIO server with one bucket. Its objects persist after `stop`. */
export interface Minio {
  readonly port: number;
  /** Returns an `s3://` witness URL whose endpoint is `port`, which is either MinIO's own port or a proxy's. */
  urlAt(port: number, prefix?: string): string;
  start(): Promise<void>;
  /** Kills the server, and waits for its exit. */
  stop(): Promise<void>;
}

/** Starts `minio` from PATH, with its data in a folder. */
export async function openMinio(dir: string): Promise<Minio> {
  const root = join(dir, "minio");
  mkdirSync(join(root, "bucket"), { recursive: true });
  const [port = 0] = await freePorts(1);
  const env = {
    PATH: process.env["PATH"],
    HOME: dir,
    MINIO_ROOT_USER: s3Environment.AWS_ACCESS_KEY_ID,
    MINIO_ROOT_PASSWORD: s3Environment.AWS_SECRET_ACCESS_KEY,
    MINIO_UPDATE: "off",
    MINIO_BROWSER: "off",
  };
  let minio: Program | undefined;
  const start = async () => {
    minio = new Program(["minio", "server", root, "--address", `127.0.0.1:${port}`], { env, outputLengthMax: 4_096 });
    if (minio.pid === 0) throw new Error("cannot run minio: put it on PATH");
    const health = `http://127.0.0.1:${port}/minio/health/cluster`;
    await eventually("minio serves", async () => (await fetch(health)).ok || undefined, 60_000);
  };
  const stop = async () => void (await minio?.kill());
  await start();
  return { port, urlAt: (at, prefix = "etcd") => `s3://bucket/${prefix}?endpoint=http://127.0.0.1:${at}`, start, stop };
}
