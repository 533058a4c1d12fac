/**
 * `npm run bench -- page`: measures the main tables of docs/performance.md, and writes them and the chart. See
 * bench/README.md.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { positive, runCommand } from "../../measuring/command.ts";
import { replaceSection } from "./page-sections.ts";
import { chartFile, type SectionOptions, sections, sectionsNamed } from "./sections.ts";

const defaultPage = fileURLToPath(new URL("../../../../docs/performance.md", import.meta.url));

/** Runs the command and returns its exit code. `ours` is the server to measure. */
export function main(args: string[], ours: string): Promise<number> {
  return runCommand(async () => {
    const { values } = parseArgs({
      args,
      options: {
        etcd: { type: "string", default: "etcd" },
        only: { type: "string", default: Object.keys(sections).join(",") },
        rounds: { type: "string", default: "5" },
        scale: { type: "string", default: "1" },
        page: { type: "string", default: defaultPage },
      },
    });
    const options = {
      binaries: { ours, etcd: values.etcd },
      rounds: positive("--rounds", values.rounds),
      scale: positive("--scale", values.scale),
    };

    // Bad arguments must fail now, not after minutes of measuring.
    const names = sectionsNamed(values.only);
    for (const name of names) replaceSection(readFileSync(values.page, "utf8"), { name, content: "" });
    const setup = describeSetup(values.etcd);

    const failed: string[] = [];
    for (const name of names) {
      await writeSection(name, { ...options, page: values.page, setup }).catch((error) => {
        console.error(`${name}: ${error}`);
        failed.push(name);
      });
    }
    if (failed.length > 0) throw new Error(`some sections are unchanged; measure them with --only ${failed.join(",")}`);
  });
}

/** Measures one section, prints it and writes it to the page. */
async function writeSection(name: string, options: SectionOptions & { page: string; setup: string }): Promise<void> {
  const { page, setup } = options;
  console.error(`measuring ${name}`);
  const { blocks, method, chart } = await sections[name]!(options);

  const content = [...blocks, `${method}, on ${setup}.`].join("\n\n");
  console.log(`\n${content}\n`);
  if (chart !== undefined) writeFileSync(join(dirname(page), chartFile), chart);
  writeFileSync(page, replaceSection(readFileSync(page, "utf8"), { name, content }));
}

/**
 * Returns a description of the machine and of the Node and etcd versions. The Node version is that of the `node` on the
 * PATH, which runs the members.
 */
function describeSetup(etcd: string): string {
  const versionOf = (program: string) =>
    /\d+\.\d+\.\d+\S*/.exec(execFileSync(program, ["--version"], { encoding: "utf8" }))?.[0];
  const cores = cpus();
  const machine = `${cores.length} cores (${cores[0]?.model.trim()}) and ${Math.round(totalmem() / 2 ** 30)} GiB`;

  return `${machine}, with Node ${versionOf("node")} and etcd ${versionOf(etcd)}`;
}
