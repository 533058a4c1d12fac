// Like `@Cron`, but each tick runs in one instance only. The module must provide `EtcdClient`.
import { Inject } from "@nestjs/common";
import { Cron, SchedulerRegistry } from "@nestjs/schedule";
import { EtcdClient, type TickClaim } from "etcd-ts";

type Job = (claim: TickClaim, tick: Date) => Promise<void>;

export function CronOnce(time: string, name: string) {
  return (target: object, key: string, method: PropertyDescriptor): void => {
    const job: Job = method.value;
    Inject(EtcdClient)(target, "cronClient");
    Inject(SchedulerRegistry)(target, "cronJobs");

    method.value = async function (this: { cronClient: EtcdClient; cronJobs: SchedulerRegistry }) {
      // Nest does not pass the scheduled time. The time of the next run names this tick just as well in every instance.
      const tick = this.cronJobs.getCronJob(name).nextDate().toJSDate();
      const claim = await this.cronClient.claimTick(name, tick);
      if (claim !== undefined) await job.call(this, claim, tick);
    };
    // With `waitForCompletion`, a shutdown waits for a running tick.
    Cron(time, { name, waitForCompletion: true })(target, key, method);
  };
}
