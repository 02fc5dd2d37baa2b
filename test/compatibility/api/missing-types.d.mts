import type { Declarations } from './declarations.mjs';

export function missingFromTypes(before: Declarations, after: Declarations): string[];
