/**
 * Limits the writes that are sent again after a member has timed out on them, which is what an overloaded cluster does.
 * As in gRPC's retry design (proposal A6), retries spend tokens and successes earn them.
 */

/** The number of successes that pay for one retry. */
const retryCost = 20;
const tokensMax = 100 * retryCost;

/** The retries that the users of one connection pool may still make. */
export class RetryBudget {
  #tokens = 10 * retryCost;

  /** Records that a call has succeeded. */
  earn(): void {
    if (this.#tokens < tokensMax) this.#tokens++;
  }

  /** Pays for one retry, or returns false if the budget is used up. */
  spend(): boolean {
    if (this.#tokens < retryCost) return false;
    this.#tokens -= retryCost;
    return true;
  }
}
