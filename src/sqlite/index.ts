/**
 * `graft-election/sqlite`: a replicated SQLite database, as the state machine of a `Replica`. It needs better-sqlite3.
 *
 * @packageDocumentation
 */

export { type SqliteOptions, SqliteStateMachine } from './sqlite-state-machine.ts';
export type { SqliteCommand } from './statement-list.ts';
export type { SqliteStatement } from './statements.ts';
