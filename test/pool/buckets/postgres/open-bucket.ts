import { onTestFinished } from 'vitest';
import { PostgresBucketDriver } from '../../../../src/pool/buckets/postgres/postgres-bucket-driver.ts';

/** Opens the driver's bucket for one test, with a promise for each request. */
export async function openBucket(
  url: string,
  scope: string,
  { ear = 'ear', schema = 'public', stream = undefined } = {},
) {
  const [heard, told, problems] = [[] as string[], [] as string[], [] as string[]];
  const revisions = new Map<string, number | undefined>();
  const pending = new Map();
  const text = (bytes) => bytes && Buffer.from(bytes).toString();
  const settings = { config: { connectionString: url, stream }, schema, promiseMs: 30_000, openTimeoutMs: 30_000 };
  const bucket = await new PostgresBucketDriver(settings).openBucket({
    ...{ id: 'test', bucket: '', subject: '', scope, ear },
    answered: (request, reply) => pending.get(request)(reply),
    heard: (key, value, revision) => {
      heard.push(`${key}=${text(value)}`);
      revisions.set(heard.at(-1), revision);
    },
    told: (payload) => told.push(text(payload)),
    missed: () => problems.push('missed'),
    report: ({ message }) => problems.push(message),
    ended: ({ message }) => problems.push(message),
  });
  onTestFinished(() => bucket.close());
  const ask = (send) => new Promise((resolve) => send(pending.set(pending.size + 1, resolve).size));
  return {
    heard,
    revisions,
    told,
    problems,
    read: (key) =>
      ask((request) => bucket.read(request, key)).then(({ revision, value }) => ({ revision, value: text(value) })),
    write: (key, expected, value, keepSeconds?) =>
      ask((request) => bucket.write(request, { key, expected, value: Buffer.from(value), keepSeconds })),
    tell: (to, payload, priority?) => bucket.tell(to, Buffer.from(payload), priority),
  };
}
