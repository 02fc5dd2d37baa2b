import { fileURLToPath } from 'node:url';
import { SHORT_LIVED } from './short-lived.ts';

const PRELOAD = fileURLToPath(new URL('repeat-signals.cjs', import.meta.url));

/** The environment of a process that receives its first SIGINT or SIGTERM twice, as under npm. */
export const REPEATED_SIGNALS = { NODE_OPTIONS: `${SHORT_LIVED} --require ${JSON.stringify(PRELOAD)}` };
