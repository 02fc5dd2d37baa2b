import { chmodSync, mkdtempSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

/** A directory for this test, which other users may enter. It is removed after the cleanups that are registered later. */
export function scratchDirectory(): string {
  return directoryUntil(onTestFinished);
}

/** The same for all tests of a file. Call it before the file's own `afterAll`. */
export function fileDirectory(): string {
  return directoryUntil(afterAll);
}

function directoryUntil(onEnd: (remove: () => Promise<void>) => void): string {
  const directory = mkdtempSync(join(tmpdir(), 'graft-'));
  onEnd(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  chmodSync(directory, 0o755);
  return directory;
}

/** Makes a folder for this test. @returns a function that writes a file in it, and resolves with the file's path. */
export async function temporaryFiles(): Promise<(name: string, content: string | Uint8Array) => Promise<string>> {
  const folder = scratchDirectory();
  return async (name, content) => {
    const path = join(folder, name);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, content);
    return path;
  };
}

/** The ways in which editors and shells save the same text. */
export const SAVED_FORMS: Readonly<Record<string, (text: string) => string | Uint8Array>> = {
  CRLF: (text) => text.replaceAll('\n', '\r\n'),
  CR: (text) => text.replaceAll('\n', '\r'),
  'a byte order mark': (text) => `\uFEFF${text}`,
  'trailing blanks': (text) => text.replaceAll('\n', ' \t\n'),
  indentation: (text) => text.replace(/^/gm, '  '),
  'no final line break': (text) => text.trimEnd(),
};

const utf16 = (text: string) => Buffer.from(text.replaceAll('\n', '\r\n'), 'utf16le');

/** The forms of UTF-16, which are refused. Windows PowerShell 5 saves the first. */
export const UTF16_FORMS = {
  'UTF-16': (text: string) => utf16(`\uFEFF${text}`),
  'UTF-16BE': (text: string) => utf16(`\uFEFF${text}`).swap16(),
  'UTF-16 without a byte order mark': utf16,
  'UTF-16BE without a byte order mark': (text: string) => utf16(text).swap16(),
};
