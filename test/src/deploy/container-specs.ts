/** Specs of the etcd containers that kubeadm, the Helm chart and Milvus's compose file run. kubeadm and Helm generate theirs here. */
import { once } from "node:events";
import { chownSync, copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { parse } from "yaml";
import { type Resources, readTlsFiles, tlsFilesIn } from "../harness/index.ts";
import { makeCa, makeCert } from "../process/index.ts";
import { chartDir } from "./chart-release.ts";
import { type Environment, output } from "./programs.ts";

/** The settings of a container. They use etcd's default ports, which the caller replaces with free ones. */
export interface ContainerSpec {
  /** The command that replaces the image's entry point, as in Kubernetes. */
  readonly command?: readonly string[];
  readonly args: readonly string[];
  readonly env: Environment;
  /** The volumes to mount, each in the form `HOST_PATH:CONTAINER_PATH`. */
  readonly volumes: readonly string[];
  /** The user to run as, instead of the image's user. */
  readonly user?: string | undefined;
  /** The environment variables with which `etcdctl` connects. */
  readonly clientEnv: Environment;
}

const plainClient = { ETCDCTL_ENDPOINTS: "127.0.0.1:2379" };

/** Returns the etcd service of Milvus, whose volume belongs to root. */
export async function milvusContainer({ dir }: Resources): Promise<ContainerSpec> {
  const command =
    "etcd -advertise-client-urls=http://etcd:2379 -listen-client-urls http://0.0.0.0:2379 --data-dir /etcd";
  const env = {
    ETCD_AUTO_COMPACTION_MODE: "revision",
    ETCD_AUTO_COMPACTION_RETENTION: "1000",
    ETCD_QUOTA_BACKEND_BYTES: "4294967296",
    ETCD_SNAPSHOT_COUNT: "50000",
    // The default, spelled out so that its port is replaced too.
    ETCD_LISTEN_PEER_URLS: "http://localhost:2380",
  };

  return { args: command.split(" "), env, volumes: [`${dir}:/etcd`], clientEnv: plainClient };
}

/** Returns kubeadm's static pod, with keys and a data directory that only root can read. */
export async function kubeadmContainer({ dir }: Resources): Promise<ContainerSpec> {
  // kubeadm refuses a loopback address, so give it a placeholder and replace that with a loopback address in the generated manifest.
  const advertiseAddress = "192.0.2.1";
  const [kubernetesVersion] = /^v[\d.]+/.exec(await output(["kubeadm", "version", "-o", "short"]))!;
  const nodeRegistration = { name: "m", criSocket: `unix://${dir}/none.sock` };
  const documents = [
    { kind: "InitConfiguration", localAPIEndpoint: { advertiseAddress }, nodeRegistration },
    {
      kind: "ClusterConfiguration",
      kubernetesVersion,
      certificatesDir: `${dir}/pki`,
      etcd: { local: { dataDir: `${dir}/data` } },
    },
  ].map((document) => JSON.stringify({ apiVersion: "kubeadm.k8s.io/v1beta4", ...document }));
  writeFileSync(join(dir, "kubeadm.yml"), documents.join("\n---\n"));

  const options = { cwd: dir, env: { KUBEADM_INIT_DRYRUN_DIR: dir } };
  for (const phase of ["certs etcd-ca", "certs etcd-server", "certs etcd-peer", "etcd local --dry-run"])
    await output(["kubeadm", "init", "phase", ...phase.split(" "), "--config=kubeadm.yml"], options);

  const manifest = readdirSync(dir, { recursive: true, encoding: "utf8" }).find((name) => name.endsWith("etcd.yaml"))!;
  const { spec } = parse(readFileSync(join(dir, manifest), "utf8").replaceAll(advertiseAddress, "127.0.0.2"));
  const clientEnv = {
    ETCDCTL_ENDPOINTS: "https://127.0.0.1:2379",
    ETCDCTL_CACERT: `${dir}/pki/etcd/ca.crt`,
    ETCDCTL_CERT: `${dir}/pki/etcd/peer.crt`,
    ETCDCTL_KEY: `${dir}/pki/etcd/peer.key`,
  };
  return { command: spec.containers[0].command, args: [], env: {}, volumes: [`${dir}:${dir}`], clientEnv };
}

/** Returns the container that the Helm chart renders for one replica without TLS. */
export async function chartContainer(resources: Resources): Promise<ContainerSpec> {
  const render = ["helm", "template", "etcd", chartDir, "--show-only=templates/statefulset.yaml"];
  const manifest = await output([...render, "--set=replicas=1,tls.enabled=false"]);
  const { spec } = parse(manifest.replaceAll(/etcd-\{ordinal\}[^:]*/g, "127.0.0.1{ordinal}")).spec.template;
  const [{ command, args, env: variables }] = spec.containers;
  const { runAsUser, runAsGroup } = spec.securityContext;

  const data = join(resources.dir, "data");
  const secrets = join(resources.dir, "secrets");
  for (const folder of [data, secrets]) mkdirSync(folder);
  chownSync(data, runAsUser, runAsGroup);
  writeFileSync(join(secrets, "token"), "a-token-for-joining-and-for-the-api");

  const env: Environment = {
    ...Object.fromEntries(variables.map(({ name, value = "" }: { name: string; value?: string }) => [name, value])),
    POD_NAME: "etcd-0",
    KUBERNETES_SERVICE_HOST: "127.0.0.1",
    KUBERNETES_SERVICE_PORT: String(await serveScale(resources, join(secrets, "ca.crt"))),
  };
  // In a chroot, buildah does not resolve the image's link /var/run.
  const account = env["SERVICE_ACCOUNT_DIR"]!.replace("/var/run", "/run");
  const volumes = [`${data}:/var/lib/etcd`, `${secrets}:/etc/etcd/join`, `${secrets}:${account}`];
  const localArgs = args.map((arg: string) => arg.replace("0.0.0.0:2380", "127.0.0.10:2380"));
  return { command, args: localArgs, env, volumes, user: `${runAsUser}:${runAsGroup}`, clientEnv: plainClient };
}

/** Starts a stand-in for the Kubernetes API that reports one replica, saves its CA, and returns its port. */
async function serveScale({ dir, defer }: Resources, caPath: string): Promise<number> {
  await makeCa(dir, "ca");
  await makeCert(dir, "api", "ca");
  const files = tlsFilesIn(dir, "api");
  copyFileSync(files.ca, caPath);

  const api = createServer(readTlsFiles(files), (_request, response) => response.end('{"spec":{"replicas":1}}'));
  await once(api.listen(0, "127.0.0.1"), "listening");
  defer(() => api.close());
  return (api.address() as AddressInfo).port;
}
