/** Checks that the standalone output of Next.js runs the embedded server, on a database that Drizzle manages. */
import assert from "node:assert/strict";
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createProject, run } from "../../deployment/installed/index.ts";
import { eventually, freePorts, PostgresProcess, Program, type Resources } from "../../harness/index.ts";

const packages = ["next@16", "react@19", "react-dom@19", "drizzle-orm", "drizzle-kit", "pg"];
const files = {
  "next.config.mjs": 'export default { output: "standalone", serverExternalPackages: ["etcd-ts"] };',
  "drizzle.config.js": `export default {
    dialect: "postgresql", schema: "./schema.js", dbCredentials: { url: process.env.DATABASE_URL } };`,
  "schema.js": `import { pgTable, text } from "drizzle-orm/pg-core";
    export const runs = pgTable("runs", { key: text("key") });`,
  "app/job/route.js": `import { drizzle } from "drizzle-orm/node-postgres";
    import { EtcdServer } from "etcd-ts";
    import { runs } from "../../schema.js";

    export const dynamic = "force-dynamic";
    export async function GET() {
      const server = await EtcdServer.start({ postgres: process.env.DATABASE_URL, schema: "etcd" });
      await server.client().put("config", "x".repeat(2000));
      const claim = await server.client().claimTick("report", 1);
      if (claim) await drizzle(process.env.DATABASE_URL).insert(runs).values({ key: claim.key });
      await server.stop();
      return new Response("done");
    }`,
};

/** Builds the service with each bundler, and runs it outside its project. A tick must run once across the two. */
export async function checkNextJs({ dir, defer }: Resources, tarball: string): Promise<void> {
  const postgres = await PostgresProcess.start({ fsync: "off" });
  defer(() => postgres.stop());

  const { folder, env } = await createProject(join(dir, "project"));
  const settings = { DATABASE_URL: postgres.url(), NEXT_TELEMETRY_DISABLED: "1", HOSTNAME: "127.0.0.1" };
  const project = { folder, env: { ...env, ...settings } };
  const npx = (...command: string[]) => run(project, ["npx", "--no", "--", ...command]);
  mkdirSync(join(folder, "app/job"), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);

  await run(project, ["npm", "install", "--no-audit", "--ignore-scripts", tarball, ...packages]);
  await npx("drizzle-kit", "generate");
  await npx("drizzle-kit", "migrate");

  for (const bundler of ["turbopack", "webpack"]) {
    await npx("next", "build", `--${bundler}`);
    renameSync(join(folder, ".next/standalone"), join(dir, bundler));

    const [port] = await freePorts(1);
    const service = new Program([process.execPath, join(dir, bundler, "server.js")], {
      env: { ...settings, PORT: String(port) },
    });
    defer(() => service.kill());
    const response = await eventually("the service responds", () => fetch(`http://127.0.0.1:${port}/job`));
    assert.equal(await response.text(), "done", service.output);
    await npx("drizzle-kit", "push", "--force");
  }

  assert.deepEqual(await postgres.query("SELECT key FROM runs"), [{ key: "report@1" }]);
}
