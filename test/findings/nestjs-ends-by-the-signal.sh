#!/usr/bin/env bash
# With `enableShutdownHooks()` a NestJS service answers SIGTERM by its shutdown hooks. One would guess that the process, once
# they are through, ends with exit code 0, as it does after `app.close()`. NestJS takes its listener away instead and sends
# itself the same signal: however orderly the end, it looks like a kill. (Docker says "Exited (143)", and a policy that
# restarts what has failed restarts it.)
#
# Seen with @nestjs/core 12.7.0 and @nestjs/common 12.6.3, on Node.js 20.20.
set -u
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund @nestjs/core@12.7.0 @nestjs/common@12.6.3 reflect-metadata@0.2.2 rxjs@7.8.2

cat >service.mjs <<'END'
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';

class AppModule {
  onApplicationShutdown(signal) {
    console.log(`hook: ${signal}`);
  }
}
Module({})(AppModule);

const app = await NestFactory.createApplicationContext(AppModule, { logger: false });
app.enableShutdownHooks();
const keepRunning = setInterval(() => {}, 1_000);
if (process.argv[2] === 'close') {
  await app.close();
  clearInterval(keepRunning);
} else {
  process.kill(process.pid, 'SIGTERM');
}
END

seen="close: $(node service.mjs close), exit code $?
SIGTERM: $(node service.mjs signal), exit code $?"
echo "$seen"
[ "$seen" = 'close: hook: undefined, exit code 0
SIGTERM: hook: SIGTERM, exit code 143' ]
