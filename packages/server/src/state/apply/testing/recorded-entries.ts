/**
 * Log entries recorded from the WALs of Go etcd. Each member was a single-member cluster, named `default`, and served
 * clients at http://127.0.0.1:22011.
 */

/**
 * The entries in hexadecimal, by release and then by InternalRaftRequest field. Names that start with `v2` are bare v2
 * requests.
 */
export const recordedEntries = {
  "3.4.23": {
    v2Attributes:
      "08818ac18af7d0e8b9a00112035055541a262f302f6d656d626572732f623263323265326663663432613037332f61747472696275746573223a7b226e616d65223a2264656661756c74222c22636c69656e7455524c73223a5b22687474703a2f2f3132372e302e302e313a3232303131225d7d2800320038004800500058006000680070007800800100",
    v2Version:
      "08848ac18af7d0e8b9a00112035055541a0a2f302f76657273696f6e2205332e342e302800320038004800500058006000680070007800800100",
  },
  "3.7.1": {
    clusterMemberAttrSet:
      "a2060b0881da9584f7d0e8b9a001aa512e08f3c08afafcc58be1b20112210a0764656661756c741216687474703a2f2f3132372e302e302e313a3232303131",
    clusterVersionSet: "a2060b0882da9584f7d0e8b9a001a251070a05332e372e30",
    put: "22060a0161120162a2060b0883da9584f7d0e8b9a001",
    leaseGrant: "420c083c1084da9584f7d0e8b920a2060b0885da9584f7d0e8b9a001",
    deleteRange: "2a030a0161a2060b0886da9584f7d0e8b9a001",
    downgradeInfoSet: "a2060b0888da9584f7d0e8b9a001b2510908011205332e362e30",
    authUserAdd:
      "a2060b088bda9584f7d0e8b9a001e2445a0a04726f6f741a0022504a444a684a4445774a476834545573356354644e524735796544567a4f4856735553395462335657516d4d30596c51344f55463254444e44596b6447556a646d616b52456245553062575a504f477058",
    authEnable: "a2060b0891da9584f7d0e8b9a001c23e00",
  },
} as const;

/** Returns the bytes that hexadecimal digits encode. */
export function fromHex(digits: string): Uint8Array {
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Writes bytes as hexadecimal digits. */
export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
