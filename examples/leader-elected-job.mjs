// Runs a job every second in the elected leader of several processes. When the leader stops, the next candidate takes
// over.
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient } from "etcd-ts";

const client = new EtcdClient({ endpoints: process.env.ETCD_ENDPOINTS ?? "http://127.0.0.1:2379" });
// Closing aborts `leadership.signal`. The next candidate takes over only after `resign` below, when the job has ended.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => client.close());

const name = process.argv[2] ?? `process-${process.pid}`;

async function lead(leadership) {
  console.log(`${name} is the leader`);
  while (!leadership.signal.aborted) {
    // The guard rejects the write if this process was paused and another has become the leader.
    await client.put("reports/last-author", name, { guard: leadership.guard });
    console.log(`${name} ran the job`);
    await sleep(1000, undefined, { signal: leadership.signal });
  }
}

while (!client.isClosed) {
  try {
    console.log(`${name} is a candidate`);
    const leadership = await client.election("reports/leader").campaign(name);
    await lead(leadership).finally(() => leadership.resign());
  } catch (error) {
    if (client.isClosed) break;
    console.error(`${name} will campaign again: ${error.message}`);
    await sleep(1000);
  }
}
