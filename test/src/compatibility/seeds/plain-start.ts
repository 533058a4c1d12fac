/** The commands of the documents against one server, started as `npm start` starts it without arguments. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { binFolder } from "../../harness/index.ts";
import { singleMachineChapters } from "./api-0-4.ts";
import { type ApiDocument, type Chapter, given, type Run, type Start, type Step } from "./step.ts";

const url = "http://127.0.0.1:4001";
const admin = "http://127.0.0.1:7001";
/** The v2 index of a new member's first write. */
const firstIndex = 4;
const lock = `${url}/mod/v2/lock/job`;

/** The part of `npm start` that follows the build. */
const script = 'require(process.argv[1])("etcd", { isNpmStart: true })';
const start: Start = {
  start: `'${process.execPath}' -e '${script}' '${join(binFolder, "launch.cjs")}'`,
  as: "etcd",
  url,
};

/** Returns a chapter of the 0.4 document on this server, whose first v2 index is one higher. */
function onPlainStart({ title, shift = 0, steps }: Chapter): Chapter {
  const [, ...rest] = steps;
  const isReachable = rest.some((step) => "index" in step && step.index >= firstIndex);
  if (isReachable) return { title, shift, steps: [start, ...rest] };
  return { title, shift: shift + 1, steps: [start, ...rest.filter((step) => !("index" in step)).map(withNextIndex)] };
}

/** Raises a step's expected `X-Etcd-Index` by one. A chapter's `shift` applies only to bodies. */
function withNextIndex(step: Step): Step {
  if (!("headers" in step)) return step;

  const index = step.headers["X-Etcd-Index"];
  return typeof index === "string"
    ? { ...step, headers: { ...step.headers, "X-Etcd-Index": String(Number(index) + 1) } }
    : step;
}

const missingLock = (args: string): Run => ({ run: `curl ${args}`, status: 404, text: /"errorCode":100/ });

const generations: Chapter = {
  title: "All generations",
  steps: [
    start,
    { run: `curl -L ${url}/v1/keys/session -d value=ann`, status: 200, text: /"newKey":true/ },
    { run: "curl http://127.0.0.1:2379/v2/keys/session", status: 200, text: /"value":"ann"/ },
    { run: `curl http://127.0.0.1:2379/v3/kv/put -d '{"key": "eA=="}'`, status: 200, text: /"revision":"2"/ },
    { run: `curl ${url}/v2/machines`, text: url },
    { run: `curl ${url}/v2/leader`, text: admin },
    { run: `curl ${url}/v2/members`, status: 200, text: /"clientURLs":\["http:..localhost:2379"\]/ },
    { run: `curl ${url}/v2/keys/session -XPUT -d refresh=true -d ttl=60`, status: 200, text: /"value":"ann"/ },

    missingLock(`${lock} -XPUT -d value=nobody -d ttl=20`),
    { run: `curl ${lock} -d ttl=60`, status: 200, text: /^\d+$/ },
    missingLock(`${lock} -XPUT -d index=999 -d ttl=20`),
    missingLock(`${lock}?index=999 -XDELETE`),
    missingLock(`${url}/mod/v2/leader/web?name=nobody -XDELETE`),
    { run: "curl http://127.0.0.1:2379/mod/v2/lock/job", status: 404 },

    { run: `curl ${admin}/v2/admin/config -XPUT -d '{"activeSize":5}'`, status: 200, text: /"activeSize":5/ },
    {
      run: `curl ${admin}/v2/admin/config -XPUT -d '{}' -H 'Host: example.com' -H 'Origin: http://example.com'`,
      status: 421,
    },
    { run: `curl ${admin}/join -XPUT -d '{"name":"b","raftURL":"http://127.0.0.1:7002"}'`, status: 403 },
    { run: `curl ${admin}/v2/admin/machines/default -XDELETE`, status: 500 },
    {
      run: `curl ${admin}/v2/admin/machines`,
      json: [{ name: "default", state: "leader", clientURL: url, peerURL: admin }],
    },

    ...given(
      `curl http://127.0.0.1:2379/v3/auth/user/add -d '{"name": "root", "password": "secret"}'`,
      `curl http://127.0.0.1:2379/v3/auth/user/grant -d '{"user": "root", "role": "root"}'`,
      "curl http://127.0.0.1:2379/v3/auth/enable -d {}",
    ),
    { run: `curl ${url}/v1/keys/session`, status: 401 },
    { run: `curl ${lock}`, status: 401 },
    { run: `curl ${url}/v2/members`, status: 401 },
    { run: `curl ${url}/v2/keys/session -XPUT -d refresh=true -d ttl=60`, status: 401 },
    { run: `curl ${admin}/v2/admin/config -XPUT -d '{}'`, status: 401 },
  ],
};

const readmeTable: Chapter = {
  title: "The README's table of generations",
  steps: [start, ...given(...readFileSync(join(binFolder, "../README.md"), "utf8").match(/(?<=\| `)curl [^`]+/g)!)],
};

const takenPorts: Chapter = {
  title: "The ports of 0.4 are taken",
  steps: [
    { start: "./etcd --compat 0.3 -name old -data-dir old", as: "old", url },
    { ...start, url: "http://127.0.0.1:2379" },
    { run: "curl http://127.0.0.1:2379/v2/keys/message -XPUT -d value=hello", status: 201 },
    { run: `curl ${url}/version`, text: /0\.3/ },
  ],
};

/** The chapters of the 0.4 document that need one machine, and the other generations beside them. */
export const plainStart: ApiDocument = {
  name: "npm start",
  chapters: [...singleMachineChapters.map(onPlainStart), generations, readmeTable, takenPorts],
};
