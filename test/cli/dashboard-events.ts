/** Resolves when the page of a dashboard at `url` has received a text that matches. */
export async function untilShown(url: string, pattern: Pick<RegExp, 'test'>): Promise<void> {
  const { body } = await fetch(`${url}events`);
  let told = '';
  for await (const chunk of body ?? []) {
    told += Buffer.from(chunk).toString('utf8');
    if (pattern.test(told)) return;
  }
  throw new Error(`the dashboard has ended with:\n${told}`);
}
