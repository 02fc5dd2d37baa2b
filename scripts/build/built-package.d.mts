/** Builds the working tree as it would be published, and returns the folder with its package.json. */
export function builtPackage(): Promise<string>;
