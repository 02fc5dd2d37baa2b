import type { Server } from 'node:net';

/** Finds an unused port of 127.0.0.1, and listens there until the caller closes `holder`. */
export function holdPort(): Promise<{ readonly port: number; readonly holder: Server }>;

/** Finds a port of 127.0.0.1 that refuses connections, and that no other call returns. */
export function freePort(): Promise<number>;
