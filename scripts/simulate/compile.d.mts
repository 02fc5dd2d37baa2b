import type { SoughtBug } from '../../test/simulation/bugs/bugs.js';

/** Compiles the simulation, with `bug` in all nodes. Returns the path of a folder with `src/` and `test/simulation/` in it. */
export function compiledSimulation(options?: { readonly bug?: SoughtBug }): string;
