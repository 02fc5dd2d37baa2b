export const RELEASES: readonly string[];
export function builtRelease(commit: string): string;
