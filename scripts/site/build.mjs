// Renders the site, indexes it for the search, and checks every link of the result.
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join, sep } from 'node:path';
import { Parser } from 'htmlparser2';
import * as pagefind from 'pagefind';
import sirv from 'sirv';
import { Application, LogLevel, TSConfigReader } from 'typedoc';
import { load as missingExports } from 'typedoc-plugin-missing-exports';
import { convertApi, emitDeclarations, NOT_EXPORTED, unresolvedLinks } from './api.mjs';
import { isExternal, LANGUAGES, readPages, resolveLink } from './pages.mjs';
import { useTheme } from './theme.mjs';

/** Builds the site of the project at `root`, and resolves with its problems. TypeDoc's plugin allows one call per process. */
export async function buildSite({ root, output }) {
  const declarations = emitDeclarations(root);
  const app = await Application.bootstrapWithPlugins(typedocOptions(declarations), [new TSConfigReader()]);
  if (app.logger.hasErrors()) return ['TypeDoc rejected its options: see above.'];
  const problems = unresolvedLinks(root);
  app.logger.log = (message, level) => {
    if (level >= LogLevel.Warn) problems.push(message);
  };
  const project = convertApi(app, declarations.specifiers);
  const pages = readPages(root);
  useTheme(app, project, pages);
  await app.generateDocs(project, output);
  for (const { url, markdown } of pages.values()) {
    if (markdown === undefined) cpSync(join(root, url), join(output, url));
  }
  await writeSearchIndex(output);
  return [...new Set([...problems, ...brokenLinks(output)])];
}

function typedocOptions({ tsconfig, specifiers }) {
  return {
    entryPoints: [...specifiers.keys()],
    tsconfig,
    logLevel: 'Warn',
    plugin: [missingExports],
    internalModule: NOT_EXPORTED,
    alwaysCreateEntryPointModule: true,
    excludeExternals: true,
    excludeInternal: true,
    excludeProtected: true,
    disableSources: true,
    includeVersion: true,
    readme: 'none',
    sort: ['kind', 'static-first', 'alphabetical'],
    router: 'site',
    theme: 'site',
    navigation: { includeFolders: false },
    visibilityFilters: {},
    includeHierarchySummary: false,
    useFirstParagraphOfCommentAsSummary: true,
    // `linkify` would take file names like rollout.sh for host names.
    markdownItOptions: { html: true, linkify: false },
    highlightLanguages: Object.values(LANGUAGES),
    customCss: join(import.meta.dirname, 'assets/site.css'),
    customJs: join(import.meta.dirname, 'assets/search.js'),
    favicon: join(import.meta.dirname, '../../src/cli/dashboard/page/icon.svg'),
  };
}

async function writeSearchIndex(output) {
  const checked = (response) => {
    if (response.errors.length > 0) throw new Error(`Pagefind failed: ${response.errors.join('; ')}`);
    return response;
  };
  try {
    const excludeSelectors = ['button', '.imports', '.tsd-breadcrumb', '.tsd-index-group', '.tsd-sources', '.tsd-tag'];
    const { index } = checked(await pagefind.createIndex({ excludeSelectors }));
    checked(await index.addDirectory({ path: output }));
    checked(await index.writeFiles({ outputPath: join(output, 'pagefind') }));
  } finally {
    await pagefind.close();
  }
  // Every page loads TypeDoc's own index, which Pagefind replaces.
  writeFileSync(join(output, 'assets/search.js'), '');
}

/** Checks the finished HTML, so that it does not matter whether a page, a comment or the theme made the link. */
function brokenLinks(output) {
  const files = new Map();
  for (const name of readdirSync(output, { recursive: true })) {
    const file = { ids: new Set(), links: new Set() };
    files.set(name.replaceAll(sep, '/'), file);
    if (!name.endsWith('.html')) continue;
    const onattribute = (attribute, value) => {
      if (attribute === 'id') file.ids.add(value);
      if (['href', 'src'].includes(attribute) && !isExternal(value)) file.links.add(value);
    };
    new Parser({ onattribute }).end(readFileSync(join(output, name), 'utf8'));
  }
  return [...files].flatMap(([name, { links }]) =>
    [...links].flatMap((href) => {
      const { path, anchor } = resolveLink(href, name);
      if (!files.has(path)) return `${name}: the link ${href} leads to no file`;
      const lacksAnchor = anchor !== '' && path.endsWith('.html') && !files.get(path).ids.has(anchor);
      return lacksAnchor ? `${name}: the link ${href} leads to no heading` : [];
    }),
  );
}

/** Serves a built site on a free port of 127.0.0.1. Browsers do not let the search load its index from a `file:` URL. */
export async function serveSite(output) {
  const server = createServer(sirv(output, { dev: true })).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${server.address().port}/` };
}
