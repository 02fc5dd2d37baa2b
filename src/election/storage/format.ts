import { hash } from 'node:crypto';
import { GraftError } from '../../base/errors.ts';
import { isRecord } from '../../base/json.ts';
import { describe, isNodeId, type NodeId } from '../../base/names.ts';
import type { Overwrite } from '../../storage/files/durable-writes.ts';
import { type DurableState, NEW_STATE } from './term-log.ts';

/**
 * A vote file is one JSON object in three blocks. Go graft finds its own two fields in it and skips the others.
 *
 * The middle block is graft's envelope, with copies `A` before it and `B` after it. Each save overwrites the middle and
 * one of the copies, alternately, in a single write. The other copy keeps the previous save. So after any crash, some
 * envelope has a correct digest: the old one or the new one (rule 1).
 */
interface Block {
  readonly before: string;
  readonly after: string;
}

/** The OS page size. Most disks write that much at once, so a write to one block does not affect its neighbour. */
export const LOG_BLOCK_BYTES = 4096;
const COPY_A: Block = { before: '{"A":', after: ',\n' };
const MIDDLE: Block = { before: '', after: ',\n' };
const COPY_B: Block = { before: '"B":', after: '}\n' };
/** A copy that was never written. */
const NO_COPY = 'null';
/** Blocks are padded with spaces after the envelope, which contains none. */
const PADDING = ' '.repeat(LOG_BLOCK_BYTES);

/** The content of a vote file. */
export interface LogImage {
  readonly state: DurableState;
  /** The number of the last save, if the next one can overwrite in place; undefined if the file must be replaced. */
  readonly save: number | undefined;
  /** True for a file in the three-block format, even if it is partly corrupt. */
  readonly isOurs: boolean;
  /** See {@link Enveloped.fileId}. */
  readonly fileId?: string | undefined;
}

/** The content of an absent or empty file. */
export const NO_IMAGE: LogImage = { state: NEW_STATE, save: undefined, isOurs: false };

/**
 * Encodes a new file that holds `state` as save number 1. A state too long for a block, such as a long vote from Go
 * graft, is written as a bare envelope. Such a file cannot be overwritten in place.
 * @throws GraftError `INTERNAL` unless the term is a non-negative safe integer.
 */
export function encodeImage(
  state: DurableState,
  fileId?: string,
): { readonly bytes: Uint8Array; readonly save: number | undefined } {
  const envelope = encodeEnvelope({ state, save: 1, fileId });
  if (!fits(envelope)) return { bytes: Buffer.from(encodeEnvelope({ state, save: undefined })), save: undefined };
  return { bytes: inBlocks([COPY_A, NO_COPY], [MIDDLE, fieldsOf(envelope)], [COPY_B, envelope]), save: 1 };
}

/** Returns the bytes of {@link encodeImage} alone. */
export function encodeLog(state: DurableState): Uint8Array {
  return encodeImage(state).bytes;
}

/**
 * Encodes save number `save`, to overwrite a file that holds this save or the previous one. Undefined if `state` is too
 * long for a block.
 */
export function encodeOverwrite(state: DurableState, save: number, fileId?: string): Overwrite | undefined {
  const envelope = encodeEnvelope({ state, save, fileId });
  if (!fits(envelope)) return undefined;
  const fields = fieldsOf(envelope);
  return isInB(save)
    ? { position: LOG_BLOCK_BYTES, bytes: inBlocks([MIDDLE, fields], [COPY_B, envelope]) }
    : { position: 0, bytes: inBlocks([COPY_A, envelope], [MIDDLE, fields]) };
}

/** Splits an overwrite into one write per block: first the middle, then the copy. */
export function blockByBlock({ position, bytes }: Overwrite): readonly Overwrite[] {
  const first = { position, bytes: bytes.subarray(0, LOG_BLOCK_BYTES) };
  const second = { position: position + LOG_BLOCK_BYTES, bytes: bytes.subarray(LOG_BLOCK_BYTES) };
  return position === LOG_BLOCK_BYTES ? [first, second] : [second, first];
}

/**
 * Decodes the state in a vote file. An empty file is a new node. `file` names the file in errors.
 * @throws GraftError as {@link decodeImage}.
 */
export function decodeLog(bytes: Uint8Array, file: string): DurableState {
  return decodeImage(bytes, file).state;
}

/**
 * Decodes a vote file: the newest intact envelope in the three-block format, otherwise graft's bare envelope.
 * @throws GraftError `LOG_CORRUPT`, `LOG_TERM_TOO_LARGE`.
 */
export function decodeImage(bytes: Uint8Array, file: string): LogImage {
  if (bytes.length === 0) return NO_IMAGE;
  if (bytes.length !== 3 * LOG_BLOCK_BYTES) return fromPlainGraft(bytes, file);
  const [a, middle, b] = [COPY_A, MIDDLE, COPY_B].map((block, index) => read(block, blockAt(bytes, index), file));
  const newest = [a, middle, b].reduce((best, each) => (numberOf(each) > numberOf(best) ? each : best));
  // Not our format, or no envelope is intact. Any error describes it as a file of Go graft.
  if (newest?.save === undefined) return fromPlainGraft(bytes, file);
  const { state, save, fileId } = newest;
  // If only the middle held the newest state, the next save would overwrite the only intact envelope.
  const isWhole = middle?.save === save && (isInB(save) ? b : a)?.save === save;
  return { state, save: isWhole ? save : undefined, isOurs: true, fileId };
}

function fromPlainGraft(bytes: Uint8Array, file: string): LogImage {
  return { state: decodeEnvelope(bytes, file).state, save: undefined, isOurs: false };
}

function isInB(save: number): boolean {
  return save % 2 === 1;
}

function numberOf(envelope: Enveloped | undefined): number {
  return envelope?.save ?? 0;
}

/** Returns the envelope without its braces, so that its fields become fields of the outer object. */
function fieldsOf(envelope: string): string {
  return envelope.slice(1, -1);
}

function fits(envelope: string): boolean {
  return (
    Math.max(COPY_A.before.length, COPY_B.before.length) + envelope.length + COPY_A.after.length <= LOG_BLOCK_BYTES
  );
}

/** Pads blocks with spaces. Everything is ASCII, because an envelope is JSON around base64. */
function inBlocks(...blocks: readonly (readonly [Block, string])[]): Uint8Array {
  const bytes = Buffer.allocUnsafe(blocks.length * LOG_BLOCK_BYTES).fill(' ');
  blocks.forEach(([{ before, after }, content], index) => {
    const start = index * LOG_BLOCK_BYTES;
    bytes.write(before + content, start, 'latin1');
    bytes.write(after, start + LOG_BLOCK_BYTES - after.length, 'latin1');
  });
  return bytes;
}

function blockAt(image: Uint8Array, index: number): string {
  const start = image.byteOffset + index * LOG_BLOCK_BYTES;
  return Buffer.from(image.buffer, start, LOG_BLOCK_BYTES).toString('latin1');
}

/** Reads the envelope in a block; undefined if it is absent or torn. */
function read({ before, after }: Block, text: string, file: string): Enveloped | undefined {
  if (!text.startsWith(before) || !text.endsWith(after)) return undefined;
  const content = withoutPadding(text.slice(before.length, -after.length));
  try {
    return decodeEnvelope(Buffer.from(content.startsWith('{') ? content : `{${content}}`, 'latin1'), file);
  } catch (error) {
    if (error instanceof GraftError && error.code === 'LOG_CORRUPT') return undefined;
    throw error;
  }
}

/** Equivalent to `trimEnd`, which is ten times slower on the thousands of spaces in a block. */
function withoutPadding(text: string): string {
  const length = text.indexOf(' ');
  const isFilled = text.slice(length) === PADDING.slice(0, text.length - length);
  return isFilled ? text.slice(0, length) : text.trimEnd();
}

/** One state in an envelope. */
export interface Enveloped {
  readonly state: DurableState;
  /** The number of the save that wrote it; undefined if Go graft did. */
  readonly save: number | undefined;
  /** Identifies the file that it was written to, so that a copy can be recognized. A stored file may lack it. */
  readonly fileId?: string | undefined;
}

/**
 * Encodes `state` in graft's envelope (docs/internals/election.md, section 5). Without a node id and a save number, it
 * is byte-identical to Go graft's. Go graft can read it with them too, because it skips unknown fields.
 * @throws GraftError `INTERNAL` unless the term is a non-negative safe integer.
 */
export function encodeEnvelope({ state, save, fileId }: Enveloped): string {
  if (!Number.isSafeInteger(state.term) || state.term < 0) {
    throw new GraftError('INTERNAL', `term ${state.term} is to be saved: a term is a safe integer from 0`);
  }
  const data = goJson({
    CurrentTerm: state.term,
    VotedFor: state.votedFor ?? '',
    NodeId: state.nodeId,
    New: state.isNew || undefined,
    GrantMs: state.grantMs,
    Save: save,
    FileId: fileId,
  });
  return `{"SHA":"${sha1Base64(data)}","Data":"${Buffer.from(data).toString('base64')}"}`;
}

/**
 * Decodes an envelope. `file` names its file in errors.
 *
 * @throws GraftError `LOG_CORRUPT` with what was expected and found. `LOG_TERM_TOO_LARGE` with the exact digits of a
 * term that is not a safe integer, because a rounded term could be voted in twice (rule 1).
 */
export function decodeEnvelope(bytes: Uint8Array, file: string): Enveloped {
  const envelope = parseObject(bytes, file, 'the file');
  const digest = parseBase64(envelope.fields['SHA'], file, 'SHA');
  const data = parseBase64(envelope.fields['Data'], file, 'Data');
  checkDigest(digest, data, file);

  const { fields, text } = parseObject(data, file, 'Data');
  const grantMs = parsePositive(fields['GrantMs'], file, 'GrantMs');
  const state = {
    term: parseTerm(fields['CurrentTerm'], text, file),
    votedFor: parseVote(fields['VotedFor'], file),
    nodeId: parseOwnerId(fields['NodeId'], file),
    isNew: parseNew(fields['New'], file),
    ...(grantMs !== undefined && { grantMs }),
  };
  const fileId = typeof fields['FileId'] === 'string' ? fields['FileId'] : undefined;
  return { state, save: parsePositive(fields['Save'], file, 'Save'), fileId };
}

/** Escapes five characters that Go escapes and JSON.stringify does not. A vote written by Go graft can contain them. */
function goJson(value: object): string {
  return JSON.stringify(value).replace(/[<>&\u2028\u2029]/g, (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}

function sha1Base64(data: Uint8Array | string): string {
  return hash('sha1', data, 'base64');
}

function sha1(bytes: Uint8Array): Buffer {
  return Buffer.from(sha1Base64(bytes), 'base64');
}

function checkDigest(digest: Uint8Array, data: Uint8Array, file: string): void {
  const expected = sha1(data);
  if (expected.equals(digest)) return;
  // Before 2025, graft wrote the data followed by the digest of an empty input, instead of a digest.
  if (Buffer.concat([data, sha1(new Uint8Array())]).equals(digest)) return;
  const found = Buffer.from(digest).toString('base64');
  throw corrupt(file, `SHA ${expected.toString('base64')}, the sha1 of Data`, describe(found));
}

interface ParsedObject {
  readonly text: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

function parseObject(bytes: Uint8Array, file: string, what: string): ParsedObject {
  let value: unknown;
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    value = JSON.parse(text);
  } catch (error) {
    throw corrupt(file, `JSON in ${what}`, `${bytes.length} bytes that are not JSON`, error);
  }
  if (!isRecord(value)) {
    throw corrupt(file, `a JSON object in ${what}`, Array.isArray(value) ? 'an array' : describe(value));
  }
  return { text, fields: { ...value } };
}

function parseBase64(value: unknown, file: string, field: string): Uint8Array {
  if (typeof value === 'string') {
    const bytes = Buffer.from(value, 'base64');
    // Buffer.from skips invalid characters, so accept only the canonical encoding.
    if (bytes.toString('base64') === value) return bytes;
  }
  throw corrupt(file, `base64 in ${field}`, describe(value));
}

function parseTerm(value: unknown, text: string, file: string): number {
  // The parsed number is rounded already: 9007199254740993 has become …992, and 7.00000000000000001 a plain 7.
  const digits = typeof value === 'number' ? numberAsWritten(text, 'CurrentTerm') : undefined;
  if (digits === undefined || !/^(?:0|[1-9][0-9]*)$/.test(digits)) {
    throw corrupt(file, 'a whole number from 0 in CurrentTerm', digits ?? describe(value));
  }
  const term = Number(digits);
  if (Number.isSafeInteger(term)) return term;
  throw new GraftError(
    'LOG_TERM_TOO_LARGE',
    `log ${file} holds term ${digits}, which is greater than ${Number.MAX_SAFE_INTEGER}, the highest that this ` +
      'library supports; the file is left as it is. Elections never get that far, so a peer once sent a term out of ' +
      'range. Restart the whole cluster, with a new log on every node',
  );
}

/**
 * Returns the source text of the number under the top-level `key`. `text` is known to be valid JSON, so a quote opens a
 * string, and digits outside strings are a number.
 */
function numberAsWritten(text: string, key: string): string | undefined {
  const quoted = text.replace(/"(?:[^"\\]|\\.)*"|-?[0-9][0-9.eE+-]*/g, (token) => {
    return token.startsWith('"') ? token : `"${token}"`;
  });
  const fields: Record<string, unknown> = { ...JSON.parse(quoted) };
  const digits = fields[key];
  return typeof digits === 'string' ? digits : undefined;
}

function parseVote(value: unknown, file: string): string | undefined {
  if (typeof value !== 'string') throw corrupt(file, 'a string in VotedFor', describe(value));
  return value === '' ? undefined : value;
}

function parseOwnerId(value: unknown, file: string): NodeId | undefined {
  if (value === undefined || isNodeId(value)) return value;
  throw corrupt(file, 'no NodeId or a valid one', describe(value));
}

function parseNew(value: unknown, file: string): boolean {
  if (value === undefined || typeof value === 'boolean') return value ?? false;
  throw corrupt(file, 'no New or a boolean one', describe(value));
}

function parsePositive(value: unknown, file: string, field: string): number | undefined {
  if (value === undefined || (typeof value === 'number' && Number.isSafeInteger(value) && value > 0)) return value;
  throw corrupt(file, `no ${field} or a whole number from 1`, describe(value));
}

function corrupt(file: string, expected: string, found: string, cause?: unknown): GraftError {
  return new GraftError(
    'LOG_CORRUPT',
    `log ${file} is corrupt: expected ${expected}, found ${found}. The file is left as it is: move it away and start ` +
      'the node again. Do not restore a backup, which may lack a vote (docs/operations/recovery.md)',
    { cause },
  );
}
