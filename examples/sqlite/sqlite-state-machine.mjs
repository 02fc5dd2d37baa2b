// Re-exports graft-election/sqlite for programs that import this file. New programs import the package directly.
import { createRequire } from 'node:module';
import * as sqlite from 'graft-election/sqlite';

/** Like any other error of `execute`, it undoes the command. */
export class Rejection extends Error {}

/** Uses the better-sqlite3 that is installed beside this file, also where graft-election is only linked. */
export class SqliteStateMachine extends sqlite.SqliteStateMachine {
  constructor(options) {
    super({ driver: createRequire(import.meta.url).resolve('better-sqlite3'), ...options });
  }
}
