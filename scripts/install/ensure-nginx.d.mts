/** Finds or installs nginx, and resolves with its path. Rejects with everything that was tried. */
export function ensureNginx(options?: { readonly log?: (line: string) => void }): Promise<string>;
