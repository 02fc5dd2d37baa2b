import { randomUUID } from 'node:crypto';
import { existsSync, renameSync, rmSync } from 'node:fs';

/**
 * Makes the folder `home` with `make`, unless it exists. Several processes may do so at once. Each fills a draft of its
 * own, and the first one to finish moves it into place.
 * @returns the path of `home`.
 */
export function madeOnce(home, make) {
  if (existsSync(home)) return home;
  const draft = `${home}.${randomUUID()}`;
  make(draft);
  try {
    renameSync(draft, home);
  } catch (error) {
    if (!existsSync(home)) throw error;
    rmSync(draft, { recursive: true });
  }
  return home;
}
