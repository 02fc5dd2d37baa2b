/** Compiles the model. Returns the path of a folder with `test/verification/model/` and `src/election/core/` in it. */
export function compiledModelDir(): string;
