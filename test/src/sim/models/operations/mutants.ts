/** Deliberate bugs that the operations model must detect. Each removes a safeguard that release 1.1.0 lacked. */
import type { Member, MemberPorts } from "@etcd-ts/server";
import type { ProcessMutation } from "../../host/process-mutation.ts";

type Examination = Awaited<ReturnType<Member["doctor"]["examine"]>>;

/** Returns a mutation in which members neither send nor check generations, incarnations and cluster names. */
export function withoutIdentities(): ProcessMutation {
  const strip = (body: Uint8Array) =>
    new TextEncoder().encode(new TextDecoder().decode(body).replace(/"(generation|clusterName)":/g, '"ignored":'));

  return {
    ports: (common) => {
      const ports = common as typeof common & MemberPorts;
      const changed: Pick<MemberPorts, "openNetwork" | "peerClient"> = {
        openNetwork: (self) => ports.openNetwork({ ...self, guards: [] }),
        peerClient: {
          ask: async (url, request) => {
            const response = await ports.peerClient.ask(url, { ...request, body: strip(request.body) });
            return { ...response, body: strip(response.body) };
          },
        },
      };
      return { ...ports, ...changed };
    },
  };
}

/**
 * Returns a mutation in which members count the vote of the witness holder, even if the holder restarted with older
 * data.
 */
export function trustingHolders(): ProcessMutation {
  return {
    member: ({ cluster }) => {
      cluster.witness!.admits = () => true;
    },
  };
}

/** Returns a mutation in which members elect a leader and keep serving although they have read a fence. */
export function ignoringFences(): ProcessMutation {
  return {
    member: ({ cluster, events: { superseded } }) => {
      const { emit } = superseded;
      const filtered: typeof emit = (cause) => (cause.code === "fenced" ? undefined : emit(cause));
      Object.assign(superseded, { emit: filtered });
      cluster.witness!.admits = () => true;
    },
  };
}

/**
 * Returns a mutation in which a recovered cluster never uses its old witness again, once `isForgotten` holds for a
 * member.
 */
export function forgettingOldWitnesses(isForgotten: (member: Member) => boolean = () => true): ProcessMutation {
  return {
    member: (member) => {
      const { membership } = member;
      const actual = () => Reflect.get(Object.getPrototypeOf(membership), "oldWitnesses", membership);
      Object.defineProperty(membership, "oldWitnesses", { get: () => (isForgotten(member) ? [] : actual()) });
    },
  };
}

/** Returns a mutation in which members commit at once after an operator has chosen their history. */
export function withoutWritePause(): ProcessMutation {
  return { member: ({ local }) => void Object.defineProperty(local.services, "writePause", { value: undefined }) };
}

/**
 * Returns a mutation in which members do not delete the Helm chart's `recover-quorum` file although they have a quorum.
 */
export function keepingRequestFiles(): ProcessMutation {
  return {
    member: ({ ports: { disk } }) => {
      const remove = disk.remove.bind(disk);
      disk.remove = async (path) => (path.endsWith("/recover-quorum") ? undefined : remove(path));
    },
  };
}

/** Returns a mutation in which `doctor` takes a linearizable read as proof that writes commit. */
export function judgingByReads(): ProcessMutation {
  return changingExaminations((examination) => {
    for (const link of examination.members.flatMap(({ report }) => report?.links ?? [])) link.missingEntries = 0;
    return { ...examination, commit: { error: "", isPaused: false } };
  });
}

/** Returns a mutation in which `doctor` reports what a single member sees, whichever endpoints it is given. */
export function askingOneMember(): ProcessMutation {
  let first: Examination | undefined;
  return changingExaminations((examination) => {
    if (first?.startedMs !== examination.startedMs) first = examination;
    return first;
  });
}

/** Returns a mutation in which `doctor` does not probe the witness. */
export function trustingTheWitness(): ProcessMutation {
  return {
    member: ({ witness }) => {
      witness.checkedReport = async () => ({ ...witness.report(), problem: "", isUnconfirmed: false });
    },
  };
}

/**
 * Returns a mutation in which members create a new backup archive in the empty mount point if the share is not mounted.
 */
export function withoutMountGuard(): ProcessMutation {
  return {
    ports: (ports) => {
      Object.assign((ports as Partial<MemberPorts>).backup!.store, { pinFolder: undefined });
      return ports;
    },
  };
}

function changingExaminations(change: (examination: Examination) => Examination): ProcessMutation {
  return {
    member: ({ doctor }) => {
      const examine = doctor.examine.bind(doctor);
      doctor.examine = async () => change(await examine());
    },
  };
}
