// A NestJS application whose scheduled job runs once per tick, however many instances share DATABASE_URL.
import { Inject, Injectable, Module, type OnApplicationShutdown } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { ScheduleModule } from "@nestjs/schedule";
import { EtcdClient, EtcdServer, type TickClaim } from "etcd-ts";
import { CronOnce } from "./cron-once.js";

@Injectable()
class Reports {
  @CronOnce("* * * * * *", "report")
  async report(claim: TickClaim, tick: Date): Promise<void> {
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
