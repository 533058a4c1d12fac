/** The root of the command tree of `etcdctl`, which is all that is loaded before the command is known. */
import type { Command } from "../cli/index.ts";
import { globalFlags, overrideEndpointsFlag } from "./global-flags.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/** The root of `etcdctl` with its flags, but without commands. */
export const bareRoot: Command<Session> = {
  use: "etcdctl",
  short: "A simple command line client for etcd3.",
  groups: Object.values(helpTitles),
  commonFlags: [...globalFlags, overrideEndpointsFlag],
  elsewhere: { command: "etcdutl", words: "cert hashkv init migrate rebuild recover" },
  ignoredFlags: ["max-request-bytes", "max-recv-bytes"],
};
