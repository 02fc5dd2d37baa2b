type Attributes = Readonly<Record<string, string | number>>;

/** Returns the element of the page with this id. */
export function byId(id: string): HTMLElement {
  const element = document.getElementById(id);
  if (element === null) throw new Error(`the page has no #${id}`);
  return element;
}

/** Returns the list with this id and makes it scroll by keyboard, which some browsers do not do by themselves. */
export function scrollingList(id: string): HTMLElement {
  const list = byId(id);
  list.tabIndex = 0;
  return list;
}

export function html<Name extends keyof HTMLElementTagNameMap>(
  name: Name,
  attributes: Attributes = {},
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[Name] {
  return filled(document.createElement(name), attributes, children);
}

export function svg<Name extends keyof SVGElementTagNameMap>(
  name: Name,
  attributes: Attributes = {},
  ...children: readonly (Node | string)[]
): SVGElementTagNameMap[Name] {
  return filled(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children);
}

function filled<Kind extends Element>(
  element: Kind,
  attributes: Attributes,
  children: readonly (Node | string)[],
): Kind {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children);
  return element;
}

/**
 * Changes the text only if it is different. Screen readers read every change of a live region aloud, and any change
 * removes the reader's selection.
 */
export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

/** Writes the time of day in UTC, like the times of schedules. */
export function utcTime(atMs: number): string {
  return new Date(atMs).toISOString().slice('0000-00-00T'.length);
}

/** Rows by key. A row keeps its element, and so the focus or selection that the reader has in it. */
export class KeyedRows<Row extends { readonly element: Element }> {
  readonly #parent: Element;
  readonly #rows = new Map<string, Row>();

  constructor(parent: Element) {
    this.#parent = parent;
  }

  /** Shows the rows of `keys` in this order, and makes those that are new. */
  show(keys: readonly string[], make: (key: string) => Row): readonly Row[] {
    const wanted = new Set(keys);
    for (const [key, row] of this.#rows) {
      if (wanted.has(key)) continue;
      row.element.remove();
      this.#rows.delete(key);
    }
    return keys.map((key, index) => {
      const row = this.#rows.get(key) ?? make(key);
      this.#rows.set(key, row);
      const there = this.#parent.children[index];
      // An element loses the focus when it is moved, so one that is in its place already stays there.
      if (there !== row.element) this.#parent.insertBefore(row.element, there ?? null);
      return row;
    });
  }
}
