/** An invalid command line. `graft` prints the message with a pointer to `--help`. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}
