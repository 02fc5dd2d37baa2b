// Turns the writes of clients into commands of the map.
import { crc32 } from 'node:zlib';
import type { KeyCommand, MapWrite, TransactionCommand, WriteCommand, WriteStamp } from '../../map/commands.ts';
import type { WriteId } from '../protocol/write-id.ts';

/** Only a transaction can carry a lifetime. Every other write stays a command that a map of version 1 applies. */
export function commandFor(
  { key, value, ttlMs, id }: MapWrite<string> & { readonly id: WriteId | undefined },
  only: KeyCommand<string>['only'],
): WriteCommand<string> {
  if (ttlMs === undefined)
    return { key, value, only, id: id && stampOf(id, crc32(`${only} ${writeText(key, value)}`)) };
  const conditions = only === undefined ? [] : [{ key, version: only === 'absent' ? 0 : only }];
  return transactionWith(id, { conditions, writes: [{ key, value, ttlMs }] });
}

export function transactionWith(
  id: WriteId | undefined,
  { conditions, writes }: TransactionCommand<string>,
): TransactionCommand<string> {
  if (id === undefined) return { conditions, writes };
  let text = '';
  for (const { key, version } of conditions) text += `if ${version} ${key.length} ${key}`;
  for (const { key, value, ttlMs } of writes) text += `write ${ttlMs} ${writeText(key, value)}`;
  return { conditions, writes, id: stampOf(id, crc32(text)) };
}

/**
 * `KvClient` sets keys with transactions, which must not make a map of version 1 wait for all members or lose its rollback. A delete
 * stays a transaction, since a key command does not return the version of a removal. So does one with an id, since all its
 * copies must become the same command.
 */
export function asKeyCommand({ conditions, writes, id }: TransactionCommand<string>): KeyCommand<string> | undefined {
  const [[write], [condition]] = [writes, conditions];
  if (id !== undefined || writes.length > 1 || write?.value === undefined || write.ttlMs !== undefined)
    return undefined;
  if (conditions.length > 1 || conditions.some(({ key }) => key !== write.key)) return undefined;
  return { key: write.key, value: write.value, only: condition?.version === 0 ? 'absent' : condition?.version };
}

/** Receipts store the digest, and a write may be repeated on a node of another release, so the digested text must not change. */
function writeText(key: string, value: string | undefined): string {
  return `${key.length} ${value?.length} ${key}${value}`;
}

/** Keeps 30 bits of the checksum, which V8 stores and prints as a small integer. */
function stampOf({ fence, writer, serial }: WriteId, checksum: number): WriteStamp {
  return [fence, writer, serial, checksum >>> 2];
}
