/** Runs the real `etcdutl init` and `etcdutl cert` on a folder in memory, against members of the model. */
import { type PortTls, tlsReportPath } from "@etcd-ts/server";
import {
  type Archives,
  type ClusterFolder,
  type DataFiles,
  ExitError,
  type Probe,
  type ProbeResult,
  type Shell,
} from "../../../ports/index.ts";
import { runEtcdutl } from "../../etcdutl.ts";
import { type CaKind, type ClusterRecord, parseRecord, recordPath } from "../cluster-record.ts";
import { certificatesIn, FakePki } from "./fake-pki.ts";
import { type ModelMember, verify } from "./model-member.ts";

/** A deliberate bug, as a change to what the commands get from their surroundings. */
export interface Defect {
  /** Changes a member's report, which is how a check that omits a comparison would see it. */
  report?(tls: PortTls, context: { readonly site: ModelSite; readonly kind: CaKind }): PortTls;
  readonly respondsWhileDown?: boolean;
  memberList?(names: readonly string[], site: ModelSite): readonly string[];
  beforeReload?(member: ModelMember): void;
  beforeCommand?(site: ModelSite): void;
}

const peerPort = "2380";

/** A cluster's folder, its running members, and a clock. Each member's host name is its name. */
export class ModelSite {
  readonly pki = new FakePki();
  files = new Map<string, string>();
  /** The members of the running cluster. */
  readonly members = new Map<string, ModelMember>();
  nowMs = Date.UTC(2030, 0, 1);
  readonly #defect: Defect;

  constructor(defect: Defect) {
    this.#defect = defect;
  }

  get record(): ClusterRecord {
    return parseRecord(this.files.get(recordPath) ?? "")!;
  }

  /** Runs a command line, and resolves with its exit code and everything that it has printed. */
  async run(line: string): Promise<{ code: number; output: string }> {
    this.nowMs += 1_000;
    this.#defect.beforeCommand?.(this);

    let output = "";
    const print = (text: string) => {
      output += text;
    };
    const time = { nowMs: () => this.nowMs, sleep: async () => {}, onInterrupt: () => () => {} };
    const shell = { words: line.split(" "), env: {}, out: print, err: print, ...time } as unknown as Shell;

    const provisioning = {
      pki: this.pki,
      openFolder: async () => this.#folder(),
      probe: async (probe: Probe) => this.#respond(probe),
      checkStoreUrl() {},
    };

    try {
      const code = await runEtcdutl(shell, {} as DataFiles, { archives: {} as Archives, provisioning });
      return { code, output };
    } catch (error) {
      if (!(error instanceof ExitError)) throw error;
      return { code: error.exitCode, output: output + error.message };
    }
  }

  /** Deletes a subfolder of the cluster's folder. */
  delete(folder: string): void {
    for (const path of this.files.keys()) if (path.startsWith(`${folder}/`)) this.files.delete(path);
  }

  /** Makes a running member load its files. */
  reload(member: ModelMember): void {
    this.#defect.beforeReload?.(member);
    if (member.isUp) member.reload();
  }

  #folder(): ClusterFolder {
    return {
      read: (path) => this.files.get(path),
      exists: (path) => [...this.files.keys()].some((one) => one === path || one.startsWith(`${path}/`)),
      commit: (changes) => {
        for (const [path, content] of changes) this.files.set(path, content);
      },
      remove: (path) => void this.files.delete(path),
      close() {},
    };
  }

  #respond({ url, ca, cert }: Probe): ProbeResult {
    const { hostname, port, pathname } = new URL(url);
    const kind = port === peerPort ? "peer" : "client";
    const responder = this.members.get(hostname);
    if (responder === undefined || !(responder.isUp || this.#defect.respondsWhileDown))
      return { ok: false, error: "connection refused", isClosed: false };
    this.reload(responder);

    const verdict = verify(responder.certificate(kind), certificatesIn(ca), this.nowMs);
    if (verdict !== "valid") return { ok: false, error: verdict, isClosed: false, rejection: verdict };
    if (!responder.admits(kind, certificatesIn(cert)[0]!, this.nowMs))
      return { ok: false, error: "closed", isClosed: true };

    const body = pathname === tlsReportPath ? this.#reportOf(responder) : this.#memberList();
    return { ok: true, status: 200, text: JSON.stringify(body) };
  }

  #reportOf(member: ModelMember): object {
    const port = (kind: CaKind) =>
      this.#defect.report?.(member.report(kind), { site: this, kind }) ?? member.report(kind);
    return { client: port("client"), peer: port("peer") };
  }

  #memberList(): object {
    const names = [...this.members.keys()];
    const listed = this.#defect.memberList?.(names, this) ?? names;
    return listed.map((name) => ({ name, peerURLs: [`https://${name}:${peerPort}`] }));
  }
}
