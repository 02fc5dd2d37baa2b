// Loaded into a process with --import. While the file FULL_MARKER is empty, the disk reports no free space. While it has
// content, opening a file for writing fails without that warning, as with a quota.
import { statSync } from 'node:fs';
import fs from 'node:fs/promises';

const { open, statfs } = fs;
const marker = () => statSync(process.env['FULL_MARKER'], { throwIfNoEntry: false });

fs.statfs = async (path) => ({ ...(await statfs(path)), ...(marker()?.size === 0 && { bfree: 0, bavail: 0 }) });
fs.open = async (path, flags, mode) => {
  if (flags === 'r' || !marker()?.size) return await open(path, flags, mode);
  throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
};
