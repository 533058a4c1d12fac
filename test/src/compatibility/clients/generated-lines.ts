/**
 * Generates random `etcdctl` command lines from a seed, with standard input and environment. Every text here is a byte
 * string, one character per byte, so that it can hold invalid UTF-8. Most generated arguments are valid, so that a line
 * usually has only one unusual part and still reaches the server.
 */
import type { SeededRandom } from "../../harness/index.ts";

/**
 * One `etcdctl` invocation. A `watch` command is told to run `false` on its first event, which makes etcdctl exit;
 * stdin stays open until then.
 */
export interface GeneratedLine {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The value of `--endpoints`, in which `PORT` stands for the server's port. */
  readonly endpoints: string;
  readonly stdin: string;
  readonly isWatch: boolean;
}

const utf8 = (text: string): string => Buffer.from(text).toString("latin1");
const unicodeSpaces = [..."\u0085\u00a0\u2003\u2028\u3000\ufeff"].map(utf8);

/**
 * Keys that exist before each watch. If a key such as `a z` is wrongly split at its whitespace, it becomes a range that
 * includes `m`.
 */
export const keyPool: readonly string[] = [
  ...["a", "a/b", "m", "z", "k=v", "it's", 'q"q', "a\\n", "a z", "a\tz", "a\vz", "a\rz", "a\xff", "\xff\xff", "\xc2"],
  ...[utf8("\u00e9\u{1f600}"), ...unicodeSpaces.map((space) => `a${space}z`)],
];
/** IDs of the leases that exist before each command line runs. */
export const leasePool: readonly bigint[] = [0x1fn, 0x10n, 2n ** 63n - 1n];
/** Placeholder for the revision at which the keys of `keyPool` were written. */
export const poolRevision = "<revision>";

const oddWords = [
  "",
  " ",
  "-",
  "--",
  "-1",
  "a\n",
  "\n",
  "=",
  "__proto__",
  ...unicodeSpaces.map((space) => `a${space}`),
];
const numbers = [
  ...["0", "-1", "+2", "010", "08", "0x2", "0b11", "0o2", "1_0", "_1", "1e1", "2.0", " 2", "2 ", "", "two"],
  ...["9007199254740993", "9223372036854775807", "9223372036854775808", "-9223372036854775808", utf8("\uff12")],
];
const leaseIds = ["1F", "001f", "0x1f", "+1f", "-1f", "1_f", "16", "1fg", "1f ", "", "0", "ffffffffffffffff"];
const booleans = ["true", "True", "TRUE", "t", "1", "false", "F", "0", "yes", "on", "tRUE", " true", ""];
const durations = ["30s", "1m30s", ".5m", "+20s", "30000000us", "1000h", "30", "1d", "", "0", "-1s"];
const oddEndpoints = [
  ...["127.0.0.1:PORT", ":PORT", "localhost:PORT", "localhost.:PORT", "LOCALHOST:PORT", "[::ffff:127.0.0.1]:PORT"],
  ...["/", "/v3", "/a b", "?a=b", "#a", ",", ",a:b", ",http://"].map((rest) => `http://127.0.0.1:PORT${rest}`),
  ...["HTTP://127.0.0.1:PORT", "http://a:b@127.0.0.1:PORT", "http://:PORT/v3", " 127.0.0.1:PORT ", '"127.0.0.1:PORT"'],
  ...["0.0.0.0:PORT", "127.0.0.1:0PORT", "127.0.0.1:+PORT"],
];

/** Generates command lines; the same seed gives the same sequence. */
export class LineGenerator {
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** Returns the next generated command line. */
  next(): GeneratedLine {
    const plain = (args: string[], stdin = ""): Partial<GeneratedLine> => ({
      args: [...args, ...this.#globals()],
      stdin,
    });
    const line = this.#random.pick<() => Partial<GeneratedLine>>([
      () =>
        plain(
          this.#request((word) => word),
          this.#random.pick(["", "\n", "v\r\n", "\xef\xbb\xbfv", "\0\xff \n\n"]),
        ),
      () => plain(this.#request((word) => word)),
      () => plain(["txn", ...this.#maybe(0.1, "-i")], this.#transaction()),
      () => plain(["txn"], this.#transaction()),
      () => plain(this.#leaseCommand()),
      () => plain(this.#accessCommand(), this.#random.pick(["word\n", "word\r\n", "word", "\n", "two words\n"])),
      () => ({ ...this.#watch(), isWatch: true }),
    ])();
    const endpoints = this.#mostly("http://127.0.0.1:PORT", oddEndpoints);
    return { args: [], endpoints, stdin: "", isWatch: false, ...line, env: { ...this.#environment(), ...line.env } };
  }

  #maybe<Item>(chance: number, ...items: Item[]): Item[] {
    return this.#random.fraction() < chance ? items : [];
  }

  #mostly<Item>(usual: Item, odd: readonly Item[]): Item {
    return this.#random.fraction() < 0.75 ? usual : this.#random.pick(odd);
  }

  #key(): string {
    return this.#mostly(this.#random.pick(keyPool), [...oddWords, ...keyPool]);
  }

  #switch(name: string): string[] {
    return this.#maybe(
      0.25,
      this.#mostly(
        `--${name}`,
        booleans.map((value) => `--${name}=${value}`),
      ),
    );
  }

  #valued(name: string, value: string): string[] {
    return this.#maybe(0.25, ...this.#random.pick([[`--${name}=${value}`], [`--${name}`, value]]));
  }

  #number(): string {
    return this.#random.pick([String(1 + this.#random.below(3)), this.#random.pick(numbers)]);
  }

  #leaseId(): string {
    return this.#random.pick([this.#random.pick(leasePool).toString(16), this.#random.pick(leaseIds)]);
  }

  #globals(): string[] {
    return [
      ...this.#maybe(0.3, ...this.#switch("hex")),
      ...this.#maybe(0.3, ...this.#valued("command-timeout", this.#random.pick(durations))),
      ...this.#maybe(0.2, ...this.#valued("dial-timeout", this.#random.pick(["0", "1000h", "20s"]))),
      ...this.#maybe(0.2, ...this.#valued("keepalive-time", this.#random.pick(["0", "1000h", "-1s"]))),
    ];
  }

  #environment(): Record<string, string> {
    const entries: [string, string][] = [
      ["ETCDCTL_HEX", this.#random.pick(booleans)],
      ["ETCDCTL_INSECURE_DISCOVERY", this.#random.pick(booleans)],
      ["ETCDCTL_WRITE_OUT", this.#random.pick(["simple", ""])],
      ["ETCDCTL_COMMAND_TIMEOUT", this.#random.pick(durations)],
      ["ETCDCTL_USER", ""],
      [this.#random.pick(["ETCDCTL_CA_FILE", "ETCDCTL_PREFIX", "ETCDCTL_hex", "ETCDCTL_"]), "true"],
    ];
    return Object.fromEntries(entries.flatMap((entry) => this.#maybe(0.06, entry)));
  }

  /** Returns the arguments of a random `put`, `get` or `del` command; `spell` formats each key and value. */
  #request(spell: (word: string) => string): string[] {
    const key = (): string => spell(this.#key());
    const range = (): string[] => [...this.#switch("prefix"), ...this.#maybe(0.3, ...this.#switch("from-key"))];
    return this.#random.pick([
      () => [
        // Go ignores a second value. We refuse it unless it is empty.
        ...["put", key(), ...this.#maybe(0.8, key()), ...this.#maybe(0.05, key()).map(() => "")],
        ...[...this.#valued("lease", this.#leaseId()), ...this.#switch("prev-kv")],
        ...this.#maybe(0.2, ...this.#switch("ignore-value"), ...this.#switch("ignore-lease")),
      ],
      () => [
        ...["get", key(), ...this.#maybe(0.2, key()), ...range(), ...this.#switch("keys-only")],
        ...[...this.#valued("limit", this.#number()), ...this.#valued("rev", this.#number())],
        ...this.#valued("order", this.#mostly("DESCEND", ["ascend", "", "up"])),
        ...this.#maybe(0.3, ...this.#valued("consistency", this.#mostly("s", ["l", "S", ""]))),
      ],
      () => ["del", key(), ...this.#maybe(0.05, key()), ...range(), ...this.#switch("prev-kv")],
    ])();
  }

  #doubleQuoted(word: string): string {
    const hex = (char: string): string => `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
    return `"${word.replace(this.#random.pick([/["\\\n]/g, /[^\w ]/g]), hex)}"`;
  }

  #transaction(): string {
    const oddQuotes = ['"\\101\\u00e9"', '"\\q"', '"\\400"', '"open', "'open", '"a"b', "`a`", '"a\\\rb"', "''"];
    const spell = (word: string): string =>
      this.#mostly(this.#random.pick([word, word, `'${word}'`, this.#doubleQuoted(word)]), [word, ...oddQuotes, word]);
    const request = (): string => this.#request(spell).join(this.#mostly(" ", ["  ", "\t", "\f"]));
    const compare = (): string => {
      const target = this.#random.pick(["value", "val", "version", "ver", "create", "c", "mod", "m", "Mod"]);
      const value = target.startsWith("val") ? this.#key() : this.#number();
      const key = this.#doubleQuoted(this.#key());
      const operator = this.#random.pick(["=", "!=", "<", ">"]);
      return `${target}(${key}) ${operator} ${this.#doubleQuoted(value)}`;
    };
    const padded = (line: string): string =>
      `${this.#mostly("", [" ", "\t"])}${line}${this.#mostly("", [" ", ...unicodeSpaces])}`;
    const lines = [
      ...[...this.#maybe(0.5, compare()).map(padded), ""],
      ...[...[request(), ...this.#maybe(0.2, request())].map(padded), this.#mostly("", [" ", utf8("\u00a0")])],
      ...[...this.#maybe(0.3, request()).map(padded), ...this.#maybe(0.95, "")],
    ];
    const ending = this.#mostly("\n", ["\r\n"]);
    return [...this.#maybe(0.03, utf8("\ufeff")), ...lines.map((line) => line + ending)].join("");
  }

  #leaseCommand(): string[] {
    return this.#random.pick([
      () => ["lease", "revoke", ...this.#maybe(0.5, "--"), this.#leaseId()],
      () => ["lease", "keep-alive", "--once", this.#leaseId()],
      () => ["lease", "timetolive", this.#leaseId()],
      () => ["lease", "grant", this.#mostly("600", numbers)],
      () => [
        "lock",
        `lock ${this.#key()}`,
        ...this.#valued("ttl", this.#random.pick(["0", "-1", "0x20", "1m"])),
        ...this.#mostly(["true"], [["--", "test", this.#key(), "=", this.#random.pick(["a\xff", "a\xfe"])]]),
      ],
    ])();
  }

  #accessCommand(): string[] {
    const name = this.#mostly("app", ["", "a b", "a:b:c", ":b", "a:", utf8("\u00e9")]);
    const range = [
      this.#key(),
      ...this.#maybe(0.2, this.#key()),
      ...this.#switch("prefix"),
      ...this.#switch("from-key"),
    ];
    return this.#random.pick([
      ["user", this.#random.pick(["add", "passwd"]), name, "--interactive=false"],
      ["user", "delete", name],
      ["role", "add", name],
      ["role", "grant-permission", "tested", this.#mostly("read", ["ReadWrite", "write", "rw", ""]), ...range],
      ["role", "revoke-permission", "tested", ...range],
    ]);
  }

  #watch(): Partial<GeneratedLine> {
    const key = this.#random.pick(keyPool);
    const rest = ["--rev", poolRevision, ...this.#maybe(0.3, "--prefix"), "--", "false"];
    const isBare = !/[ \t\r]/.test(key) && this.#random.fraction() < 0.7;
    const typed = ["watch", isBare ? key : this.#doubleQuoted(key), ...rest].join(" ");
    const skipped = this.#random.pick(["", "", "\n", "wach a\n", "watch\n", "watch a b --prefix\n"]);
    return this.#random.pick<Partial<GeneratedLine>>([
      { args: ["watch", key, ...this.#mostly([], [["\xff\xff\xff"], ["z", "third"]]), ...rest] },
      { args: ["watch", ...rest], env: { ETCDCTL_WATCH_KEY: key } },
      { args: ["watch", "-i"], stdin: `${skipped}${typed}${this.#mostly("\n", ["\r\n"])}` },
      { args: ["watch", "-i"], stdin: `${typed}\n` },
    ]);
  }
}
