/**
 * The rule of the comparison: whatever survives an event on a reference must survive it on the judged build. An
 * intended difference is excused only if the application gets an error.
 */
import type { Ability, AppOptions, Library } from "./app.ts";
import type { EventName } from "./events.ts";

/** The loss of an application that got no error. */
export const silentLoss = "no error was reported";

/** Whether one ability of one application has survived on one server. */
export interface Outcome {
  readonly server: string;
  readonly library: Pick<Library, "name" | "predecessor">;
  readonly route: AppOptions["route"];
  readonly ability: Ability;
  /** The application's error or `silentLoss`, or undefined if the ability has survived. Errors are never compared. */
  readonly loss: string | undefined;
}

/** An ability that the judged build lost and a reference kept, or a resource of which it needs more. */
export interface Difference {
  /** The application and its ability, or the resource. */
  readonly subject: string;
  readonly detail: string;
  readonly isIntended: boolean;
}

interface IntendedDifference {
  readonly why: string;
  readonly manual: string;
  readonly events: readonly EventName[];
  readonly abilities: readonly Ability[];
  /** The libraries that have no means to report this loss. The manual must name them. */
  readonly silentLibraries?: readonly string[];
}

/** Everything that etcd-ts ends on purpose although a reference does not, with its place in the manual. */
export const intendedDifferences: readonly IntendedDifference[] = [
  {
    why: "Deleting a user or changing their password ends their watches.",
    manual: "docs/security.md#revocation",
    events: ["changed password", "recreated user"],
    abilities: ["config watch", "jobs watch"],
  },
  {
    why: "A watch is cancelled in place of an event that its user may no longer read.",
    manual: "docs/security.md#revocation",
    events: ["revoked permission"],
    abilities: ["jobs watch"],
    silentLibraries: ["python-etcd3"],
  },
  {
    why: "Enabling authentication ends the watches of anonymous clients.",
    manual: "docs/security.md#revocation",
    events: ["enabled authentication"],
    abilities: ["config watch", "jobs watch"],
  },
  {
    why: "A client that reads nothing of its pending events for a minute is disconnected.",
    manual: "docs/limits.md#paused-clients",
    events: ["paused reader for 90 s"],
    abilities: ["config watch", "jobs watch"],
  },
];

/** Returns whether the application has kept the ability. */
export function hasSurvived({ loss }: Outcome): boolean {
  return loss === undefined;
}

/** Returns the losses among the judged outcomes that at least one reference does not share. */
export function findDifferences(
  event: EventName,
  judged: readonly Outcome[],
  references: readonly Outcome[],
): Difference[] {
  return judged.flatMap(({ library, route, ability, loss }) => {
    const survivors = references
      .filter((one) => one.library.name === library.name || one.library.name === library.predecessor)
      .filter((one) => one.route === route && one.ability === ability && hasSurvived(one));
    if (loss === undefined || survivors.length === 0) return [];

    const servers = new Set(survivors.map(({ server }) => server));
    const intended = intendedDifferences.find((one) => one.events.includes(event) && one.abilities.includes(ability));
    const isExcused = loss !== silentLoss || intended?.silentLibraries?.includes(library.name) === true;
    return {
      subject: `${library.name}, ${route}, ${ability}`,
      detail: `survives on ${[...servers].join(" and ")}, but here: ${loss}`,
      isIntended: intended !== undefined && isExcused,
    };
  });
}
