import type { LogRecord, LogSnapshot } from '../../../src/replica/core/replication/log.ts';
import type { LogPorts, SnapshotWriter, StoredLog } from '../../../src/replica/storage/log-storage.ts';
import type { StorageUnderTest } from '../../../src/testing/log-storage-suite/bench.ts';

/** Breaks one promise of a storage. The other calls go to the correct log. */
type Break = (log: StoredLog, ports: LogPorts) => Partial<StoredLog>;

/** Makes a storage whose open log has some calls replaced. */
function withBroken({ storage, cutPower }: StorageUnderTest, change: Break): StorageUnderTest {
  const open = async (ports: LogPorts): Promise<StoredLog> => {
    let report = ports.written;
    const log = await storage.open({ ...ports, written: (upTo) => report(upTo) });
    const broken = change(log, {
      ...ports,
      written(upTo) {
        // The correct log would report it a second time.
        report = () => undefined;
        ports.written(upTo);
      },
    });
    return new Proxy(log, {
      get(target, name) {
        const found: unknown = Reflect.get(name in broken ? broken : target, name);
        return typeof found === 'function' ? found.bind(name in broken ? broken : target) : found;
      },
    });
  };
  return { storage: { open }, cutPower };
}

const without = (kind: LogRecord['kind']): Break => {
  return (log) => ({
    write: (write, records) =>
      log.write(
        write,
        records.filter((record) => record.kind !== kind),
      ),
  });
};

function withWriter(change: (writer: SnapshotWriter) => SnapshotWriter): Break {
  return ({ snapshotStreams: streams }) => ({
    snapshotStreams: { create: (last) => streams.create(last).then(change), open: () => streams.open() },
  });
}

/** Ways to break the contract, with the cases that notice them. */
export const BREAKS: Readonly<Record<string, { readonly change: Break; readonly noticedBy: readonly string[] }>> = {
  'forgets the vote': {
    change: (log) => ({ hardState: { term: log.hardState.term, votedFor: undefined } }),
    noticedBy: ['term, vote and entries of any length', 'no removal, at either end'],
  },
  'forgets the voters': {
    change: without('voters'),
    noticedBy: ['no removal, at either end'],
  },
  'loses removals': {
    change: without('truncate'),
    noticedBy: ['entries that were removed from the end', 'an entry that does not follow'],
  },
  'loses the place of a snapshot': {
    change: without('restart'),
    noticedBy: ['after a snapshot from the leader'],
  },
  'draws a new storage id at each start': {
    change: () => ({ storageId: Math.random() }),
    noticedBy: ['a new log has term 0'],
  },
  'drops one entry too many': {
    change: (log) => ({ read: async (range) => (await log.read(range)).slice(range.from === 21 ? 1 : 0) }),
    noticedBy: ['dropPrefix keeps every entry'],
  },
  'reads without a limit': {
    change: (log) => ({ read: ({ from }) => log.read({ from, maxBytes: 1_000_000 }) }),
    noticedBy: ['read returns entries in order'],
  },
  'lets an older snapshot replace a newer one': {
    change(log) {
      let last: LogSnapshot | undefined;
      return {
        saveSnapshot: async (snapshot) => {
          last = snapshot;
          // The storage below only takes newer ones.
          await log.saveSnapshot({ ...snapshot, index: (log.snapshot?.index ?? 0) + 1 });
        },
        readSnapshot: async () => last ?? (await log.readSnapshot()),
      };
    },
    noticedBy: ['the newest snapshot is there'],
  },
  'reports a snapshot before it is durable': {
    change: (log) => ({
      saveSnapshot: async (snapshot) => {
        // The power cut can remove the unfinished file.
        void log.saveSnapshot(snapshot).catch(() => undefined);
      },
    }),
    noticedBy: ['a power cut leaves a whole snapshot'],
  },
  'commits a snapshot that was aborted': {
    change: withWriter((writer) => ({ ...writer, abort: writer.commit })),
    noticedBy: ['two snapshots can be written in turns'],
  },
  'reports a commit before it is durable': {
    change: withWriter((writer) => ({ ...writer, commit: async () => void writer.commit().catch(() => undefined) })),
    noticedBy: ['a power cut leaves no part of a snapshot'],
  },
  'lets a newer snapshot change one that is open': {
    change: ({ snapshotStreams: streams }) => ({
      snapshotStreams: {
        create: (last) => streams.create(last),
        open: async () => {
          const reader = await streams.open();
          const read = async function* () {
            yield* (await streams.open()).read();
          };
          return reader && { ...reader, read };
        },
      },
    }),
    noticedBy: ['an open snapshot can be read twice'],
  },
  'reports a write before it is durable': {
    change: (log, ports) => ({
      write(write, records) {
        log.write(write, records);
        ports.written(write);
      },
    }),
    noticedBy: ['a power cut takes no write'],
  },
};

/** Makes the storage that breaks the contract in this way. */
export function brokenStorage(subject: StorageUnderTest, name: string): StorageUnderTest {
  const found = BREAKS[name];
  if (found === undefined) throw new Error(`no such way to break a storage: ${name}`);
  return withBroken(subject, found.change);
}
