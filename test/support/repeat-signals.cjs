// Preloaded into a process, this repeats its first SIGINT or SIGTERM. Under npm and pnpm, one Ctrl-C arrives twice: from the
// terminal, and forwarded. A test cannot send both itself, because the kernel merges signals that come together.
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => process.nextTick(() => process.kill(process.pid, signal)));
}
