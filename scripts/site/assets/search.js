// Puts Pagefind into TypeDoc's search dialog, which keeps its button and its shortcuts (/ and Ctrl-K).
window.addEventListener('DOMContentLoaded', () => {
  const element = document.createElement('div');
  const dialog = document.getElementById('tsd-search');
  dialog.replaceChildren(element);
  // A link into the current page loads nothing, so the dialog would stay. On `cancel`, TypeDoc also removes its overlay.
  element.addEventListener('click', ({ target, ctrlKey, metaKey }) => {
    if (target.closest('a') && !ctrlKey && !metaKey) dialog.dispatchEvent(new Event('cancel'));
  });
  document.getElementById('tsd-search-trigger').append('Search');
  if (location.protocol === 'file:') {
    element.textContent = 'The search needs a web server. Run: npm run docs -- --serve';
    return;
  }
  // By default, short API pages that mention an error code outrank the long page that explains it.
  // `termSimilarity` ranks Replica above the longer names that begin with it.
  // `covers` is a page's description in docs/README.md. It outweighs a title, so that the manual's page on a topic comes
  // before the types and files that are named after it.
  const ranking = { pageLength: 0.1, termSimilarity: 20, metaWeights: { title: 5, covers: 10 } };
  new PagefindUI({ element, ranking, showSubResults: true, showImages: false, pageSize: 8 });
});
