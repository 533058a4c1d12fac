/**
 * Selects among the endpoints behind a gateway. Of the reachable ones, those with the best (lowest) priority are used.
 * Within a priority, weights set the shares, and endpoints without a weight are used round-robin (RFC 2782, as in
 * etcd's gateway).
 */
import type { Random } from "../../ports/index.ts";

/** The address at which a member accepts clients. */
export interface ClientEndpoint {
  readonly host: string;
  readonly port: number;
  /** The SRV priority, from 0 to 65535. Endpoints with a lower value are tried first. */
  readonly priority: number;
  /**
   * The endpoint's relative share of connections within its priority. Weight 0 is rarely chosen if other endpoints have
   * a weight.
   */
  readonly weight: number;
}

/** If some endpoints have a weight, one connection in this many goes to an endpoint of weight 0. */
const unweightedShare = 100;

/** Chooses endpoints and remembers which ones did not respond. */
export class EndpointPool {
  readonly #endpoints: readonly ClientEndpoint[];
  readonly #random: Random;
  readonly #silent = new Set<ClientEndpoint>();
  #turn = 0;

  constructor(endpoints: readonly ClientEndpoint[], { random }: { random: Random }) {
    this.#endpoints = endpoints;
    this.#random = random;
  }

  /** Endpoints that did not respond when they were last tried. */
  get silent(): readonly ClientEndpoint[] {
    return [...this.#silent];
  }

  /** Chooses the endpoint for the next connection; undefined if all endpoints are marked as unreachable. */
  next(): ClientEndpoint | undefined {
    const active = this.#endpoints.filter((one) => !this.#silent.has(one));
    const best = Math.min(...active.map(({ priority }) => priority));
    const equal = active.filter(({ priority }) => priority === best);
    const weighted = equal.filter(({ weight }) => weight > 0);
    const unweighted = equal.filter(({ weight }) => weight === 0);
    const isUnweightedTurn = unweighted.length > 0 && this.#random.below(unweightedShare) === 0;
    if (weighted.length === 0 || isUnweightedTurn) return unweighted[this.#turn++ % unweighted.length];

    let draw = this.#random.below(weighted.reduce((sum, { weight }) => sum + weight, 0));
    return weighted.find(({ weight }) => {
      draw -= weight;
      return draw < 0;
    });
  }

  /** Marks an endpoint as unreachable, so that it is skipped. */
  failed(endpoint: ClientEndpoint): void {
    this.#silent.add(endpoint);
  }

  /** Marks an endpoint as reachable again. */
  answered(endpoint: ClientEndpoint): void {
    this.#silent.delete(endpoint);
  }
}
