// Collects the library's warnings instead of printing them. Listeners that tests add still receive them. This is no
// set-up file, because those run again for each test file, and the printer must be replaced once in a process.

export const collectedWarnings: string[] = [];

// Node.js prints warnings with an ordinary listener.
const printers = process.listeners('warning');
process.removeAllListeners('warning');
process.on('warning', (warning: Error & { readonly code?: string }) => {
  if (warning.name === 'GraftWarning') collectedWarnings.push(`${warning.code ? `[${warning.code}] ` : ''}${warning}`);
  else for (const print of printers) print(warning);
});
