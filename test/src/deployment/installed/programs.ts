/**
 * Checks that user programs work with an installed package when they are type-checked, bundled, or run by test
 * frameworks.
 */
import assert from "node:assert/strict";
import { mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Project, run } from "./managers.ts";

/**
 * The subject of the tests: an installed package, the checkout that provides the compiler and the bundler, and a
 * server's endpoint.
 */
export interface Subject extends Project {
  readonly name: string;
  readonly root: string;
  readonly endpoint: string;
}

/**
 * Returns the source of a client program. It never closes its client, which checks that an idle client lets the process
 * exit.
 */
const clientProgram = ({ name, endpoint }: Subject) => `import { EtcdClient, EtcdError } from "${name}";

async function main(): Promise<void> {
  const client = new EtcdClient({ endpoints: "${endpoint}" });
  const settings = client.json<{ greeting: string }>();
  await settings.put("settings", { greeting: "hello" });
  const greeting: string | undefined = (await settings.get("settings"))?.value.greeting;
  console.log(greeting, await client.put("", "").catch((error) => error instanceof EtcdError));
}
void main();
`;

const serverProgram = `import { EtcdClient, EtcdServer } from "etcd-ts";

async function main(): Promise<void> {
  await using server = await EtcdServer.start({ listen: true });
  await new EtcdClient({ endpoints: server.urls }).put("greeting", "hello");
  const client = server.client();
  console.log((await client.get("greeting"))?.value, client instanceof EtcdClient);
}
void main();
`;
const printed = "hello true\n";

/** Compiles the programs as `.mts` and `.cts` under `module: node16`, and runs them. */
export async function checkCompiled(subject: Subject): Promise<void> {
  const programs = { client: clientProgram(subject), ...(subject.name === "etcd-ts" && { server: serverProgram }) };
  const files = Object.entries(programs).flatMap(([name, text]) =>
    ["mts", "cts"].map((ending) => ({ file: `${name}.${ending}`, text })),
  );
  for (const { file, text } of files) await writeFile(join(subject.folder, file), text);
  const compiler = join(subject.root, "node_modules/typescript/bin/tsc");
  const options = ["--strict", "--module", "node16", "--target", "es2022", "--skipDefaultLibCheck"];
  await run(subject, ["node", compiler, ...options, ...files.map(({ file }) => file)]);
  for (const { file } of files) assert.equal(await run(subject, ["node", file.replace(/ts$/, "js")]), printed, file);
}

/**
 * Bundles the programs of `checkCompiled` with esbuild. A client's bundle must be small and run without `node_modules`.
 */
export async function checkBundled(subject: Subject): Promise<void> {
  const elsewhere = await mkdtemp(join(tmpdir(), "etcd-bundled-"));
  const esbuild = [join(subject.root, "node_modules/.bin/esbuild"), "--bundle", "--platform=node", "--target=node20"];
  try {
    for (const [format, ending] of Object.entries({ esm: "mjs", cjs: "cjs" })) {
      const client = join(elsewhere, `client.${ending}`);
      await run(subject, [...esbuild, `--format=${format}`, `--outfile=${client}`, "client.mts"]);
      assert.ok((await stat(client)).size < 1_200_000, "the bundle of a client contains no server");
      assert.equal(await run({ ...subject, folder: elsewhere }, ["node", client]), printed);
      if (subject.name !== "etcd-ts") continue;
      await run(subject, [...esbuild, `--format=${format}`, `--outfile=out/server.${ending}`, "server.mts"]);
      assert.equal(await run(subject, ["node", `out/server.${ending}`]), printed);
    }
  } finally {
    await rm(elsewhere, { recursive: true });
  }
}

const fakeTimerTests = ({ name, endpoint }: Subject, framework: "vi" | "jest") => `
afterEach(() => void ${framework}.useRealTimers());

test("a client works under fake timers", async () => {
  ${framework}.useFakeTimers();
  const client = new etcd.EtcdClient({ endpoints: "${endpoint}" });
  await client.withLock("lock", () => client.put("fake", "1"));
  expect((await client.get("fake")).value).toBe("1");
  await client.close();
}, 60_000);

if (${name === "etcd-ts"}) test.each([{}, { dataDir: "${framework}.etcd" }])("so does a server with %o", async (options) => {
  ${framework}.useFakeTimers();
  const server = await etcd.EtcdServer.start(options);
  const lock = await server.client().lock("lock");
  await server.advance(60_000);
  expect(lock.isHeld).toBe(false);
  await server.client().maintenance.defragment();
  await server.stop();
}, 60_000);
`;

/** Installs Vitest and Jest with npm, and runs tests that use their fake timers. */
export async function checkTestFrameworks(subject: Subject): Promise<void> {
  const { folder, name } = subject;
  await run(subject, ["npm", "install", "--no-audit", "--ignore-scripts", "vitest@4", "jest@30"]);
  await writeFile(join(folder, "vi.test.mjs"), `import * as etcd from "${name}";${fakeTimerTests(subject, "vi")}`);
  await writeFile(join(folder, "jest.test.cjs"), `const etcd = require("${name}");${fakeTimerTests(subject, "jest")}`);
  await run(subject, ["npx", "--no", "--", "vitest", "run", "--globals", "vi.test.mjs"]);
  await run(subject, ["npx", "--no", "--", "jest", "jest.test.cjs"]);
}
