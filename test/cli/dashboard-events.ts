/** Resolves when the page of a dashboard at `url` has received a snapshot that matches. */
export async function untilShown(url: string, pattern: Pick<RegExp, 'test'>): Promise<void> {
  for (let after = ''; ;) {
    const response = await fetch(`${url}snapshot?after=${after}`);
    if (response.status === 204) continue;
    const text = await response.text();
    if (pattern.test(text)) return;
    after = JSON.parse(text).id;
  }
}
