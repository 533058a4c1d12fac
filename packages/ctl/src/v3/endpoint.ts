/** `etcdctl endpoint`: the health, status and key hashes of the members at the endpoints. */

import { EtcdError, services } from "@etcd-ts/client";
import type { MethodInfo } from "@etcd-ts/proto";
import { formatGoDuration } from "@etcd-ts/proto";
import { type Command, type Flag, numberFlag, switchFlag } from "../cli/index.ts";
import { commandError, ExitError, exitCodes } from "../ports/index.ts";
import { type EndpointHealth, hashKvView, healthView, type OfEndpoint, statusView } from "../print/index.ts";
import { bytesOf } from "../text/index.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/** The flag that selects all members instead of the endpoints given. */
export const clusterFlag: Flag = switchFlag("cluster", "use all endpoints from the cluster member list");

/** Returns the endpoints to query: those given, or with `--cluster` those that the members advertise. */
export async function endpointsOf(session: Session): Promise<readonly string[]> {
  const { endpoints } = await session.cluster();
  if (!session.flags.isOn("cluster")) return endpoints;
  try {
    const client = await session.client();
    const { members } = await client.call(
      services.Cluster.MemberList,
      { linearizable: true },
      { timeoutMs: session.timeoutMs },
    );
    return members.flatMap(({ clientUrls }) => clientUrls);
  } catch (error) {
    const reason = session.reasonOf(error);
    throw commandError(`failed to fetch endpoints from etcd cluster member list: ${reason}`);
  }
}

const alarmNames = ["UNKNOWN", "NOSPACE", "CORRUPT"];

/** Checks an endpoint with a linearizable read, which needs a quorum, and lists its alarms. */
async function checkHealth(session: Session, endpoint: string): Promise<EndpointHealth> {
  const client = await session.client();
  const begin = session.shell.elapsedMs();

  const options = { endpoint, timeoutMs: session.timeoutMs };
  const took = (): string => formatGoDuration(session.shell.elapsedMs() - begin);
  try {
    await client.call(services.KV.Range, { key: bytesOf("health") }, options);
  } catch (error) {
    // A permission error is still a response from a working cluster.
    const isAnswered = error instanceof EtcdError && error.code === "permissionDenied";
    if (!isAnswered) return { endpoint, health: false, took: took(), error: session.reasonOf(error) };
  }

  const time = took();
  try {
    const { alarms } = await client.call(services.Maintenance.Alarm, {}, options);
    const names = alarms.map(({ alarm }) => `${alarmNames[alarm] ?? "UNKNOWN"} `).join("");
    return { endpoint, health: names === "", took: time, error: names === "" ? "" : `Active Alarm(s): ${names}` };
  } catch {
    return { endpoint, health: false, took: time, error: "Unable to fetch the alarm list" };
  }
}

const healthCommand: Command<Session> = {
  use: "health",
  short: "Checks the healthiness of endpoints specified in `--endpoints` flag",
  async run(session) {
    const list = await Promise.all((await endpointsOf(session)).map((endpoint) => checkHealth(session, endpoint)));
    session.show(healthView(list));

    const ill = list.filter(({ error }) => error !== "");
    if (session.format === "simple") {
      for (const { endpoint, error } of ill) {
        session.shell.err(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`);
      }
    }

    if (ill.length > 0) throw commandError("unhealthy cluster");
  },
};

/** Sends the same request to every endpoint, and reports on stderr those at which it failed. */
async function callEach<Request, Response>(
  session: Session,
  {
    method,
    request,
    what,
  }: { readonly method: MethodInfo<Request, Response>; readonly request: Partial<Request>; readonly what: string },
): Promise<{ readonly list: OfEndpoint<Response>[]; readonly failure: string | undefined }> {
  const list: OfEndpoint<Response>[] = [];
  let failure: string | undefined;
  const client = await session.client();
  for (const endpoint of await endpointsOf(session)) {
    try {
      list.push({ endpoint, response: await client.call(method, request, { endpoint, timeoutMs: session.timeoutMs }) });
    } catch (error) {
      failure = session.reasonOf(error);
      session.shell.err(`Failed to get the ${what} of endpoint ${endpoint} (${failure})\n`);
    }
  }

  return { list, failure };
}

const statusCommand: Command<Session> = {
  use: "status",
  short: "Prints out the status of endpoints specified in `--endpoints` flag",
  long:
    "Prints the status of each endpoint. With --write-out=simple, each line lists: " +
    "endpoint, ID, version, storage version, db size, size in use, percentage not in use, quota, is leader, " +
    "is learner, raft term, raft index, raft applied index, errors, downgrade target version, downgrade enabled.",
  async run(session) {
    const { list, failure } = await callEach(session, {
      method: services.Maintenance.Status,
      request: {},
      what: "status",
    });
    session.show(statusView(list));
    if (failure !== undefined) throw new ExitError(exitCodes.error);
  },
};

const hashKvCommand: Command<Session> = {
  use: "hashkv",
  short: "Prints the KV history hash for each endpoint in --endpoints",
  commonFlags: [numberFlag("rev", "maximum revision to hash (default: latest revision)")],
  async run(session) {
    const request = { revision: session.flags.number("rev") };
    const { list, failure } = await callEach(session, { method: services.Maintenance.HashKV, request, what: "hash" });
    session.show(hashKvView(list));
    if (failure !== undefined) throw commandError(failure);
  },
};

/** Defines the command `etcdctl endpoint`. */
export const endpointCommand: Command<Session> = {
  use: "endpoint <subcommand>",
  short: "Endpoint related commands. Use `etcdctl endpoint --help` to see subcommands",
  long: "Endpoint related commands",
  group: helpTitles.cluster,
  commonFlags: [clusterFlag],
  commands: [healthCommand, statusCommand, hashKvCommand],
};
