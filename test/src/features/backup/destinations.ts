/**
 * The backup destinations that the suite uses: a folder, and a real S3 server on loopback. Each can be stopped and
 * started to simulate an outage.
 */
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually, freePorts, Program } from "../../harness/index.ts";

/** A backup destination for tests. `stop` begins an outage, and `start` ends it. */
export interface Destination {
  readonly url: string;
  /** The local folder that holds the objects. */
  readonly folder: string;
  stop(): Promise<void>;
  start(): Promise<void>;
}

/** Environment variables with the test S3 server's credentials. They also disable the EC2 metadata service. */
export const s3Environment = {
  AWS_ACCESS_KEY_ID: "test-access-key",
  AWS_SECRET_ACCESS_KEY: "test-secret-key",
  AWS_EC2_METADATA_DISABLED: "true",
} as const;

/** Replaces all AWS settings of this process and its children with `s3Environment`. */
export function useTestCredentials(): void {
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) delete process.env[name];
  Object.assign(process.env, s3Environment);
}

/** Returns a destination that is a local folder behind a symbolic link. During an outage the link points at a file. */
export async function openFolder(dir: string): Promise<Destination> {
  const folder = join(dir, "objects");
  const link = join(dir, "mount");
  const file = join(dir, "file");
  mkdirSync(folder);
  writeFileSync(file, "");
  const pointAt = async (target: string) => {
    symlinkSync(target, `${link}.new`);
    renameSync(`${link}.new`, link);
  };
  await pointAt(folder);
  return { url: `file://${link}`, folder, stop: () => pointAt(file), start: () => pointAt(folder) };
}

/** Returns an S3 destination served by `rclone serve s3` from PATH. `stop` kills rclone. */
export async function openS3(dir: string): Promise<Destination> {
  const root = join(dir, "s3");
  mkdirSync(join(root, "bucket"), { recursive: true });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const key = `${s3Environment.AWS_ACCESS_KEY_ID},${s3Environment.AWS_SECRET_ACCESS_KEY}`;
  let rclone: Program | undefined;
  const start = async () => {
    rclone = new Program(["rclone", "serve", "s3", root, "--addr", address, "--auth-key", key, "--config", ""], {
      outputLengthMax: 4_096,
    });
    if (rclone.pid === 0) throw new Error("cannot run rclone: put it on PATH");
    await eventually("rclone serves", async () => (await fetch(`http://${address}/`)).arrayBuffer());
  };
  const stop = async () => void (await rclone?.kill());
  await start();
  return { url: `s3://bucket/etcd?endpoint=http://${address}`, folder: join(root, "bucket/etcd"), start, stop };
}
