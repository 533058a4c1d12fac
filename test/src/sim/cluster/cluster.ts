/** The base of every model. A server process can start only in a cluster, so no model runs without the invariants. */
import { type Complain, reportAssertions } from "../checks/bugs.ts";
import { ClusterInvariants } from "../checks/invariants/cluster-invariants.ts";
import { World } from "./world.ts";

/** The simulated time of one run, its invariants and its violations. */
export class Cluster extends World {
  readonly complaints: string[] = [];
  readonly invariants = new ClusterInvariants((text) => this.complain(text));
  readonly #onComplaint: Complain | undefined;

  /** `onComplaint` is called with each violation as it happens. */
  constructor(onComplaint?: Complain) {
    super();
    this.#onComplaint = onComplaint;
    this.afterEvent.push(() => this.invariants.afterEvent());
    reportAssertions((text) => this.complain(text));
  }

  /** Records a violation, which fails the run. */
  complain(text: string): void {
    this.complaints.push(text);
    this.#onComplaint?.(text);
  }
}
