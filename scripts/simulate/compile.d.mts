import type { SoughtBug } from '../../test/verification/simulation/bugs/bugs.js';

/** Compiles the simulation, with `bug` in all nodes. Returns the path of a folder with `src/` and `test/verification/simulation/` in it. */
export function compiledSimulation(options?: { readonly bug?: SoughtBug }): string;
