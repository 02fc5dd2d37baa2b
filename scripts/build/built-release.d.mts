export function builtRelease(): string;
