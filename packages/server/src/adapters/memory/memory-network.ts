/** The peer network of embedded members and of simulations. */
import { extensionKinds } from "../../features/index.ts";
import { SimulatedNetwork, type SimulatedNetworkParts } from "../../ports/index.ts";

/** An in-memory network whose members advertise the extensions of this release. */
export class MemoryNetwork extends SimulatedNetwork {
  constructor({ clock, random, faults = {} }: Omit<SimulatedNetworkParts, "extensionKinds">) {
    super({ clock, random, faults, extensionKinds });
  }
}
