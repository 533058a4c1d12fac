/** The maintenance commands: `etcdctl alarm`, `compaction`, `defrag`, `move-leader` and `downgrade`. */

import { services } from "@etcd-ts/client";
import { AlarmAction, type AlarmMember, DowngradeAction, formatGoDuration } from "@etcd-ts/proto";
import { type Command, onlyArgument, refuseArguments, switchFlag } from "../cli/index.ts";
import { commandError, ExitError, exitCodes, usageError } from "../ports/index.ts";
import { alarmView, downgradeView, moveLeaderView } from "../print/index.ts";
import { clampInteger, parseInteger } from "../text/index.ts";
import { clusterFlag, endpointsOf } from "./endpoint.ts";
import { helpTitles } from "./help-titles.ts";
import { ProgressLine } from "./progress-line.ts";
import type { Session } from "./session.ts";

const { Maintenance } = services;

/** Defines the command `etcdctl alarm`. */
export const alarmCommand: Command<Session> = {
  use: "alarm <subcommand>",
  short: "Alarm related commands. Use `etcdctl alarm --help` to see subcommands",
  long: "Alarm related commands",
  group: helpTitles.cluster,
  commands: [
    {
      use: "disarm",
      short: "Disarms all alarms",
      async run(session) {
        refuseArguments(session, "alarm disarm command accepts no arguments");
        const { alarms } = await session.call(Maintenance.Alarm, { action: AlarmAction.GET });
        const disarmed: AlarmMember[] = [];
        for (const { memberId, alarm } of alarms) {
          const response = await session.call(Maintenance.Alarm, { action: AlarmAction.DEACTIVATE, memberId, alarm });
          disarmed.push(...response.alarms);
        }
        session.show(alarmView(Maintenance.Alarm.response.create({ alarms: disarmed })));
      },
    },
    {
      use: "list",
      short: "Lists all alarms",
      async run(session) {
        refuseArguments(session, "alarm list command accepts no arguments");
        session.show(alarmView(await session.call(Maintenance.Alarm, { action: AlarmAction.GET })));
      },
    },
  ],
};

/** Defines the command `etcdctl compaction`. */
export const compactionCommand: Command<Session> = {
  use: "compaction [options] <revision>",
  short: "Compacts the event history in etcd",
  group: helpTitles.keys,
  flags: [switchFlag("physical", "'true' to wait for compaction to physically remove all old revisions")],
  async run(session) {
    const text = onlyArgument(session, "compaction command needs 1 argument");
    const revision = parseInteger(text, { base: 10, signed: true });
    if (!revision.ok) throw commandError(revision.error);
    await session.call(services.KV.Compact, {
      revision: clampInteger(revision.value),
      physical: session.flags.isOn("physical"),
    });
    session.shell.out(`compacted revision ${revision.value}\n`);
  },
};

/** Defines the command `etcdctl defrag`. */
export const defragCommand: Command<Session> = {
  use: "defrag",
  short: "Defragments the storage of the etcd members with given endpoints",
  group: helpTitles.cluster,
  commonFlags: [clusterFlag],
  elsewhere: { command: "etcdutl defrag", words: "--data-dir" },
  async run(session) {
    const { shell } = session;
    const client = await session.client();
    const endpoints = await endpointsOf(session);
    let failures = 0;
    for (const [done, endpoint] of endpoints.entries()) {
      const line = new ProgressLine(shell, { title: `defragmenting ${endpoint}, members done:` });
      line.update({ done, total: endpoints.length });
      const begin = shell.elapsedMs();

      const took = (): string => formatGoDuration(shell.elapsedMs() - begin);
      try {
        await client.call(Maintenance.Defragment, {}, { endpoint, timeoutMs: session.timeoutMs });
        line.clear();
        shell.out(`Finished defragmenting etcd member[${endpoint}]. took ${took()}\n`);
      } catch (error) {
        line.clear();
        const reason = session.reasonOf(error);
        shell.err(`Failed to defragment etcd member[${endpoint}]. took ${took()}. (${reason})\n`);
        failures++;
      }
    }

    if (failures > 0) throw new ExitError(exitCodes.error);
  },
};

/** Defines the command `etcdctl move-leader`. */
export const moveLeaderCommand: Command<Session> = {
  use: "move-leader <transferee-member-id>",
  short: "Transfers leadership to another etcd cluster member.",
  group: helpTitles.cluster,
  async run(session) {
    const text = onlyArgument(session, "move-leader command needs 1 argument");
    const target = parseInteger(text, { base: 16, signed: false });
    if (!target.ok) throw usageError(target.error);

    const { endpoints } = await session.cluster();
    for (const endpoint of endpoints) {
      const { header, leader } = await session.call(Maintenance.Status, {}, { endpoint });
      if (header?.memberId !== leader) continue;
      const response = await session.call(Maintenance.MoveLeader, { targetId: target.value }, { endpoint });
      return session.show(moveLeaderView(response, { from: leader, to: target.value }));
    }

    throw usageError(`no leader endpoint given at [${endpoints.join(" ")}]`);
  },
};

function targetOf(args: readonly string[]): string {
  const [version] = args;
  if (version === undefined) throw usageError("TARGET_VERSION not provided");
  if (args.length > 1) throw usageError("too many arguments");
  if (version === "") throw usageError("target version not provided");
  return version;
}

/** Defines the command `etcdctl downgrade`. */
export const downgradeCommand: Command<Session> = {
  use: "downgrade <TARGET_VERSION>",
  short: "Downgrade related commands. Use `etcdctl downgrade --help` to see subcommands",
  long: "Downgrade related commands",
  group: helpTitles.cluster,
  commands: [
    {
      use: "validate <TARGET_VERSION>",
      short: "Validate downgrade capability before starting downgrade",
      async run(session) {
        const request = { action: DowngradeAction.VALIDATE, version: targetOf(session.args) };
        session.show(downgradeView(await session.call(Maintenance.Downgrade, request), "validate"));
      },
    },
    {
      use: "enable <TARGET_VERSION>",
      short: "Start a downgrade action to cluster",
      async run(session) {
        const request = { action: DowngradeAction.ENABLE, version: targetOf(session.args) };
        session.show(downgradeView(await session.call(Maintenance.Downgrade, request), "enable"));
      },
    },
    {
      use: "cancel",
      short: "Cancel the ongoing downgrade action to cluster",
      async run(session) {
        const request = { action: DowngradeAction.CANCEL };
        session.show(downgradeView(await session.call(Maintenance.Downgrade, request), "cancel"));
      },
    },
  ],
};
