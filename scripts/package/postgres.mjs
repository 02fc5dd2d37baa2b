import { PostgresServer } from '../harness/postgres-server.mjs';
import { ensurePostgres } from '../install/ensure-postgres.mjs';
import { check, expectEqual } from './check.mjs';
import { compile, NEWEST } from './typescript.mjs';
import { pinned, UserProject } from './user-project.mjs';

/** Compiled as an ES module and as CommonJS. */
const PROGRAM = `
import { Pool } from 'graft-election/pool';
import pg from 'pg';

async function main() {
  const config: pg.ClientConfig = { connectionString: process.argv[2] };
  const join = (postgres: pg.ClientConfig | pg.Pool) => Pool.join({ name: process.argv[3] ?? '', postgres });
  const members = await Promise.all([join(config), join(new pg.Pool(config))]);
  const terms: number[] = [];
  await Promise.all(
    members.map((pool) =>
      pool.lead('report', ({ term }) => {
        terms.push(term);
        void pool.close();
      }),
    ),
  );
  console.log('leaders: ' + terms.length + ', rising tokens: ' + (Number(terms[0]) < Number(terms[1])));
}
void main();
`;

/** Installs the oldest pg that we support, and no NATS client. */
export async function preparePostgres(folder, tarball) {
  const user = await UserProject.create(folder, [tarball, 'pg@8.11.0', '@types/pg', pinned('@types/node')]);
  const include = ['import.mts', 'require.cts'];
  for (const file of include) user.write(file, PROGRAM);
  await check('a pg.Pool and a pg.ClientConfig are taken as the option postgres', () =>
    compile(user, NEWEST, { module: 'nodenext', skipLibCheck: true, include, outDir: 'out' }),
  );
  return user;
}

export async function checkPostgres(user) {
  await check('without a NATS client, a command that lacks --postgres names that flag', async () => {
    const asked = user.node('node_modules/.bin/graft', 'status', '--pool', 'orders');
    const { message } = await asked.catch((error) => error);
    expectEqual(/If the pool runs on PostgreSQL, give --postgres/.test(message), true);
  });
  await check(
    `a pool elects on PostgreSQL with pg ${user.versionOf('pg')}, imported or required, and exits`,
    async () => {
      const server = await PostgresServer.start(await ensurePostgres());
      try {
        for (const [name, program] of Object.entries({ imported: 'out/import.mjs', required: 'out/require.cjs' })) {
          expectEqual(await user.node(program, server.url, name), 'leaders: 2, rising tokens: true\n');
        }
      } finally {
        await server[Symbol.asyncDispose]();
      }
    },
  );
}
