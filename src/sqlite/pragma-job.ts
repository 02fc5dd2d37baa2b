import type { NativeDatabase, SqliteDriver } from './driver.js';

/** Pragmas to run on a connection of their own, on the main thread or in pragma-worker.ts. */
export interface PragmaJob {
  readonly path: string;
  readonly readonly: boolean;
  readonly pragmas: readonly string[];
}

/** The rows of the last pragma. The driver's error class would lose its message between threads. */
export interface PragmaOutcome {
  readonly rows?: readonly unknown[];
  readonly error?: { readonly code: string; readonly message: string };
}

export function runPragmas(Database: SqliteDriver['Database'], { path, readonly, pragmas }: PragmaJob): PragmaOutcome {
  let db: NativeDatabase | undefined;
  try {
    db = new Database(path, { readonly, fileMustExist: true });
    return { rows: Object(pragmas.map((pragma) => db?.pragma(pragma)).at(-1)) };
  } catch (error) {
    const { code, message } = Object(error);
    return { error: { code, message } };
  } finally {
    db?.close();
  }
}
