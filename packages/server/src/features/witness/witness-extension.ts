/**
 * Advertises to peers that this release counts a witness in quorums, and excludes members whose release does not. The
 * witness setting itself is part of the membership, so this extension has no entries or records.
 */
import { etcdError } from "@etcd-ts/proto";
import type { Extension, ExtensionState } from "../../state/apply/index.ts";
import { Membership } from "../../state/membership/index.ts";

/** The descriptor of the extension `witness`. */
export const witnessExtension: Extension<ExtensionState & { isSet(): boolean }> = {
  kinds: ["witness"],
  keyPrefix: "witness/",
  scope: "cluster",
  fence: {
    isInUse: (state) => state.isSet(),
    lack: "use a witness",
    remedy: 'run "etcdctl witness remove"',
    snapshotRefusal: "the cluster has a witness, and the member is not known to support that: upgrade that member",
  },
  export: (backend) => {
    const { witness } = new Membership({ backend });
    const warning =
      "Go etcd has no witness, so it is dropped. Members that still have it ignore Go etcd: export all members, or " +
      'restart this one and run "etcdctl witness remove" first';
    return { warning: witness && warning };
  },
  open: ({ membership }) => ({
    isSet: () => membership.witness !== undefined,
    reload() {},
    apply() {
      throw etcdError("notCapable");
    },
  }),
};
