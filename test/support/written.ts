import type { Readable } from 'node:stream';

/** Takes everything that the stream has buffered. Without a size, `read()` returns only one chunk. */
export function takeText(stream: Readable): string {
  let text = '';
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) text += chunk;
  return text;
}
