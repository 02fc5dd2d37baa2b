// Adapts TypeDoc's default theme: the repository's pages with their own paths and anchors, import statements, and Pagefind.
import { posix } from 'node:path';
import GithubSlugger from 'github-slugger';
import { DefaultTheme, DocumentReflection, JSX, KindRouter, MarkdownEvent, PageEvent, ReflectionKind } from 'typedoc';
import { importsOf, NOT_EXPORTED } from './api.mjs';
import { linksIn, pageNavigation, pageTopics, resolveLink } from './pages.mjs';

/** Adds `pages` to `project`, and defines the router and the theme named `site`. */
export function useTheme(app, project, pages) {
  const documents = addDocuments(project, pages);
  app.renderer.defineRouter('site', routerFor(documents));
  app.renderer.defineTheme('site', themeFor(pages));
  rewriteLinks(app, pages, documents);
  app.renderer.hooks.on('head.begin', (context) =>
    JSX.createElement('link', { rel: 'stylesheet', href: context.relativeURL('pagefind/pagefind-ui.css') }),
  );
  app.renderer.hooks.on('head.begin', (context) =>
    JSX.createElement('script', { defer: true, src: context.relativeURL('pagefind/pagefind-ui.js') }),
  );
  // assets/search.js ranks a match in a page's topics above any other.
  const topics = pageTopics(pages);
  app.renderer.hooks.on('head.end', ({ page }) => {
    const content = topics.get(documents.get(page.model)?.source);
    return (
      content && JSX.createElement('meta', { name: 'description', content, 'data-pagefind-meta': 'covers[content]' })
    );
  });
  app.renderer.on(PageEvent.END, (page) => {
    // Lists of exports, and types that cannot be imported, would crowd out better results.
    const isSearchable = documents.get(page.model)?.isSearchable ?? importsOf(page.model).length > 0;
    // The first cell of a table row defines a code, flag or option, and should outrank the pages that only mention it.
    page.contents = page.contents.replaceAll('<tr>\n<td><code>', '<tr>\n<td data-pagefind-weight="5"><code>');
    if (isSearchable) page.contents = markForSearch(page);
  });
}

/** The text of API pages, source files and the changelog counts for less than that of the pages which explain things. */
function markForSearch({ url, contents }) {
  const marked = contents.replace('class="col-content"', '$& data-pagefind-body');
  if (/^docs\/|(^|\/)index\.html$/.test(url)) return marked;
  // A weight on the body also replaces those of its headings, so the title needs its own for an exact name to rank first.
  return marked
    .replace('data-pagefind-body', '$& data-pagefind-weight="0.5"')
    .replace('<h1', '$& data-pagefind-weight="10"');
}

const isApiItem = (model) => model.isDeclaration() && !model.kindOf(ReflectionKind.Module);

/** The documents are not children of the project, so that the project's own page lists only the entry points. */
function addDocuments(project, pages) {
  const documents = new Map();
  for (const page of new Map([...pages.values()].map((page) => [page.url, page])).values()) {
    if (page.markdown === undefined) continue;
    const document = new DocumentReflection(page.title, project, [{ kind: 'text', text: page.markdown }], {});
    project.registerReflection(document);
    documents.set(document, page);
  }
  return documents;
}

function routerFor(documents) {
  return class extends KindRouter {
    buildPages(project) {
      const result = super.buildPages(project);
      for (const [model, { url }] of documents) {
        this.fullUrls.set(model, url);
        // The pages link to the anchors that GitHub generates, which differ from TypeDoc's.
        this.sluggers.set(model, new GithubSlugger());
        result.push({ kind: 'document', model, url });
      }
      return result;
    }

    getFileName(name) {
      return super.getFileName(`api/${name}`);
    }
  };
}

function themeFor(pages) {
  return class extends DefaultTheme {
    buildNavigation(project) {
      const children = super.buildNavigation(project).map((module) => ({
        ...module,
        children: module.children.filter(({ text }) => text !== NOT_EXPORTED),
      }));
      return [...pageNavigation(pages), { text: 'API reference', path: this.router.getFullUrl(project), children }];
    }

    getRenderContext(page) {
      const context = super.getRenderContext(page);
      const { header } = context;
      context.header = (props) => {
        if (page.model.isDocument()) return undefined;
        if (page.model.isProject()) return JSX.createElement('h1', null, 'API reference');
        if (!isApiItem(page.model)) return header(props);
        const html = context.markdown(importNote(page.model));
        const note = JSX.createElement('div', { class: 'imports' }, JSX.createElement(JSX.Raw, { html }));
        return [header(props), note];
      };
      return context;
    }
  };
}

function importNote(reflection) {
  const imports = importsOf(reflection);
  if (imports.length > 0) return ['```ts', ...imports, '```'].join('\n');
  return '**Not exported.** This name appears in public types, but cannot be imported.';
}

/** Points the links between files to their pages, and turns a path like docs/guide/pools.md in a doc comment into a link. */
function rewriteLinks(app, pages, documents) {
  let current;
  const beforeMarkdownIt = 1;
  app.renderer.on(
    MarkdownEvent.PARSE,
    (event) => {
      current = event.page;
      if (documents.has(current.model)) return;
      event.parsedText = event.parsedText.replace(
        /(`+).*?\1|\[[^\]]*\]\([^)]*\)|(?<![\w/])(docs\/[\w/-]+\.md(?:#[\w-]+)?)/gs,
        (text, _ticks, path) => (path ? `[${path}](${path})` : text),
      );
    },
    beforeMarkdownIt,
  );
  app.options.setValue('markdownItLoader', (parser) => {
    parser.core.ruler.push('code-in-headings', exposeInlineCode);
    parser.core.ruler.push('site-links', ({ tokens }) => {
      for (const { token, attribute, href } of linksIn(tokens)) {
        const { path, anchor } = resolveLink(href, documents.get(current.model)?.source ?? '');
        if (!pages.has(path)) continue;
        const url = posix.relative(posix.dirname(current.url), pages.get(path).url);
        token.attrSet(attribute, anchor ? `${url}#${anchor}` : url);
      }
    });
  });
}

/** TypeDoc reads only a heading's text tokens, and would leave its inline code out of the anchor and the table of contents. */
function exposeInlineCode({ tokens }) {
  for (const token of tokens.flatMap(({ children }) => children ?? [])) {
    if (token.type === 'code_inline') token.children = [{ type: 'text', content: token.content }];
  }
}
