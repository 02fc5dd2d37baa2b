import { transformSync } from 'rolldown/utils';
import { codeBlocks } from '../code-blocks.ts';
import type { Page } from '../pages.ts';

/**
 * Compiles the listing with this mark, which exports one function and imports only types.
 * @returns a loader of that function. Its argument replaces globals, so that each simulated process has its own timers.
 */
export function listingOf({ path, text }: Page, mark: string) {
  const block = codeBlocks(path, text).find((each) => each.mark === mark);
  if (block === undefined) throw new Error(`${path} has no listing marked "${mark}"`);
  const body = transformSync('listing.ts', block.code).code.replace('export function', 'return function');
  return (globals: object) => new Function(...Object.keys(globals), body)(...Object.values(globals));
}
