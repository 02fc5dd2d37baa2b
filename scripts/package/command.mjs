import { Subprocess } from '../harness/subprocess.mjs';
import { check, expectEqual } from './check.mjs';

/** Tests the command as npm links it, against a real server. */
export async function checkCommand(user, server) {
  await checkDashboard(user, server);
  await checkRun(user, server);
}

/** Loads the page of docs/operations/monitoring.md and all files that it needs. */
async function checkDashboard(user, { url }) {
  await check('graft dashboard serves its page and every file that it names, and ends when it is told to', async () => {
    const args = ['dashboard', '--cluster', 'packed', '--server', url, '--listen', '0', '--timeout', '100ms'];
    const child = new Subprocess(user.path('node_modules/.bin/graft'), args, { cwd: user.folder });
    try {
      const [line] = await child.until('its address', () => /^.*\n/.exec(child.stdout));
      const page = line.trim();
      const files = new Set(['/']);
      for (const file of files) {
        const response = await fetch(new URL(file, page));
        expectEqual([file, response.status], [file, 200]);
        for (const [, linked, imported] of (await response.text()).matchAll(
          /(?:href|src)="([^"]+)"|from ["'](\.[^"']+)["']/g,
        )) {
          files.add(new URL(linked ?? imported, new URL(file, page)).pathname);
        }
      }
      // The crawl has followed both links and imports.
      const expected = ['/dashboard/page/style.css', '/dashboard/page/main.js', '/dashboard/page/summary.js'];
      expectEqual(
        expected.filter((file) => !files.has(file)),
        [],
      );
    } finally {
      child.signal('SIGTERM');
    }
    expectEqual(await child.ended, 0);
  });
}

/** Waits for `graft status` to succeed. Two nodes are enough to elect, and it fails until the third one has started. */
async function healthyStatus(user, cluster, url) {
  const limitMs = Date.now() + 60_000;
  for (;;) {
    try {
      const { stdout } = await user.run('graft', ['status', ...cluster, '--json'], { env: { NATS_URL: url } });
      return JSON.parse(stdout);
    } catch (error) {
      if (Date.now() > limitMs) throw error;
    }
  }
}

/** Runs three nodes, as in docs/reference/cli.md. */
async function checkRun(user, { url }) {
  await check('three graft run elect; after kill -9 of the one that leads another runs the program', async () => {
    const env = { ...process.env, NATS_URL: url };
    const cluster = ['--cluster', 'packed', '--voters', 'a,b,c'];
    const program = ['--', 'sh', '-c', 'echo works; sleep 600'];
    const nodes = ['a', 'b', 'c'].map((id) => {
      const args = ['run', ...cluster, '--id', id, '--log', `./packed-${id}.json`, ...program];
      const child = new Subprocess(user.path('node_modules/.bin/graft'), args, { cwd: user.folder, env });
      return { id, child };
    });
    const output = () => nodes.map(({ child }) => child.stdout).join('');
    const untilWorks = async (times) => {
      const limitMs = Date.now() + 60_000;
      while (output().split('works').length <= times) {
        if (Date.now() > limitMs) throw new Error(`it did not work ${times} times: ${output()}`);
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    };
    try {
      await untilWorks(1);
      const { leader } = await healthyStatus(user, cluster, url);
      nodes.find(({ id }) => id === leader).child.signal('SIGKILL');
      await untilWorks(2);
    } finally {
      await Promise.all(nodes.map(({ child }) => child.stop('SIGTERM')));
    }
  });
}
