/** Finds or installs better-sqlite3, and resolves with its folder. */
export function ensureSqlite(): Promise<string>;

/** Finds or installs drizzle-orm, and resolves with its folder. */
export function ensureDrizzle(): Promise<string>;

/** Copies examples/sqlite into `folder`, and links the folders of the packages that it imports. */
export function installSqliteExample(
  folder: string,
  packages: { readonly library: string; readonly sqlite: string },
  example?: string,
): void;
