/**
 * Decides which certificates a set of revoked serial numbers covers, for members and for `etcdutl cert`.
 *
 * `etcdutl` composes a serial number of its holder, the time at which that holder was enrolled, and random bytes. Such
 * a number in a revocation list also revokes the holder's other certificates of the same or an earlier enrollment. A
 * revocation therefore covers certificates that the folder has no record of, or that it issues later, because it was
 * restored from a backup. Any other serial number revokes only itself.
 *
 * Only the lists of a CA from `etcdutl init` may be read this way. OpenSSL counts up from a random number of the same
 * length, so all serial numbers of one CA in 128 look like those of a single holder.
 */

/** The parts of a serial number that `etcdutl` issues. */
export interface SerialParts {
  /** Identifies the member or user, in 12 hexadecimal digits. */
  readonly holderId: string;
  /** When the holder was created, or given new keys after a revocation, in Unix milliseconds. */
  readonly enrolledMs: number;
  /** Makes the serial number unique, in 14 hexadecimal digits. */
  readonly random: string;
}

/** The first byte of a composed serial number. It keeps the number positive, and 20 bytes long. */
const marker = "7e";
const composedSerial = /^7e([\da-f]{12})([\da-f]{12})[\da-f]{14}$/;

/** Returns the serial number that consists of the given parts, in hexadecimal. */
export function composeSerial({ holderId, enrolledMs, random }: SerialParts): string {
  return marker + holderId + enrolledMs.toString(16).padStart(12, "0") + random;
}

/** Normalizes a hexadecimal serial number: lower case, without leading zeros. */
export function serialOf(hex: string): string {
  return hex.toLowerCase().replace(/^0+(?=.)/, "");
}

/** An immutable set of revocations. Its methods take hexadecimal serial numbers in any spelling. */
export class RevokedSerials {
  readonly #single = new Set<string>();
  /** For each holder ID, the latest enrollment that is revoked. */
  readonly #enrollments = new Map<string, number>();

  constructor(serials: Iterable<string>) {
    for (const serial of serials) {
      const parts = partsOf(serial);
      if (parts === undefined) this.#single.add(serialOf(serial));
      else if (!this.covers(serial)) this.#enrollments.set(parts.holderId, parts.enrolledMs);
    }
  }

  /** Returns whether the certificate with this serial number is revoked. */
  covers(serial: string): boolean {
    const parts = partsOf(serial);
    if (parts === undefined) return this.#single.has(serialOf(serial));
    return parts.enrolledMs <= this.revokedUntilMs(parts.holderId);
  }

  /** Returns the latest revoked enrollment of a holder, or -1 if there is none. */
  revokedUntilMs(holderId: string): number {
    return this.#enrollments.get(holderId) ?? -1;
  }

  /** Returns the shortest sorted list that revokes the same certificates. Equivalent sets have equal lists. */
  toList(): string[] {
    const composed = Array.from(this.#enrollments, ([holderId, enrolledMs]) =>
      composeSerial({ holderId, enrolledMs, random: "0".repeat(14) }),
    );
    return [...this.#single, ...composed].sort();
  }
}

function partsOf(serial: string): Omit<SerialParts, "random"> | undefined {
  const [, holderId, time] = composedSerial.exec(serialOf(serial)) ?? [];
  if (holderId === undefined || time === undefined) return undefined;
  return { holderId, enrolledMs: Number.parseInt(time, 16) };
}
