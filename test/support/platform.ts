import { onTestFinished } from 'vitest';

/**
 * Sets `process.platform` until the test ends. Only this library's own branches follow it: the kernel and Node.js
 * behave as before. Not for concurrent tests.
 */
export function imitatePlatform(platform: NodeJS.Platform): void {
  const real = process.platform;
  Object.defineProperty(process, 'platform', { value: platform });
  onTestFinished(() => {
    Object.defineProperty(process, 'platform', { value: real });
  });
}
