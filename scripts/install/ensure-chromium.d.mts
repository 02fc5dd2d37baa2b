/** Finds or installs a Chromium. Rejects with everything that was tried. */
export function ensureChromium(options?: {
  readonly log?: (line: string) => void;
}): Promise<{ readonly path: string; readonly version: string; readonly how: string }>;
