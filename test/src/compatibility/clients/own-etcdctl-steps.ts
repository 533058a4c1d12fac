/**
 * Command lines for both our etcdctl and the real one, each running on the state that the earlier ones left. Their
 * output and exit codes must be equal.
 */

/** One command line whose output is compared between our etcdctl and Go's. */
export interface OwnStep {
  /**
   * Arguments, split at spaces; use a list if an argument contains one. `$name` is a value that an earlier step saved.
   */
  readonly args: string | readonly string[];
  /** Text that is written to standard input. */
  readonly stdin?: string;
  /** Variables added to the environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** For a command that never exits: interrupt it once it has printed this many lines and is idle. */
  readonly untilLines?: number;
  /** A pattern to find in the output, and the name under which its first group is saved for later steps. */
  readonly save?: { readonly name: string; readonly match: RegExp };
  /**
   * The reason why etcdctl before 3.7 behaves differently. If set, the step is skipped when comparing with such a
   * release.
   */
  readonly since37?: string;
}

const formats = ["simple", "fields", "json", "protobuf", "table"];

/** Returns one step of the command for each `-w` output format, and one for the invalid format `yaml`. */
function inAllFormats(args: string, rest: Omit<OwnStep, "args"> = {}): OwnStep[] {
  return [...formats, "yaml"].map((format) => ({ ...rest, args: `${args} -w ${format}` }));
}

const missing = "not in 3.4";
const usages = "3.4 shows other usages";
const otherWords = "3.4 says otherwise why";
const otherStream = "3.4 prints it on stderr";
const newNames = "3.7 names the fields anew";
const drawn = "3.7 draws tables with other lines";

const keySteps: readonly OwnStep[] = [
  ...inAllFormats("put foo bar"),
  ...inAllFormats("put foo bar2 --prev-kv"),
  { args: "put foo --ignore-value" },
  { args: "put missing --ignore-value" },
  { args: "put foo x --ignore-value" },
  { args: "put foo", stdin: "typed\nvalue" },
  { args: "put foo" },
  { args: "put" },
  { args: ["put", "a", "b", ""] },
  { args: "put foo x --lease zz" },
  { args: "put foo x --lease 12345" },
  { args: "put foo x --ignore-lease" },
  { args: ["put", "--", "-dash", "-value"] },
  { args: ["put", "dash", "--", "-value"] },
  { args: ["put", "dash", "-value"], since37: usages },
  { args: ["put", "with space", 'quotes " and \\ and \t tab'] },
  { args: ["put", "\u00fcml\u00e4ut", "\u{1f600} \u4e2d\u6587 \u200b"] },
  { args: ["put", "", "x"] },
  { args: ["put", "empty", ""] },
  ...[1, 2, 3].map((key) => ({ args: `put a/${key} value${key}` })),
  { args: "put b/1 four" },
  { args: "put a/2 two-again" },
  ...inAllFormats("get foo"),
  ...inAllFormats("get a/ --prefix"),
  { args: "get foo --hex" },
  ...inAllFormats("get foo --hex", { since37: newNames }),
  ...inAllFormats("get nothing"),
  { args: ["get", "with space", "-w", "fields"] },
  { args: ["get", "\u00fcml\u00e4ut", "-w", "fields"] },
  { args: ["get", "\u00fcml\u00e4ut", "-w", "json"] },
  { args: ["get", "\u00fcml\u00e4ut", "--hex"] },
  { args: "get a/ --prefix --keys-only" },
  { args: "get a/ --prefix --count-only", since37: missing },
  { args: "get a/ --prefix --count-only -w fields", since37: missing },
  { args: "get a/ --prefix --count-only --keys-only", since37: missing },
  { args: "get a/ --prefix --print-value-only" },
  { args: "get a/ --prefix --print-value-only -w json" },
  { args: "get a/ --prefix --limit 2" },
  { args: "get a/ --prefix --limit=2 -w fields" },
  { args: "get a/ --prefix --limit two", since37: usages },
  { args: "get a/ --prefix --limit 0x2" },
  { args: "get a/ --prefix --order DESCEND --sort-by KEY" },
  { args: "get a/ --prefix --order descend --sort-by modify" },
  { args: "get a/ --prefix --order ASCEND --sort-by VERSION" },
  { args: "get a/ --prefix --order ASCEND --sort-by VALUE" },
  { args: "get a/ --prefix --order DESCEND --sort-by CREATE" },
  { args: "get a/ --order SIDEWAYS" },
  { args: "get a/ --sort-by COLOUR" },
  { args: "get a/ --consistency s --prefix" },
  { args: "get a/ --consistency x" },
  { args: "get a/1 a/3" },
  { args: "get a/3 --from-key" },
  { args: "get a/3 a/4 --from-key" },
  { args: "get a/3 --from-key --prefix" },
  { args: ["get", "", "--prefix", "--keys-only"] },
  { args: ["get", "", "--from-key", "--keys-only"] },
  { args: ["get", ""] },
  { args: "get foo --rev 3" },
  { args: "get foo --rev 99999" },
  { args: "get a/ --prefix --min-mod-rev 20 --keys-only", since37: missing },
  { args: "get a/ --prefix --max-mod-rev 20 --keys-only", since37: missing },
  { args: "get a/ --prefix --min-mod-rev 30 --max-mod-rev 20", since37: missing },
  { args: "get a/ --prefix --stream", since37: missing },
  { args: "get a/ --prefix --stream -w json", since37: missing },
  { args: "get" },
  { args: "del b/1" },
  { args: "del b/1" },
  ...inAllFormats("del a/1 --prev-kv"),
  { args: "del a/2 a/3", since37: "3.4 deletes a range at once" },
  { args: "del a/2 a/3 --range", since37: missing },
  { args: "del a/ --prefix --prev-kv" },
  { args: "del a/ --prefix --from-key" },
  { args: "del a/ b --prefix" },
  { args: "del" },
  { args: "del x y z" },
];

const txn = 'value("foo") = "x"\n\nput foo good\nget foo\n\ndel foo --prev-kv\nget a/ --prefix\n\n';
const txnSteps: readonly OwnStep[] = [
  { args: "put foo x" },
  { args: "txn", stdin: txn },
  ...inAllFormats("txn", { stdin: txn, since37: newNames }),
  { args: "txn -i", stdin: txn },
  { args: "txn", stdin: 'mod("foo") > "0"\nver("foo") < "99"\ncreate("foo") != "0"\n\nput t 1\n\n\n' },
  { args: "txn", stdin: "\nput same a\nput same b\n\n\n" },
  { args: "txn", stdin: "nonsense\n\n\n\n" },
  { args: "txn", stdin: 'mod("foo") > "many"\n\n\n\n' },
  { args: "txn", stdin: 'colour("foo") = "red"\n\n\n\n' },
  { args: "txn", stdin: "\nput\n\n\n" },
  { args: "txn", stdin: "\nfetch foo bar\n\n\n" },
  {
    args: "txn",
    stdin: '\nput "two words" \'and "more"\'\nget "two words"\n\n\n',
    since37: "3.4 does not know single quotes",
  },
  { args: "txn", stdin: "" },
  { args: "txn", stdin: 'mod("foo") > "0"' },
  { args: "txn x" },
];

const watchSteps: readonly OwnStep[] = [
  { args: "watch foo --rev 2", untilLines: 9 },
  { args: "watch foo --rev 2 -w json", untilLines: 1, since37: newNames },
  { args: "watch foo --rev 2 -w fields", untilLines: 9 },
  { args: "watch foo --rev 2 --prev-kv", untilLines: 9 },
  { args: "watch foo --rev 2 -w table" },
  { args: "watch a/ --prefix --rev 1", untilLines: 9 },
  { args: "watch a/ b0 --rev 1", untilLines: 9 },
  { args: "watch a/ b0 --prefix" },
  {
    args: [
      "watch",
      "foo",
      "--rev",
      "2",
      "--",
      "sh",
      "-c",
      "echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE",
    ],
    untilLines: 12,
  },
  { args: ["watch", "foo", "--rev", "2", "--", "false"] },
  { args: ["watch", "foo", "--rev", "2", "--", "no-such-program"] },
  { args: "watch foo --" },
  { args: "watch" },
  { args: "watch -- echo" },
  { args: "watch --rev 2", env: { ETCDCTL_WATCH_KEY: "foo" }, untilLines: 9 },
  { args: "watch --rev 2", env: { ETCDCTL_WATCH_KEY: "a/", ETCDCTL_WATCH_RANGE_END: "a0" }, untilLines: 9 },
  { args: "watch foo", env: { ETCDCTL_WATCH_KEY: "foo" } },
  { args: "watch foo", env: { ETCDCTL_WATCH_RANGE_END: "foo" } },
  { args: "watch -i", stdin: "watch foo --rev 2\n", untilLines: 9 },
  { args: "watch -i", stdin: "watch\n", since37: otherWords },
  { args: "watch -i", stdin: "look foo\n", since37: otherWords },
  { args: "watch -i", stdin: "watch foo --bad\n" },
];

const leaseSteps: readonly OwnStep[] = [
  { args: "lease grant 600", save: { name: "lease", match: /lease ([0-9a-f]+)/ } },
  ...inAllFormats("lease grant 600"),
  { args: "lease grant" },
  { args: "lease grant soon" },
  { args: "lease grant 99999999999" },
  { args: "put on/lease x --lease $lease" },
  { args: "get on/lease -w fields" },
  { args: "get on/lease -w fields --hex", since37: newNames },
  ...inAllFormats("lease timetolive $lease"),
  ...inAllFormats("lease timetolive $lease --keys"),
  ...inAllFormats("lease keep-alive $lease --once"),
  { args: "lease keep-alive $lease", untilLines: 1 },
  { args: "lease list" },
  { args: "lease grant 0" },
  { args: "lease timetolive" },
  { args: "lease timetolive zz" },
  { args: "lease timetolive 1234" },
  { args: "lease keep-alive" },
  { args: "lease keep-alive 1234" },
  { args: "lease keep-alive 1234 --once" },
  { args: "lease revoke $lease" },
  { args: "lease revoke $lease" },
  { args: "lease revoke" },
  { args: "get on/ --prefix" },
];

const concurrencySteps: readonly OwnStep[] = [
  { args: ["lock", "mutex", "--", "sh", "-c", 'echo locked; test -n "$ETCD_LOCK_KEY" && echo has key'] },
  { args: ["lock", "mutex", "--", "sh", "-c", "exit 7"], since37: "3.4 ends with 1" },
  { args: "lock mutex false" },
  { args: "lock mutex sh -c true", since37: usages },
  { args: "lock mutex no-such-program" },
  { args: "lock mutex --ttl 5", untilLines: 1 },
  { args: "lock" },
  { args: "elect office me", untilLines: 2 },
  { args: "elect office me -w json", untilLines: 1 },
  { args: "elect office" },
  { args: "elect" },
  { args: "elect office me -l" },
];

const clusterSteps: readonly OwnStep[] = [
  ...inAllFormats("member list", { since37: drawn }),
  ...inAllFormats("member list --hex", { since37: drawn }),
  { args: "member list" },
  { args: "member list --consistency s", since37: missing },
  { args: "member add" },
  { args: "member add n2" },
  { args: "member add n2 http://127.0.0.1:9" },
  { args: "member add n2 --peer-urls nonsense" },
  { args: "member remove" },
  { args: "member remove zz" },
  { args: "member remove 1234" },
  { args: "member update 1234" },
  { args: "member update 1234 --peer-urls http://127.0.0.1:9" },
  { args: "member promote 1234" },
  { args: "endpoint health", since37: otherStream },
  ...inAllFormats("endpoint health", { since37: drawn }),
  { args: "endpoint health --cluster", since37: otherStream },
  ...inAllFormats("endpoint status", { since37: newNames }),
  ...inAllFormats("endpoint hashkv", { since37: newNames }),
  { args: "endpoint hashkv --rev 99999", since37: newNames },
  ...inAllFormats("alarm list").map((step) =>
    step.args === "alarm list -w fields"
      ? { ...step, since37: "3.4 panics on its own response, which has no header" }
      : step,
  ),
  { args: "alarm disarm" },
  { args: "alarm list x" },
  { args: "defrag", since37: "3.4 tells no time" },
  { args: "defrag --cluster", since37: "3.4 tells no time" },
  { args: "compaction 10" },
  { args: "compaction 10" },
  { args: "compaction 99999" },
  { args: "compaction" },
  { args: "compaction ten" },
  { args: "compaction 12 --physical" },
  { args: "get foo --rev 5" },
  { args: "watch foo --rev 2" },
  { args: "move-leader 1234" },
  { args: "move-leader" },
  { args: "move-leader zz" },
  { args: "downgrade validate 3.6", since37: missing },
  { args: "downgrade validate 1.0", since37: missing },
  { args: "downgrade validate", since37: missing },
  { args: "downgrade cancel", since37: missing },
  { args: "snapshot save", since37: otherWords },
  { args: "snapshot save /no/such/folder/x", since37: otherWords },
  { args: "make-mirror" },
];

const generalSteps: readonly OwnStep[] = [
  { args: "version", since37: "another version" },
  { args: "help nothing", since37: usages },
  { args: "nonsense", since37: "3.4 has fewer hints" },
  { args: "gett", since37: "3.4 has fewer hints" },
  { args: "get --unknown", since37: usages },
  { args: "get -x foo", since37: usages },
  { args: "get foo --limit", since37: usages },
  { args: "get foo --dial-timeout 5", since37: usages },
  { args: "get foo --dial-timeout soon", since37: usages },
  { args: "get foo --hex=maybe", since37: usages },
  { args: "completion tcsh", since37: missing },
  { args: "mem list" },
  { args: "--write-out json get foo" },
  { args: "-wjson get foo" },
  { args: "-w=json get foo" },
  { args: "get foo", env: { ETCDCTL_WRITE_OUT: "json" } },
  { args: "get foo -w json", env: { ETCDCTL_WRITE_OUT: "json" } },
  { args: "get foo", env: { ETCDCTL_HEX: "true" }, since37: "3.4 reads it otherwise" },
];

const authSteps: readonly OwnStep[] = [
  ...inAllFormats("auth status", { since37: missing }),
  ...inAllFormats("user add root:secret"),
  { args: "user add ann --new-user-password word" },
  { args: "user add ben --interactive=false", stdin: "word\n" },
  { args: "user add cid --no-password" },
  { args: "user add :x" },
  { args: "user add" },
  ...inAllFormats("user list"),
  ...inAllFormats("role add reader"),
  { args: "role grant-permission reader read /public/ --prefix" },
  { args: "role grant-permission reader readwrite /private/ /private0" },
  { args: "role grant-permission reader write one" },
  { args: "role grant-permission reader READ z --from-key" },
  { args: "role grant-permission reader see z" },
  { args: "role grant-permission reader read a b --prefix" },
  { args: "role grant-permission reader read a --prefix --from-key" },
  { args: "role grant-permission reader read" },
  ...inAllFormats("role get reader"),
  { args: "role get root" },
  { args: "role get nobody" },
  { args: "role revoke-permission reader one" },
  { args: "role revoke-permission reader /private/ /private0" },
  { args: "role revoke-permission reader z --from-key" },
  { args: "role revoke-permission reader none" },
  ...inAllFormats("role list"),
  ...inAllFormats("user grant-role ann reader"),
  ...inAllFormats("user get ann"),
  { args: "user get ann --detail" },
  { args: "user get nobody" },
  { args: "user revoke-role ann reader" },
  { args: "user revoke-role ann reader" },
  { args: "user grant-role ann reader" },
  { args: "user passwd ben --interactive=false", stdin: "other\n" },
  { args: "user delete ben" },
  { args: "user delete ben" },
  { args: "auth enable" },
  { args: "get /public/a" },
  { args: "--user ann:word get /public/a" },
  { args: "--user ann --password word get /public/a" },
  { args: "--user ann:wrong get /public/a" },
  { args: "--user ann:word put /public/a x" },
  { args: "--user ann:word watch /other", since37: otherWords },
  { args: "get /public/a", env: { ETCDCTL_USER: "ann:word" } },
  { args: "endpoint health" },
  { args: "--user root:secret user list" },
  { args: "--user ann:word user list" },
  { args: "--user root:secret auth disable" },
  { args: "auth disable" },
  { args: "user delete ann" },
  { args: "role delete reader" },
  { args: "role delete reader" },
  { args: "auth enable x" },
];

/** All command lines, in the order in which they run. */
export const ownEtcdctlSteps: readonly OwnStep[] = [
  ...keySteps,
  ...txnSteps,
  ...watchSteps,
  ...leaseSteps,
  ...concurrencySteps,
  ...clusterSteps,
  ...generalSteps,
  ...authSteps,
];
