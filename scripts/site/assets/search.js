// Puts Pagefind into TypeDoc's search dialog, which keeps its button and its shortcuts (/ and Ctrl-K).
window.addEventListener('DOMContentLoaded', () => {
  const element = document.createElement('div');
  document.getElementById('tsd-search').replaceChildren(element);
  document.getElementById('tsd-search-trigger').append('Search');
  if (location.protocol === 'file:') {
    element.textContent = 'The search needs a web server. Run: npm run docs -- --serve';
    return;
  }
  // By default, short API pages that mention an error code outrank the long page that explains it.
  // `termSimilarity` ranks Replica above the longer names that begin with it.
  const ranking = { pageLength: 0.1, termSimilarity: 5 };
  new PagefindUI({ element, ranking, showSubResults: true, showImages: false, pageSize: 8 });
});
