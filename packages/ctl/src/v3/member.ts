/** `etcdctl member`: adds, removes, changes, promotes and lists members. */

import { services } from "@etcd-ts/client";
import { type Command, type Flag, onlyArgument, refuseArguments, switchFlag, textFlag } from "../cli/index.ts";
import { commandError, usageError } from "../ports/index.ts";
import { memberAddView, memberChangeView, memberListView } from "../print/index.ts";
import { goQuote, parseInteger } from "../text/index.ts";
import { consistencyFlag, isSerializable } from "./get.ts";
import { helpTitles } from "./help-titles.ts";
import { parsePeerUrls } from "./peer-urls.ts";
import type { Session } from "./session.ts";

const peerUrlsFlag = (which: string): Flag =>
  textFlag("peer-urls", `comma separated peer URLs for the ${which} member.`);

function memberOf(session: Session): bigint {
  const text = onlyArgument(session, "member ID is not provided");
  const read = parseInteger(text, { base: 16, signed: false });
  if (!read.ok) throw usageError(`bad member ID arg (${read.error}), expecting ID in Hex`);
  return read.value;
}

const wide = (id: bigint): string => id.toString(16).padStart(16);

const addCommand: Command<Session> = {
  use: "add <memberName> [options]",
  short: "Adds a member into the cluster",
  flags: [peerUrlsFlag("new"), switchFlag("learner", "indicates if the new member is raft learner")],
  async run(session) {
    const { args, flags, shell } = session;
    const [name] = args;
    const urls = flags.text("peer-urls");
    if (name === undefined) throw usageError("member name not provided");

    if (args.length > 1) {
      const hints = args.filter((arg) => /^http/i.test(arg)).map((arg) => `, did you mean --peer-urls=${arg}`);
      throw usageError(`too many arguments${hints.join("")}`);
    }

    if (urls === "") throw usageError("member peer urls not provided");
    const request = { peerUrls: parsePeerUrls(urls), isLearner: flags.isOn("learner") };
    const response = await session.call(services.Cluster.MemberAdd, request);
    session.show(memberAddView(response));
    if (session.format !== "simple") return;

    const members = response.members.flatMap((member) => {
      return member.peerUrls.map((url) => `${member.id === response.member?.id ? name : member.name}=${url}`);
    });
    shell.out(`\nETCD_NAME=${goQuote(name)}\nETCD_INITIAL_CLUSTER=${goQuote(members.join(","))}\n`);
    shell.out(`ETCD_INITIAL_ADVERTISE_PEER_URLS=${goQuote(urls)}\nETCD_INITIAL_CLUSTER_STATE="existing"\n`);
  },
};

async function removeMember(session: Session, id: bigint): Promise<void> {
  const method = services.Cluster.MemberRemove;
  const response = await session.call(method, { id });
  session.show(memberChangeView(method.response, response, `Member ${wide(id)} removed from`));
}

const removeCommand: Command<Session> = {
  use: "remove <memberID>",
  short: "Removes a member from the cluster",
  run: async (session) => removeMember(session, memberOf(session)),
};

const leaveCommand: Command<Session> = {
  use: "leave",
  short: "Removes the member at the endpoint from the cluster",
  long:
    "Removes the member at the one endpoint given, which then exits. " +
    "The endpoint must be the member itself, not a proxy or load balancer.",
  async run(session) {
    refuseArguments(session, "member leave takes no arguments; select the member with --endpoints");
    const { endpoints } = await session.cluster();
    if (endpoints.length !== 1)
      throw usageError(`member leave needs exactly one endpoint, got [${endpoints.join(" ")}]`);
    const { header, isLearner } = await session.call(services.Maintenance.Status, {});
    const id = header?.memberId ?? 0n;
    const advice = `send "member remove ${id.toString(16)}" to a voter`;
    if (isLearner) throw commandError(`a learner accepts no membership requests; ${advice}`);
    await removeMember(session, id);
  },
};

const updateCommand: Command<Session> = {
  use: "update <memberID> [options]",
  short: "Updates a member in the cluster",
  flags: [peerUrlsFlag("updated")],
  async run(session) {
    const id = memberOf(session);
    const urls = session.flags.text("peer-urls");
    if (urls === "") throw usageError("member peer urls not provided");
    const method = services.Cluster.MemberUpdate;
    const response = await session.call(method, { id, peerUrls: parsePeerUrls(urls) });
    session.show(memberChangeView(method.response, response, `Member ${wide(id)} updated in`));
  },
};

const listCommand: Command<Session> = {
  use: "list",
  short: "Lists all members in the cluster",
  long:
    "Lists the members. With --write-out=simple, each line lists: " +
    "ID, status, name, peer URLs, client URLs, is learner.",
  flags: [consistencyFlag],
  async run(session) {
    const request = { linearizable: !isSerializable(session.flags) };
    session.show(memberListView(await session.call(services.Cluster.MemberList, request)));
  },
};

const promoteCommand: Command<Session> = {
  use: "promote <memberID>",
  short: "Promotes a non-voting member in the cluster",
  async run(session) {
    const id = memberOf(session);
    const method = services.Cluster.MemberPromote;
    const response = await session.call(method, { id });
    session.show(memberChangeView(method.response, response, `Member ${wide(id)} promoted in`));
  },
};

/** Defines the command `etcdctl member`. */
export const memberCommand: Command<Session> = {
  use: "member <subcommand>",
  short: "Membership related commands. Use `etcdctl member --help` to see subcommands",
  long: "Membership related commands",
  group: helpTitles.cluster,
  commands: [addCommand, removeCommand, leaveCommand, updateCommand, listCommand, promoteCommand],
};
