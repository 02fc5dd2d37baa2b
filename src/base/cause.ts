/**
 * Tells whether foreign code has thrown an error. `instanceof Error` does not do: Jest runs tests, and this library
 * with them, in a context with an `Error` class of its own, and the errors that Node throws there are not of that
 * class.
 */
export function isError(thrown: unknown): thrown is Error {
  return typeof thrown === 'object' && thrown !== null && 'name' in thrown && 'message' in thrown;
}

/** Words a thrown value for a message. Anything can be thrown, even a value that cannot be made a text. */
export function causeText(thrown: unknown): string {
  try {
    return String(isError(thrown) ? thrown.message : thrown);
  } catch {
    return 'something that cannot be shown';
  }
}
