/** Compiles the library to JavaScript. `folder` has the same files as src/. */
export function compiledLibrary(): { readonly folder: string };
