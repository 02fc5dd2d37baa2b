import type { NativeDatabase, SqliteDriver } from './driver.ts';

/** Pragmas to run on a connection of their own, on the main thread or in pragma-worker.ts. */
export interface PragmaJob {
  readonly path: string;
  readonly readonly: boolean;
  readonly pragmas: readonly string[];
}

/** The first column of all rows. The driver's error class would lose its message between threads. */
export interface PragmaOutcome {
  readonly rows: readonly unknown[];
  readonly error?: { readonly code: string; readonly message: string; readonly wasRunning: boolean };
}

export function runPragmas(Database: SqliteDriver['Database'], { path, readonly, pragmas }: PragmaJob): PragmaOutcome {
  let db: NativeDatabase | undefined;
  let wasRunning = false;
  const rows: unknown[] = [];
  try {
    db = new Database(path, { readonly, fileMustExist: true });
    db.exec('PRAGMA fullfsync = ON; PRAGMA temp_store = MEMORY');
    for (const pragma of pragmas) {
      const statement = db.prepare(`PRAGMA ${pragma}`).pluck();
      wasRunning = true;
      for (const row of statement.iterate()) rows.push(row);
    }
    return { rows };
  } catch (error) {
    const { code, message } = Object(error);
    return { rows, error: { code, message, wasRunning } };
  } finally {
    db?.close();
  }
}
