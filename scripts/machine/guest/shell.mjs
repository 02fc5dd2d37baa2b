// Runs in the guest: executes the scripts that arrive on a serial port, and responds with their output and exit codes.
import { execFile } from 'node:child_process';
import { createReadStream, openSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

const fd = openSync('/dev/virtio-ports/shell', 'r+');
/** @param {object} message */
const send = (message) => writeFileSync(fd, `${JSON.stringify(message)}\n`);
const options = { env: { ...process.env, HOME: '/root' }, maxBuffer: 16 * 2 ** 20 };

// This announces the end of the boot.
send({ id: 0 });
for await (const line of createInterface(createReadStream('', { fd }))) {
  const { id, script } = JSON.parse(line);
  execFile('bash', ['-ec', `exec 2>&1 </dev/null\n${script}`], options, (error, output) => {
    send({ id, code: error === null ? 0 : (error.code ?? error.signal), output: output.trimEnd() });
  });
}
