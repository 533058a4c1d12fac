/**
 * Prefix quotas and rate limits as a replicated extension. Their state is in `state/quota/`, because every write is
 * checked against it.
 */
import { quotapb } from "@etcd-ts/proto";
import type { Extension, ExtensionState } from "../../state/apply/index.ts";
import { type QuotaStore, quotaKeyPrefix, readQuotaRules } from "../../state/quota/index.ts";

/** The definition of the replicated extension for quotas and rate limits. */
export const quotaExtension: Extension<ExtensionState & { readonly quotas: QuotaStore }> = {
  kinds: ["quota", "write-bytes"],
  keyPrefix: quotaKeyPrefix,
  scope: "data",
  fence: {
    isInUse: ({ quotas }) => !quotas.isEmpty,
    lack: "enforce quotas and rate limits",
    remedy: "delete all quotas and rate limits",
    snapshotRefusal:
      "there are quotas or rate limits, and the member is not known to support them: upgrade that member",
  },
  open: ({ quotas }) => ({
    quotas,
    apply: (payload) => quotas.apply(quotapb.QuotaChange.decode(payload)),
    reload: () => quotas.reload(),
  }),
  export: (backend) => ({ rejectsWrites: readQuotaRules(backend).quotas.length > 0 }),
};
