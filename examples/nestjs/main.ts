// A NestJS application whose scheduled job runs once per tick, however many instances share DATABASE_URL.
import { Inject, Injectable, Module, type OnApplicationShutdown } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { Cron, ScheduleModule, SchedulerRegistry } from "@nestjs/schedule";
import { EtcdClient, EtcdServer } from "etcd-ts";

@Injectable()
class Reports {
  @Inject(EtcdClient) private readonly etcd!: EtcdClient;
  @Inject(SchedulerRegistry) private readonly scheduler!: SchedulerRegistry;

  // With `waitForCompletion`, a shutdown waits for a running tick.
  @Cron("* * * * * *", { name: "report", waitForCompletion: true })
  async report(): Promise<void> {
    // Nest does not pass the scheduled time. The time of the next run names this tick just as well in every instance.
    const tick = this.scheduler.getCronJob("report").nextDate().toJSDate();
    const claim = await this.etcd.claimTick("report", tick);
    if (claim === undefined) return;

    console.log(JSON.stringify({ event: "report", tick, token: claim.revision }));
  }
}

@Module({
  imports: [ScheduleModule.forRoot()],
  providers: [
    {
      provide: "etcd server",
      useFactory: () => EtcdServer.start({ postgres: process.env.DATABASE_URL, schema: "etcd" }),
    },
    { provide: EtcdClient, useFactory: (server: EtcdServer) => server.client(), inject: ["etcd server"] },
    Reports,
  ],
})
class AppModule implements OnApplicationShutdown {
  @Inject("etcd server") private readonly server!: EtcdServer;

  // This is the last hook, so the scheduler has stopped by now.
  async onApplicationShutdown(): Promise<void> {
    await this.server.stop();
  }
}

const app = await NestFactory.createApplicationContext(AppModule, { logger: ["error", "warn"] });
app.enableShutdownHooks();
console.log(JSON.stringify({ event: "ready" }));
