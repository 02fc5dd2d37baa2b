/** The oldest nats-server whose clusters may keep a pool's votes. */
export const FOR_JETSTREAM_CLUSTERS: string;
/** Finds or installs a nats-server. Rejects with everything that was tried. */
export function ensureNatsServer(options?: {
  readonly log?: (line: string) => void;
  readonly atLeast?: string;
}): Promise<{ readonly path: string; readonly version: string; readonly how: string }>;
