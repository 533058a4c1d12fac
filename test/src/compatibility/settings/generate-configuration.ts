/** Combines unusual settings, and renders them as flags, environment variables or a config file. */
import { SeededRandom } from "../../harness/index.ts";
import { gatewaySettings, proxySettings, type Setting, serverSettings } from "./odd-settings.ts";

/**
 * The arguments, environment and config file for one start of `etcd`, with the port placeholders of `odd-settings.ts`.
 */
export interface Configuration {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The content of the config file, `etcd.yml`. */
  readonly file?: string;
}

/** The base settings of a member. They replace every default address, so that no run uses a fixed port. */
const serverBase = {
  "listen-client-urls": "http://127.0.0.1:$CLIENT",
  "advertise-client-urls": "http://127.0.0.1:$CLIENT",
  "listen-peer-urls": "http://127.0.0.1:$PEER",
  "initial-advertise-peer-urls": "http://127.0.0.1:$PEER",
  name: "m",
};
const gatewayBase = { "listen-addr": "127.0.0.1:$CLIENT", endpoints: "127.0.0.1:$MEMBER" };
const proxyBase = { ...gatewayBase, "advertise-client-url": "127.0.0.1:$CLIENT" };

const tlsFlag = /^(peer-)?((?:client-)?(?:cert|key)-file|trusted-ca-file|client-cert-auth|auto-tls)$/;
const nanoseconds: Setting = { "-1s": "-1000000000", "1.5h": "5.4e12", "90000h": "324000000000000000" };

/**
 * Returns a random configuration for a seed and attempt. Of ten seeds, seven configure a member, two a proxy and one a
 * gateway.
 */
export function generateConfiguration(seed: number, attempt: number): Configuration {
  const random = new SeededRandom(seed * 100 + attempt);
  const draw = (base: Setting, pool: readonly Setting[]): Setting =>
    Object.assign({}, base, ...Array.from({ length: 2 + random.below(4) }, () => random.pick(pool)));

  const kind = seed % 10;
  if (kind === 9) return asSubcommand(random, "gateway", draw(gatewayBase, gatewaySettings));
  if (kind >= 7) return asSubcommand(random, "grpc-proxy", draw(proxyBase, proxySettings));
  return (kind >= 4 ? asFile : asFlagsAndVariables)(random, draw(serverBase, serverSettings));
}

function spellFlag(random: SeededRandom, flag: string, value: string): string[] {
  // A boolean flag accepts a value only in the form `--flag=value`.
  const mayBeSwitch = /^(true|false|T|0)$/.test(value);
  const words = mayBeSwitch || random.below(2) === 0 ? [`${flag}=${value}`] : [flag, value];

  return random.below(8) === 0 ? [...words, ...words] : words;
}

function asSubcommand(random: SeededRandom, command: string, settings: Setting): Configuration {
  const flags = Object.entries(settings).flatMap(([name, value]) => spellFlag(random, `--${name}`, value));
  const tail = random.pick([[], [], [], [], ["--endpoints="], [""], ["extra"], ["--"]]);

  return { args: [command, "start", ...flags, ...tail], env: {} };
}

function asFlagsAndVariables(random: SeededRandom, settings: Setting): Configuration {
  const args: string[] = [];
  const env: Record<string, string> = { [random.pick(["ETCD_PORT", "ETCD_ENABLE_V2", "ETCD_DEBUG"])]: "1" };

  for (const [name, value] of Object.entries(settings)) {
    if (random.below(3) === 0) env[`ETCD_${name.toUpperCase().replaceAll("-", "_")}`] = value;
    else args.push(...spellFlag(random, random.pick(["-", "--"]) + name, value));
  }
  return { args, env };
}

function asFile(random: SeededRandom, settings: Setting): Configuration {
  const lines = [random.pick(["# comment", "---", "unknown-key: [1]", "proxy: 'off'", "debug: false", "name: m"])];
  const sections = { client: [] as string[], peer: [] as string[] };

  // With a config file, Go etcd does not derive `initial-cluster` from the other settings.
  const cluster = { "initial-cluster": `${settings["name"]}=${settings["initial-advertise-peer-urls"]}` };
  for (const [name, value] of Object.entries({ ...cluster, ...settings })) {
    const [, peer, tlsKey] = tlsFlag.exec(name) ?? [];
    const line = `${tlsKey ?? name}: ${yamlValue(name, value)}`;
    (tlsKey === undefined ? lines : sections[peer ? "peer" : "client"]).push(line);
  }
  for (const [side, keys] of Object.entries(sections))
    if (keys.length > 0) lines.push(`${side}-transport-security:`, ...keys.map((key) => `  ${key}`));

  const file = lines.join(random.pick(["\n", "\r\n", " # comment\n"]));
  return random.below(2) === 0
    ? { file, args: ["--config-file=etcd.yml"], env: { ETCD_NAME: "ignored" } }
    : { file, args: [], env: { ETCD_CONFIG_FILE: "etcd.yml" } };
}

function yamlValue(name: string, value: string): string {
  if (name === "log-outputs" || name === "cipher-suites") return `[${value}]`;
  if (name === "auto-compaction-retention") return JSON.stringify(value);
  if (value === "T") return "yes";

  return nanoseconds[value] ?? (/^[\w+-]+$/.test(value) ? value : JSON.stringify(value));
}
