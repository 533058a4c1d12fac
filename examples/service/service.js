// One instance of the service: live settings, and a job that only one instance runs at a time.
import { setTimeout as sleep } from "node:timers/promises";

const settingsKey = "config/service";
const defaults = { invoiceMs: 700 };

export async function openService(client, log) {
  const values = client.json();
  const settings = await values.mirror(settingsKey, {
    onStaleChange: (isStale) => log(isStale ? "settings stale" : "settings current"),
  });
  const currentSettings = () => ({ ...defaults, ...settings.get(settingsKey)?.value });

  async function sendInvoices(lock) {
    log("invoices begin", { token: lock.revision });
    try {
      await sleep(currentSettings().invoiceMs, undefined, { signal: lock.signal });
      // The guard rejects the write if this process was paused and another has taken the lock.
      await values.update("invoice-count", (count = 0) => count + 1, { guard: lock.guard });
    } finally {
      log("invoices end", { token: lock.revision });
    }
  }

  return {
    settings,
    currentSettings,
    /** Waits for the lock, and runs the job. `signal` cancels only the wait. */
    runInvoices: (signal) => client.withLock("invoices", sendInvoices, { signal }),
  };
}
