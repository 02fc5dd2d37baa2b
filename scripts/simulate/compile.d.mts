import type { SoughtBug } from '../../test/verification/simulation/bugs/bugs.js';

/** Compiles the simulation. Returns the path of a folder with `src/` and `test/verification/simulation/` in it. */
export function compiledSimulation(): string;

/** Returns the path of a copy of the compiled simulation `real`, with `bug` in all nodes. */
export function withBug(real: string, bug: SoughtBug): string;
