// A write with an id may be sent any number of times, and is applied once (docs/internals/replication.md, rule 53, write ids).

/** Has a fence for new ids. Only a cluster that takes ids sends it. */
export const FENCE_HEADER = 'graft-fence';

/** Written as `FENCE.WRITER.SERIAL`. */
export interface WriteId {
  /** A version of the map from before the first copy of the write was sent. */
  readonly fence: number;
  /** A random name, under which one write is made at a time. */
  readonly writer: string;
  /** Rises with each write of the writer. */
  readonly serial: number;
}

export function formatWriteId({ fence, writer, serial }: WriteId): string {
  return `${fence}.${writer}.${serial}`;
}

/** Returns undefined if it is malformed. A short name is refused, since two clients would be likely to choose it. */
export function parseWriteId(text: string): WriteId | undefined {
  const parts = /^(\d{1,16})\.([\w-]{16,64})\.([1-9]\d{0,14})$/.exec(text);
  const fence = Number(parts?.[1]);
  if (parts?.[2] === undefined || !Number.isSafeInteger(fence)) return undefined;
  return { fence, writer: parts[2], serial: Number(parts[3]) };
}
