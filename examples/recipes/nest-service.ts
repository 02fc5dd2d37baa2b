// After a clean shutdown, NestJS exits by the signal and not with code 0.
import 'reflect-metadata';
import { Controller, Get, Inject, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Reports } from './nest-reports.js';

@Controller()
class LeaderController {
  constructor(@Inject(Reports) private readonly reports: Reports) {}

  @Get()
  status() {
    return { leads: this.reports.isLeader };
  }
}

@Module({ controllers: [LeaderController], providers: [Reports] })
class AppModule {}

const app = await NestFactory.create(AppModule);
app.enableShutdownHooks(); // SIGTERM calls onModuleDestroy
await app.listen(process.env['PORT'] ?? 3000);
await app.get(Reports).start();
