/** The `member`, `cluster-health` and `backup` commands of etcdctl for the v2 API. */

import { switchFlag, textFlag } from "../cli/index.ts";
import { ExitError, type PageTls } from "../ports/index.ts";
import { goQuote } from "../text/index.ts";
import { percentEncode, type V2Client } from "./v2-client.ts";
import type { V2Command } from "./v2-command.ts";
import { type V2Session, v2ExitCodes } from "./v2-session.ts";

interface V2Member {
  readonly id: string;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
}

async function listMembers(session: V2Session, client: V2Client): Promise<readonly V2Member[]> {
  return ((await session.ask(client, { path: "/members" }, [200])) as { members: readonly V2Member[] }).members;
}

const listCommand: V2Command = {
  name: "list",
  usage: "enumerate existing cluster members",
  async run(session) {
    if (session.args.length > 0) session.refuse("No arguments accepted");
    const client = await session.client();

    const members = await listMembers(session, client);
    const leader = (await session.ask(client, { path: "/members/leader" }, [200])) as V2Member;
    for (const { id, name, peerURLs, clientURLs } of members) {
      if (name === "") session.shell.out(`${id}[unstarted]: peerURLs=${peerURLs}\n`);
      else {
        const urls = `peerURLs=${peerURLs} clientURLs=${clientURLs}`;
        session.shell.out(`${id}: name=${name} ${urls} isLeader=${id === leader.id}\n`);
      }
    }
  },
};

/** Checks a peer URL as etcdctl does before it sends a request. */
function checkPeerUrl(session: V2Session, url: string): void {
  if (!/^(https?|unixs?):\/\//.test(url)) session.refuse(`URL scheme must be http, https, unix, or unixs: ${url}`);
  if (/^https?:\/\/(\[[^\]]*\]|[^:/]*)(\/|$)/.test(url)) {
    session.refuse(`URL address does not have the form "host:port": ${url}`);
  }
}

const addCommand: V2Command = {
  name: "add",
  usage: "add a new member to the etcd cluster",
  args: "<name> <peerURL>",
  async run(session) {
    const [name, url] = session.args;
    if (name === undefined || url === undefined || session.args.length !== 2) {
      return session.refuse("Provide a name and a single member peerURL");
    }

    const client = await session.client();
    checkPeerUrl(session, url);
    const request = { path: "/members", method: "POST", json: { peerURLs: [url] } };
    const { id } = (await session.ask(client, request, [201])) as V2Member;
    session.shell.out(`Added member named ${name} with ID ${id} to cluster\n`);

    const members = await listMembers(session, client);
    const bootstrap = members.flatMap((one) =>
      one.peerURLs.map((peer) => `${one.id === id ? name : one.name}=${peer}`),
    );
    session.shell.out(`\nETCD_NAME=${goQuote(name)}\nETCD_INITIAL_CLUSTER=${goQuote(bootstrap.join(","))}\n`);
    session.shell.out('ETCD_INITIAL_CLUSTER_STATE="existing"\n');
  },
};

const removeCommand: V2Command = {
  name: "remove",
  usage: "remove an existing member from the etcd cluster",
  args: "<memberID>",
  async run(session) {
    const [id] = session.args;
    if (id === undefined || session.args.length !== 1) return session.refuse("Provide a single member ID");

    const client = await session.client();
    const members = await listMembers(session, client);

    const named = members.find(({ name }) => name === id);
    if (named !== undefined) {
      const advice = `if this is correct, please use its ID, eg:\n\tetcdctl member remove ${named.id}`;
      session.shell.err(`Found a member named ${id}; ${advice}\n`);
    }

    if (!members.some((one) => one.id === id)) {
      session.refuse(`Couldn't find a member in the cluster with an ID of ${id}.`);
    }
    await session.ask(client, { path: `/members/${id}`, method: "DELETE" }, [204, 410]);
    session.shell.out(`Removed member ${id} from cluster\n`);
  },
};

const updateCommand: V2Command = {
  name: "update",
  usage: "update an existing member in the etcd cluster",
  args: "<memberID> <peerURLs>",
  async run(session) {
    const [id, urls] = session.args;
    if (id === undefined || urls === undefined || session.args.length !== 2) {
      const form = "0xabcd http://example.com,http://example1.com";
      return session.refuse(`Provide an ID and a list of comma separated peerURL (${form})`);
    }

    const client = await session.client();
    const peerURLs = urls.split(",");
    for (const url of peerURLs) checkPeerUrl(session, url);
    await session.ask(client, { path: `/members/${percentEncode(id)}`, method: "PUT", json: { peerURLs } }, [204]);
    session.shell.out(`Updated member with ID ${id} in cluster\n`);
  },
};

const healthPauseMs = 10_000;

/**
 * Requests `/health` at each client URL of a member until one responds. Prints the result, and returns whether the
 * member is healthy.
 */
async function checkMember({ shell }: V2Session, { id, clientURLs }: V2Member, tls: PageTls): Promise<boolean> {
  if (clientURLs.length === 0) {
    shell.out(`member ${id} is unreachable: no available published client urls\n`);
    return false;
  }

  for (const url of clientURLs) {
    try {
      const { text } = await shell.fetchPage({ url: `${url}/health`, tls, timeoutMs: healthPauseMs });
      const isHealthy = String((JSON.parse(text) as { health?: unknown }).health) === "true";
      const [state, result] = isHealthy ? ["healthy", "healthy"] : ["unhealthy", "unhealthy"];
      shell.out(`member ${id} is ${state}: got ${result} result from ${url}\n`);
      return isHealthy;
    } catch (error) {
      shell.out(`failed to check the health of member ${id} on ${url}: ${(error as Error).message}\n`);
    }
  }

  shell.out(`member ${id} is unreachable: [${clientURLs.join(" ")}] are all unreachable\n`);
  return false;
}

const backupCommand: V2Command = {
  name: "backup",
  usage: "backup an etcd directory",
  flags: [
    textFlag("data-dir", "Path to the etcd data dir"),
    textFlag("wal-dir", "Path to the etcd wal dir"),
    textFlag("backup-dir", "Path to the backup dir"),
    textFlag("backup-wal-dir", "Path to the backup wal dir"),
    switchFlag("with-v3", "Backup v3 backend data"),
  ],
  async run(session) {
    const { shell, flags } = session;
    if (flags.isOn("with-v3"))
      session.refuse("--with-v3 is not supported: use `etcdctl snapshot save` to back up v3 keys");
    const names = ["data-dir", "wal-dir", "backup-dir", "backup-wal-dir"].filter((name) => flags.text(name) !== "");
    const words = names.map((name) => `--${name}=${flags.text(name)}`);
    const { code = 1 } = await shell.run([shell.besides("etcdutl"), "backup", ...words], {});
    if (code !== 0) throw new ExitError(code);
  },
};

/** The v2 commands that manage members, check their health and back up their data. */
export const v2ClusterCommands: readonly V2Command[] = [
  backupCommand,
  {
    name: "cluster-health",
    usage: "check the health of the etcd cluster",
    flags: [switchFlag("forever", "forever check the health every 10 second until CTRL+C", { short: "f" })],
    async run(session) {
      const { shell, flags } = session;
      const client = await session.client({ isSynced: false });
      const response = await client.ask({ path: "/members" }).catch((error: Error) => {
        shell.out("cluster may be unhealthy: failed to list members\n");
        return session.fail(v2ExitCodes.serverError, error);
      });

      const { members } = JSON.parse(response.text) as { members: readonly V2Member[] };
      for (;;) {
        let well = 0;
        for (const member of members) if (await checkMember(session, member, client.tls)) well++;
        const isWhole = well === members.length;
        shell.out(`cluster is ${isWhole ? "healthy" : well === 0 ? "unavailable" : "degraded"}\n`);

        if (!flags.isOn("forever")) {
          if (isWhole) return;
          throw new ExitError(v2ExitCodes.notHealthy);
        }

        shell.out("\nnext check after 10 second...\n\n");
        await shell.sleep(healthPauseMs);
      }
    },
  },
  {
    name: "member",
    usage: "member add, remove and list subcommands",
    commands: [listCommand, addCommand, removeCommand, updateCommand],
  },
];
