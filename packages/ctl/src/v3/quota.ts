/** `etcdctl usage`, `quota` and `rate-limit`, which only etcd-ts members serve. */
import { EtcdError, services } from "@etcd-ts/client";
import type { MethodInfo } from "@etcd-ts/proto";
import { canonicalLimitName, parseSize } from "@etcd-ts/server";
import { type Command, countFlag, onlyArgument, refuseArguments, textFlag } from "../cli/index.ts";
import { commandError, usageError } from "../ports/index.ts";
import { deletedView, printable, quotaListView, rateLimitListView, usageView } from "../print/index.ts";
import { bytesOf, goQuote, isUtf8, textOf } from "../text/index.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

const { Quota } = services;

/** Defines the command `etcdctl usage`. */
export const usageCommand: Command<Session> = {
  use: "usage [options] [prefix]",
  short: "Shows keys, live bytes and history bytes by prefix, largest first",
  long: `Shows what fills the store, like du. Live bytes are the keys and their current values. History bytes are older
versions and deleted keys, which a compaction frees. A prefix includes the prefixes below it.`,
  isWhole: true,
  group: helpTitles.utility,
  flags: [
    countFlag("depth", "Levels of prefixes to show (if 0, only the total)", { preset: "1" }),
    countFlag("limit", "Maximum number of prefixes to show, up to 10000", { preset: "1000" }),
    textFlag("separator", "The character that separates key segments", { preset: "/" }),
  ],
  async run(session) {
    const { args, flags } = session;
    if (args.length > 1) throw usageError("usage command takes at most one prefix");
    const separator = bytesOf(flags.text("separator"));
    if (separator.length !== 1) throw usageError("--separator must be one ASCII character");

    const bounded = (value: number) => Math.min(value, 2 ** 32 - 1);
    const depth = bounded(flags.number("depth"));
    const limit = bounded(flags.number("limit") || Number.MAX_VALUE);
    session.show(
      usageView(await call(session, Quota.Usage, { prefix: bytesOf(args[0] ?? ""), depth, separator, limit })),
    );
  },
};

/** Defines the command `etcdctl quota`. */
export const quotaCommand: Command<Session> = {
  use: "quota <subcommand>",
  short: "Limits the keys and bytes below a prefix. Use `etcdctl quota --help` to see subcommands",
  long: "Prefix quota related commands",
  isWhole: true,
  group: helpTitles.cluster,
  commands: [
    {
      use: "set [options] <prefix>",
      short: "Creates or changes the quota of a prefix",
      example: "etcdctl quota set /teams/web/ --max-bytes 100MiB --max-keys 10000",
      flags: [
        textFlag(
          "max-bytes",
          "Maximum size of the keys and their current values, such as 100MiB or 1GB (if 0, no limit)",
        ),
        countFlag("max-keys", "Maximum number of keys (if 0, no limit)"),
      ],
      async run(session) {
        const prefix = bytesOf(onlyArgument(session, "quota set command needs one prefix"));
        const given = { maxBytes: sizeOf(session, "max-bytes"), maxKeys: countOf(session, "max-keys") };
        const { maxBytes, maxKeys } = await completed(given, {
          usage: "quota set command needs --max-bytes or --max-keys above 0",
          read: async () =>
            (await call(session, Quota.QuotaList, {})).quotas.find((one) => textOf(one.prefix) === textOf(prefix)),
        });

        const response = await call(session, Quota.QuotaSet, { prefix, maxBytes, maxKeys });
        session.show(quotaListView(response));

        const { usedBytes = 0, usedKeys = 0 } = response.quotas[0] ?? {};
        if ((maxBytes > 0 && usedBytes > maxBytes) || (maxKeys > 0 && usedKeys > maxKeys))
          session.shell.err(
            "Warning: the prefix is over this quota already; only writes that do not add to the excess will pass\n",
          );
      },
    },
    {
      use: "list",
      short: "Lists all quotas with their current use",
      async run(session) {
        refuseArguments(session, "quota list command accepts no arguments");
        session.show(quotaListView(await call(session, Quota.QuotaList, {})));
      },
    },
    {
      use: "delete <prefix>",
      short: "Deletes the quota of a prefix; its keys stay",
      async run(session) {
        const prefix = onlyArgument(session, "quota delete command needs one prefix");
        const response = await call(session, Quota.QuotaDelete, { prefix: bytesOf(prefix) });
        session.show(deletedView(`Quota of ${printable(prefix)} deleted`, response));
      },
    },
  ],
};

/** Defines the command `etcdctl rate-limit`. */
export const rateLimitCommand: Command<Session> = {
  use: "rate-limit <subcommand>",
  short: "Limits the requests of a user, certificate or address. Use `etcdctl rate-limit --help` to see subcommands",
  long: "Rate limit related commands",
  isWhole: true,
  group: helpTitles.cluster,
  commands: [
    {
      use: "set [options] <name>",
      short: "Creates or changes a rate limit",
      long: `Creates or changes a rate limit. Each member enforces it separately.

The name is a user, the common name of a client certificate, or an IP address. Write user:NAME, cn:NAME or addr:ADDRESS
to match only one of these. The limit named "default" applies to each other client, except users with the role root.`,
      example: "etcdctl rate-limit set alice --writes 100 --reads 1000 --read-bytes 10MiB --watches 50",
      flags: [
        countFlag("writes", "Maximum writes per second (if 0, no limit)"),
        textFlag("write-bytes", "Maximum bytes written per second, such as 1MiB (if 0, no limit)"),
        countFlag("reads", "Maximum reads per second (if 0, no limit)"),
        textFlag("read-bytes", "Maximum bytes read per second, such as 10MiB (if 0, no limit)"),
        countFlag("watches", "Maximum number of open watches (if 0, no limit)"),
      ],
      async run(session) {
        const name = onlyArgument(
          session,
          'rate-limit set command needs one name: a user, common name, address or "default"',
        );
        const given = {
          writes: countOf(session, "writes"),
          writeBytes: sizeOf(session, "write-bytes"),
          reads: countOf(session, "reads"),
          readBytes: sizeOf(session, "read-bytes"),
          watches: countOf(session, "watches"),
        };
        const limits = await completed(given, {
          usage: "rate-limit set command needs --writes, --write-bytes, --reads, --read-bytes or --watches above 0",
          read: async () =>
            (await call(session, Quota.RateLimitList, {})).limits.find((one) => one.name === canonicalLimitName(name)),
        });
        session.show(rateLimitListView(await call(session, Quota.RateLimitSet, { name, ...limits })));
      },
    },
    {
      use: "list",
      short: "Lists all rate limits",
      async run(session) {
        refuseArguments(session, "rate-limit list command accepts no arguments");
        session.show(rateLimitListView(await call(session, Quota.RateLimitList, {})));
      },
    },
    {
      use: "delete <name>",
      short: "Deletes a rate limit",
      async run(session) {
        const name = onlyArgument(session, "rate-limit delete command needs one name");
        const response = await call(session, Quota.RateLimitDelete, { name });
        session.show(deletedView(`Rate limit ${printable(name)} deleted`, response));
      },
    },
  ],
};

/** Returns the given limits, and the current ones in place of those that are omitted. Throws if none is above 0. */
async function completed<Name extends string>(
  given: Record<Name, number | undefined>,
  { usage, read }: { readonly usage: string; read(): Promise<Record<NoInfer<Name>, number> | undefined> },
): Promise<Record<Name, number>> {
  const names = Object.keys(given) as Name[];
  if (names.every((name) => given[name] === undefined)) throw usageError(usage);

  const current = await read();
  const limits = names.map((name) => [name, given[name] ?? current?.[name] ?? 0] as const);
  if (limits.every(([, limit]) => limit === 0)) throw usageError(usage);
  return Object.fromEntries(limits) as Record<Name, number>;
}

function countOf({ flags }: Session, name: string): number | undefined {
  return flags.isSet(name) ? flags.number(name) : undefined;
}

function sizeOf({ flags }: Session, name: string): number | undefined {
  if (!flags.isSet(name)) return undefined;
  const text = flags.text(name);
  const bytes = parseSize(text);
  if (bytes !== undefined) return bytes;
  throw usageError(
    `invalid argument ${goQuote(text)} for "--${name}" flag: expected a size such as 4096, 100MiB or 1GB`,
  );
}

/**
 * Calls an RPC. If the server responds with Unimplemented, throws an error which says that the server runs Go etcd or
 * an older etcd-ts.
 */
async function call<Request, Response>(
  session: Session,
  method: MethodInfo<Request, Response>,
  request: Partial<Request>,
): Promise<Response> {
  if (Object.values(request).some((value) => typeof value === "string" && !isUtf8(value)))
    throw usageError("the name contains invalid UTF-8");
  const client = await session.client();
  return client.call(method, request, { timeoutMs: session.timeoutMs }).catch((error: unknown) => {
    if (!(error instanceof EtcdError) || error.code !== "unimplemented") throw session.failure(error);
    const reason = "it runs Go etcd";
    throw commandError(`${error.endpoint ?? "the member"} does not support this command: ${reason}`);
  });
}
