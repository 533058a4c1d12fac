import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { freePorts } from "./free-ports.ts";
import { runProgram } from "./program.ts";

const module = new URL("./free-ports.js", import.meta.url).href;
/** A script that fakes this process's PID to compete for the same ports, and holds its ports until stdin closes. */
const rival = `
  Object.defineProperty(process, "pid", { value: ${process.pid} });
  const { freePorts } = await import("${module}");
  console.log(JSON.stringify(await freePorts(30)));
  process.stdin.resume();
`;

test("freePorts() returns ports from 10000 to 14999, and never gives the same port to two processes", async (t) => {
  const others = Array.from({ length: 2 }, () => {
    const child = spawn(process.execPath, ["--input-type=module", "--eval", rival], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    t.after(() => child.kill());
    return new Promise<number[]>((resolve) => child.stdout.once("data", (text) => resolve(JSON.parse(String(text)))));
  });
  const ports = (await Promise.all([freePorts(30), ...others])).flat();
  assert.equal(new Set(ports).size, 90);
  assert.ok(ports.every((port) => port >= 10_000 && port < 15_000));
});

test("port 10080, to which fetch and browsers refuse to connect, is never chosen", async () => {
  // With a process ID of 1, freePorts() starts searching at port 10050.
  const script = `
    Object.defineProperty(process, "pid", { value: 1 });
    const { freePorts } = await import("${module}");
    console.log(JSON.stringify(await freePorts(40)));
  `;
  const { stdout } = await runProgram(process.execPath, ["--input-type=module", "--eval", script]);

  const ports: number[] = JSON.parse(stdout);
  assert.equal(ports.length, 40);
  assert.ok(!ports.includes(10_080));
});
