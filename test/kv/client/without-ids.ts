import { temporaryFiles } from '../../support/temporary-files.ts';

/**
 * Returns a `graft` command whose maps support only machine version 3, the last one without write ids. It stands for a
 * cluster with older stored data, or with a member that has been down since its founding.
 */
export async function programWithoutIds(): Promise<string> {
  const source = new URL('../../../src', import.meta.url);
  const write = await temporaryFiles();
  return await write(
    'without-ids.mjs',
    `import { Replica } from '${source}/replica/index.ts';
    import { MAP_VERSION } from '${source}/replica/machine/first-index.ts';

    const { startMap } = Replica;
    Replica.startMap = (options, size) => {
      options.machine[MAP_VERSION] = 3;
      return startMap(options, size);
    };
    await import('${source}/cli/main.ts');`,
  );
}
