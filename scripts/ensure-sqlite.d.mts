/** Finds or compiles better-sqlite3, and resolves with its folder. */
export function ensureSqlite(options?: {
  readonly optimized?: boolean;
  readonly target?: { readonly arch: string; readonly abi: string; readonly env: NodeJS.ProcessEnv };
  readonly log?: (line: string) => void;
}): Promise<string>;

/** Finds or installs drizzle-orm, and resolves with its folder. */
export function ensureDrizzle(): Promise<string>;

/** Copies examples/sqlite into `folder`, and links the folders of the packages that it imports. */
export function installSqliteExample(
  folder: string,
  packages: { readonly library: string; readonly sqlite: string },
  example?: string,
): void;
