import { fileURLToPath } from 'node:url';

const PRELOAD = fileURLToPath(new URL('baseline-wasm.cjs', import.meta.url));

/** `NODE_OPTIONS` for a process that lives for seconds. Children inherit it, unless a test gives them another environment. */
export const SHORT_LIVED = `--require ${JSON.stringify(PRELOAD)}`;
