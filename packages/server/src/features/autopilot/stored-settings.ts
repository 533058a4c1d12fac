/**
 * The replicated record of the cluster-wide autopilot settings. It is written only once a flag differs from its
 * default.
 */

import { DecodeError, encodeText } from "@etcd-ts/proto";
import { fieldsOf } from "../../lib/json-schema.ts";
import type { AutopilotSettings } from "../../member/index.ts";
import { replicatedSetting } from "../../state/apply/index.ts";
import { settingsOf } from "./settings.ts";

/**
 * The kind of extension log entry that stores the autopilot settings. A member that advertises this kind also serves
 * health reports.
 */
export const autopilotKind = "autopilot";

/**
 * The replicated extension that holds the autopilot settings as JSON. They belong to this cluster only: they are not
 * copied into snapshot files or replicas.
 */
export const autopilotExtension = replicatedSetting<AutopilotSettings>({
  kind: autopilotKind,
  scope: "cluster",
  codec: {
    encode: (settings) => encodeText(JSON.stringify(settings)),
    decode(bytes) {
      const settings = settingsOf(fieldsOf(bytes));
      if (settings === undefined) throw new DecodeError("invalid autopilot settings");
      return settings;
    },
  },
});
