export function missingFromTypes(beforePath: string, afterPath: string): string[];
