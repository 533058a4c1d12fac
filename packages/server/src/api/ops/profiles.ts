/**
 * `/debug/pprof/`: profiles of the running server at Go's URLs, in V8's formats. Go-only profiles (goroutines, locks,
 * trace) get an explanatory error, because tools fetch them automatically.
 */
import type { HttpRequest, HttpResponse, HttpRoute, ProfileKind, Profiler } from "../../ports/index.ts";
import { plainError, refuseMethod } from "../http/index.ts";

const prefix = "/debug/pprof";
const secondsMax = 300;

interface Profile {
  readonly kind: ProfileKind;
  readonly extension: string;
  /** The profile's duration if the request does not specify one. */
  readonly seconds: number;
  readonly about: string;
}

const profiles: Readonly<Record<string, Profile>> = {
  profile: { kind: "cpu", extension: "cpuprofile", seconds: 30, about: "CPU profile" },
  heap: {
    kind: "heap",
    extension: "heapprofile",
    seconds: 10,
    about: "heap allocations during the profile that are still live",
  },
  allocs: {
    kind: "allocations",
    extension: "heapprofile",
    seconds: 10,
    about: "all heap allocations during the profile",
  },
};

const onlyInGo: ReadonlySet<string> = new Set(["goroutine", "threadcreate", "block", "mutex", "trace", "symbol"]);

const index = `Available profiles. Only one runs at a time; ?seconds= sets its duration (at most ${secondsMax}):

${Object.entries(profiles)
  .map(([name, { seconds, about }]) => `${prefix}/${name}?seconds=${seconds}\t${about}`)
  .join("\n")}
${prefix}/cmdline\tthe command line

The profiles are in V8's format: save one as .cpuprofile or .heapprofile and open it in Chromium's developer tools, VS Code or speedscope.
"go tool pprof" does not read them.
`;

/** Returns the route that serves `/debug/pprof` and the profiles below it. */
export function createProfiles(profiler: Profiler): HttpRoute {
  return (request) => {
    const { path, method } = request;
    if (path !== prefix && !path.startsWith(`${prefix}/`)) return undefined;
    const refusal = refuseMethod(method, ["GET"]);
    if (refusal !== undefined) return refusal;

    const name = path.slice(prefix.length + 1);
    if (name === "") return text(index);
    if (name === "cmdline") return text(profiler.commandLine.join("\0"));
    if (Object.hasOwn(profiles, name)) return take(profiler, { name, ...profiles[name]! }, request);
    if (onlyInGo.has(name)) return plainError(501, `there is no ${name} profile: this server runs on Node, not on Go`);
    return plainError(404, "Unknown profile");
  };
}

async function take(
  profiler: Profiler,
  { name, kind, extension, seconds }: Profile & { readonly name: string },
  { query, signal }: HttpRequest,
): Promise<HttpResponse> {
  const asked = Number(new URLSearchParams(query).get("seconds") ?? seconds);
  if (!(asked > 0 && asked <= secondsMax)) return plainError(400, `seconds must be between 0 and ${secondsMax}`);
  const body = await profiler.take(kind, { seconds: asked, signal });
  if (body === undefined) return plainError(503, "another profile is in progress; retry when it has finished");

  const headers = {
    "Content-Type": "application/json",
    "Content-Disposition": `attachment; filename="${name}.${extension}"`,
  };
  return { status: 200, headers, body };
}

function text(body: string): HttpResponse {
  return { status: 200, headers: { "Content-Type": "text/plain; charset=utf-8" }, body };
}
