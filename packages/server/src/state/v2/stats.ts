/**
 * Counts v2 operations since the member started. The counters have the same names and order as in `/v2/stats/store`.
 */

/** The v2 operation counters. `watchers` is not counted here, but filled in when the statistics are read. */
export interface V2Stats {
  getsSuccess: number;
  getsFail: number;
  setsSuccess: number;
  setsFail: number;
  deleteSuccess: number;
  deleteFail: number;
  updateSuccess: number;
  updateFail: number;
  createSuccess: number;
  createFail: number;
  compareAndSwapSuccess: number;
  compareAndSwapFail: number;
  compareAndDeleteSuccess: number;
  compareAndDeleteFail: number;
  expireCount: number;
  watchers: number;
}

/** Returns counters that are all zero. */
export function createStats(): V2Stats {
  return {
    getsSuccess: 0,
    getsFail: 0,
    setsSuccess: 0,
    setsFail: 0,
    deleteSuccess: 0,
    deleteFail: 0,
    updateSuccess: 0,
    updateFail: 0,
    createSuccess: 0,
    createFail: 0,
    compareAndSwapSuccess: 0,
    compareAndSwapFail: 0,
    compareAndDeleteSuccess: 0,
    compareAndDeleteFail: 0,
    expireCount: 0,
    watchers: 0,
  };
}

/** The operations whose successes and failures are counted. */
export type CountedOperation = "gets" | "sets" | "delete" | "update" | "create" | "compareAndSwap" | "compareAndDelete";

/** Counts one outcome of an operation. */
export function count(stats: V2Stats, operation: CountedOperation, succeeded: boolean): void {
  stats[`${operation}${succeeded ? "Success" : "Fail"}`]++;
}
