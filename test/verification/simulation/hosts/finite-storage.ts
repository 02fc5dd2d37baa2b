import type { SegmentFileSystem } from '../../../../src/storage/files/file-system.ts';
import { SimulatedHostStorage } from '../../../../src/testing/index.ts';

/** A simulated disk that reports its free space, and fails a write that does not fit. A removed file takes no space. */
export class FiniteHostStorage extends SimulatedHostStorage {
  /** If this is undefined when the log is opened, the disk has no limit and cannot be measured. */
  capacityBytes: number | undefined;
  /** Another program takes all free space but `keepsFreeBytes`, until the capacity has fallen to `toBytes`. */
  shrinking: { readonly toBytes: number; readonly keepsFreeBytes: number } | undefined;

  protected override mount(): SegmentFileSystem {
    const fs = super.mount();
    if (this.capacityBytes === undefined) return fs;
    const freeBytes = async (): Promise<number> => {
      const usedBytes = (await fs.readdir('/')).reduce((sum, name) => sum + this.disk.read(`/${name}`).length, 0);
      if (this.shrinking !== undefined) {
        const { toBytes, keepsFreeBytes } = this.shrinking;
        this.capacityBytes = Math.max(toBytes, Math.min(this.capacityBytes, usedBytes + keepsFreeBytes));
      }
      return Math.max(0, this.capacityBytes - usedBytes);
    };
    const open: SegmentFileSystem['open'] = async (path, ...rest) => {
      const file = await fs.open(path, ...rest);
      const checkRoom = async (size: number): Promise<void> => {
        const growth = size - Number((await file.stat({ bigint: true })).size);
        if (growth <= 0 || growth <= (await freeBytes())) return;
        throw Object.assign(new Error(`ENOSPC: no space for ${growth} more bytes of ${path}`), { code: 'ENOSPC' });
      };
      return {
        ...file,
        writeFile: (bytes) => checkRoom(bytes.length).then(() => file.writeFile(bytes)),
        overwrite: (bytes, position) => checkRoom(position + bytes.length).then(() => file.overwrite(bytes, position)),
      };
    };
    return { ...fs, open, freeBytes };
  }
}
