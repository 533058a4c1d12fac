/** The kinds of files from which a member runs: a folder of `etcdutl init`, and values for the Helm chart. */
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, parseDocument, stringify } from "yaml";
import type { Program } from "../../../harness/index.ts";
import type { Server } from "./builds.ts";
import { exampleIn, readPage, type Setting, sectionOf } from "./manual.ts";
import type { PrivateNetwork } from "./private-network.ts";

/** The files of a single member with a continuous backup. */
export interface Installation {
  /** The folder that a lost disk takes with it. */
  readonly diskDir: string;
  /** Starts the member on a build, with these settings added to the files. */
  start(server: Server, settings: readonly Setting[]): Promise<Program>;
  /** Runs a build's `etcdctl` as the administrator, with the arguments split at spaces. Rejects if it fails. */
  etcdctl(server: Server, args: string): Promise<string>;
}

interface Site {
  /** The release that provides the files. */
  readonly release: Server;
  readonly network: PrivateNetwork;
  readonly dir: string;
  readonly backupUrl: string;
}

/** One way to install a member, and the section of the manual that says how to restore it. */
export interface InstallationKind {
  readonly page: string;
  readonly heading: string;
  /** Returns whether a build has a setting of this name in this kind of file. */
  isSetting(name: string, server: Server): boolean;
  create(site: Site): Promise<Installation>;
}

const programOf = ({ root }: Server, name: string) => join(root, "bin", name);
const chartOf = ({ root }: Server) => join(root, "deploy/helm/etcd-ts");
const valuesOf = (server: Server) => parseDocument(readFileSync(join(chartOf(server), "values.yaml"), "utf8"));

/** A folder of `etcdutl init`, which is copied to the member's machine. */
export const initFolder: InstallationKind = {
  page: "init.md",
  heading: "Restore the cluster",
  isSetting: (name, { root }) => new RegExp(`--${name}(?![\\w-])`).test(readPage(root, "flags.md")),

  async create({ release, network, dir, backupUrl }) {
    const init = [programOf(release, "etcdutl"), "init", "cluster", "m1=127.0.0.1", "--backup-url", backupUrl];
    await network.output(init, { cwd: dir });
    const diskDir = join(dir, "m1");
    const path = join(diskDir, "etcd.yaml");

    return {
      diskDir,
      async start(server, settings) {
        if (!existsSync(diskDir)) cpSync(join(dir, "cluster/m1"), diskDir, { recursive: true });

        const config = parseDocument(readFileSync(path, "utf8"));
        for (const [name, value] of settings) config.set(name, parse(value));
        writeFileSync(path, config.toString());
        return network.start([programOf(server, "etcd"), "--config-file", path]);
      },
      etcdctl(server, args) {
        const asAdmin = ["bash", "-c", '. cluster/admin/env && exec "$@"', "bash"];
        return network.output([...asAdmin, programOf(server, "etcdctl"), ...args.split(" ")], { cwd: dir });
      },
    };
  },
};

/** A copy of the chart's `values.yaml`, with a backup set up as the release's manual shows. The pod is a process. */
export const chartValues: InstallationKind = {
  page: "deploy.md",
  heading: "Back up and restore",
  isSetting: (name, server) => valuesOf(server).hasIn(name.split(".")),

  async create({ release, network, dir, backupUrl }) {
    const section = sectionOf(readPage(release.root, chartValues.page), chartValues.heading);
    writeFileSync(join(dir, "example.yaml"), stringify(section === undefined ? {} : exampleIn(section)));
    const files = [join(chartOf(release), "values.yaml"), join(dir, "example.yaml")].map((path) => `--values=${path}`);
    const local = `--set=replicas=1,tls.enabled=false,backup.url=${backupUrl}`;

    mkdirSync(join(dir, "etc/etcd/join"), { recursive: true });
    writeFileSync(join(dir, "etc/etcd/join/token"), "the-join-token-of-the-only-member");

    return {
      diskDir: join(dir, "var/lib/etcd"),
      async start(server, settings) {
        const template = ["helm", "template", "etcd", chartOf(server), "--show-only=templates/statefulset.yaml"];
        const added = settings.map(([name, value]) => `--set=${name}=${value}`);
        const manifest = await network.output([...template, ...files, local, ...added], { env: { HOME: dir } });

        const { flags, env } = podOf(manifest.replace(/\/etc\/etcd|\/var\/lib\/etcd/g, `${dir}$&`));
        return network.start([programOf(server, "etcd"), ...flags], { env });
      },
      etcdctl: (server, args) => network.output([programOf(server, "etcdctl"), ...args.split(" ")]),
    };
  },
};

/** Returns the flags and variables of a StatefulSet's only pod, with those that it would get from Kubernetes. */
function podOf(manifest: string): { flags: string[]; env: Record<string, string> } {
  const [container] = parse(manifest).spec.template.spec.containers;
  const variables: { name: string; value: string }[] = container.env;
  const peerUrl = "http://127.0.0.1:2380";

  return {
    flags: [
      ...container.args,
      "--name=etcd-0",
      "--advertise-client-urls=http://127.0.0.1:2379",
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--join=${peerUrl}`,
      "--bootstrap-expect=1",
    ],
    env: Object.fromEntries(variables.filter(({ name }) => name.startsWith("ETCD_")).map((v) => [v.name, v.value])),
  };
}
