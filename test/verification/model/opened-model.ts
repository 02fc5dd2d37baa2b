// The explorer needs the opened core (open-names.ts). What a test imports without the query is the core as it ships.

export { Elector } from '../../../src/election/core/elector.ts?opened';
export { BUGS } from './bugs.ts?opened';
export { check } from './check.ts?opened';
export { Cluster } from './cluster.ts?opened';
export { copyGraph, visitGraph, writeGraph } from './object-graph.ts?opened';
export { putToRest } from './rest.ts?opened';
export { StepCache } from './step-cache.ts?opened';
export { tell } from './story.ts?opened';
export { Symmetry } from './symmetry.ts?opened';
