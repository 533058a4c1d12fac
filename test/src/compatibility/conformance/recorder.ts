/**
 * The commands that print and record scenarios. A set of recordings is named `grpc`, or by an HTTP dialect such as
 * `2.3`.
 */
import { defineSuite } from "../../harness/index.ts";
import { readDocument } from "./collection.ts";
import { recordGrpc } from "./grpc/play.ts";
import { type GrpcScenario, readGrpcScenarios, saveGrpcScenario } from "./grpc/scenario.ts";
import { recordHttp } from "./http/play.ts";
import { readHttpRecordings, readHttpScenarios, saveHttpRecording } from "./http/recording.ts";
import { appliesTo, type Dialect, dialects, type HttpScenario } from "./http/scenario.ts";
import { grpcFolder, httpFolder } from "./recordings.ts";
import { scenarioFlags, startGrpcServer, startHttpServer } from "./servers.ts";

/**
 * `show SET NAME` prints a scenario and its responses, one step per line, as JSON that `record` accepts. Returns the
 * exit code.
 */
export async function show([setName, name = ""]: readonly string[]): Promise<number> {
  try {
    const set = parseSet(setName);
    const { steps, ...head } =
      set === "grpc" ? findScenario(name, readGrpcScenarios(grpcFolder())) : findScenario(name, httpScenarios(set));

    const lines = steps.map((step) => JSON.stringify(step));
    const text = `${JSON.stringify(head).slice(0, -1)},"steps":[\n${lines.join(",\n")}\n]}\n`;

    // Wait for the write to finish, because the caller exits at once, which would truncate output to a pipe.
    await new Promise((resolve) => process.stdout.write(text, resolve));
    return 0;
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    return 2;
  }
}

/** `record SET NAME|FILE.json… [--exec BINARY]` plays scenarios on Go etcd and saves its responses. */
export const record = defineSuite({
  name: "record",
  options: { exec: "etcd" },
  allowPositionals: true,
  checks({ options: { exec: binary }, positionals: [setName, ...sources] }) {
    const set = parseSet(setName);
    if (sources.length === 0) throw new Error("name the scenarios or .json files to record");

    if (set === "grpc") {
      const known = readGrpcScenarios(grpcFolder());
      return sources.map((name) => ({
        name,
        needs: [binary],
        run: () => recordGrpcScenario(findScenario(name, known), binary),
      }));
    }

    const known = httpScenarios(set);
    return sources.map((name) => ({
      name,
      needs: [binary],
      run: () => recordHttpScenario(findScenario(name, known), { dialect: set, binary }),
    }));
  },
});

function parseSet(name = ""): Dialect | "grpc" {
  const sets = ["grpc", ...dialects] as const;
  const set = sets.find((each) => each === name);
  if (set === undefined) throw new Error(`the set of recordings must be one of ${sets.join(", ")}, not "${name}"`);
  return set;
}

function findScenario<Scenario extends GrpcScenario | HttpScenario>(
  source: string,
  known: readonly Scenario[],
): Scenario {
  const scenario = source.endsWith(".json")
    ? readDocument<Scenario>(source)
    : known.find(({ name }) => name === source);
  if (scenario === undefined) throw new Error(`no scenario "${source}"; "conformance --list" prints the names`);
  if (!Array.isArray(scenario.steps)) throw new Error(`${source} has no list of steps`);
  return scenario;
}

/** Returns a dialect's scenarios with their responses in `want`, followed by all scenarios without responses. */
function httpScenarios(dialect: Dialect): HttpScenario[] {
  const recorded = readHttpRecordings(httpFolder(), dialect).map(({ scenario, responses }) => ({
    ...scenario,
    steps: scenario.steps.map((step, index) => ({ ...step, want: responses.find((want) => want.step === index + 1) })),
  }));
  return [...recorded, ...readHttpScenarios(httpFolder())];
}

async function recordGrpcScenario(scenario: GrpcScenario, binary: string): Promise<string> {
  await using server = await startGrpcServer([scenario], { binary });
  const recorded = await recordGrpc(scenario, server.endpoint);

  saveGrpcScenario(grpcFolder(), recorded);
  return `${recorded.steps.filter(({ want }) => want !== undefined).length} responses`;
}

async function recordHttpScenario(
  shown: HttpScenario,
  { dialect, binary }: { dialect: Dialect; binary: string },
): Promise<string> {
  const scenario = { ...shown, steps: shown.steps.map((step) => ({ ...step, want: undefined })) };
  if (!appliesTo(scenario, dialect)) throw new Error(`"in" or "not" of ${scenario.name} excludes ${dialect}`);

  const responses = await recordHttp(scenario, {
    start: () => startHttpServer(dialect, { binary, flags: scenarioFlags(scenario, dialect) }),
    predecessor:
      scenario.follows === undefined ? undefined : findScenario(scenario.follows, readHttpScenarios(httpFolder())),
  });
  saveHttpRecording(httpFolder(), { dialect, scenario, responses });

  const lenient = responses.filter(
    ({ status, body, headers }) =>
      status === "error" || status === 0 || body === undefined || JSON.stringify([headers, body]).includes('"$any"'),
  );
  return (
    `${responses.length} responses; steps that are not compared in full: ` +
    `${lenient.map(({ step }) => step).join(", ") || "none"}`
  );
}
