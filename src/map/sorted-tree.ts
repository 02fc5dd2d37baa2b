// A copy-on-write B+ tree. A view is the root at one moment. Taking one gives the tree a new owner number, and from then
// on the tree copies each older node before it changes it. Without views, nodes are changed in place.

/** In a branch, `items[n]` is the first item of `children[n]`, so that no branch keeps a removed item alive. */
interface TreeNode<Item> {
  readonly owner: number;
  readonly items: Item[];
  /** Undefined in a leaf. */
  readonly children: TreeNode<Item>[] | undefined;
}

/** A strict total order. */
type IsBefore<Probe> = (one: Probe, other: Probe) => boolean;

const MAX_ITEMS = 64;
const MIN_ITEMS = MAX_ITEMS / 4;

/** A sorted set of items, which are found by the part of them that is a `Probe`. */
export class TreeView<Probe, Item extends Probe> {
  protected root: TreeNode<Item>;
  protected readonly isBefore: IsBefore<Probe>;

  constructor(isBefore: IsBefore<Probe>, root: TreeNode<Item> = { owner: 0, items: [], children: undefined }) {
    this.isBefore = isBefore;
    this.root = root;
  }

  get first(): Item | undefined {
    return this.root.items[0];
  }

  get(probe: Probe): Item | undefined {
    for (let node = this.root; ;) {
      const at = this.lastAtOrBefore(node, probe);
      if (at < 0) return undefined;
      if (node.children === undefined) return this.isAt(node, at, probe) ? node.items[at] : undefined;
      node = node.children[at] as TreeNode<Item>;
    }
  }

  /** Yields the items in order, beginning with the first that is not before `probe`. */
  *from(probe: Probe): Generator<Item, undefined> {
    for (const { items } of this.#leavesFrom(this.root, probe)) {
      if (items.length > 0 && this.isBefore(items[0] as Item, probe)) {
        for (const item of items) if (!this.isBefore(item, probe)) yield item;
      } else for (const item of items) yield item;
    }
  }

  /** Returns -1 if `probe` is before all items of the node. */
  protected lastAtOrBefore({ items }: TreeNode<Item>, probe: Probe): number {
    let low = 0;
    let high = items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.isBefore(probe, items[middle] as Item)) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }

  /** @param at the result of {@link lastAtOrBefore}. */
  protected isAt({ items }: TreeNode<Item>, at: number, probe: Probe): boolean {
    return at >= 0 && !this.isBefore(items[at] as Item, probe);
  }

  *#leavesFrom(node: TreeNode<Item>, probe: Probe): Generator<TreeNode<Item>> {
    if (node.children === undefined) yield node;
    else {
      const first = Math.max(0, this.lastAtOrBefore(node, probe));
      for (const child of node.children.slice(first)) yield* this.#leavesFrom(child, probe);
    }
  }
}

/** A {@link TreeView} that can be changed. To iterate while it changes, take a {@link view}. */
export class SortedTree<Probe, Item extends Probe> extends TreeView<Probe, Item> {
  #owner = 0;

  /** Returns the present items in constant time. Later changes do not affect them. */
  view(): TreeView<Probe, Item> {
    this.#owner += 1;
    return new TreeView(this.isBefore, this.root);
  }

  /** Adds the item, or replaces an equal one and returns that. */
  set(item: Item): Item | undefined {
    return this.#change(item, item);
  }

  delete(probe: Probe): Item | undefined {
    return this.#change(probe, undefined);
  }

  #change(probe: Probe, item: Item | undefined): Item | undefined {
    const root = this.#own(this.root);
    const former = this.#changeIn(root, probe, item);
    if (root.items.length > MAX_ITEMS) {
      const children = this.#split(root);
      this.root = { owner: this.#owner, items: children.map(firstOf), children };
    } else this.root = root.children?.length === 1 ? (root.children[0] as TreeNode<Item>) : root;
    return former;
  }

  #changeIn(node: TreeNode<Item>, probe: Probe, item: Item | undefined): Item | undefined {
    const { items, children } = node;
    const found = this.lastAtOrBefore(node, probe);
    if (children === undefined) {
      const former = this.isAt(node, found, probe) ? items[found] : undefined;
      if (item === undefined) items.splice(found, former === undefined ? 0 : 1);
      else if (former === undefined) items.splice(found + 1, 0, item);
      else items[found] = item;
      return former;
    }
    const at = Math.max(0, found);
    const child = this.#own(children[at] as TreeNode<Item>);
    const former = this.#changeIn(child, probe, item);
    children[at] = child;
    items[at] = firstOf(child);
    if (child.items.length > MAX_ITEMS) this.#regroup(node, at, 1);
    else if (child.items.length < MIN_ITEMS) this.#regroup(node, Math.max(0, at - 1), 2);
    return former;
  }

  /** Replaces `count` children by one that has all their items, or by two if that would be too large. */
  #regroup({ items, children = [] }: TreeNode<Item>, at: number, count: 1 | 2): void {
    const [left, right] = children.slice(at, at + count) as [TreeNode<Item>, TreeNode<Item>?];
    const joined = {
      owner: this.#owner,
      items: left.items.concat(right?.items ?? []),
      children: left.children?.concat(right?.children ?? []),
    };
    const parts = joined.items.length > MAX_ITEMS ? this.#split(joined) : [joined];
    children.splice(at, count, ...parts);
    items.splice(at, count, ...parts.map(firstOf));
  }

  #split(node: TreeNode<Item>): TreeNode<Item>[] {
    const middle = node.items.length >>> 1;
    return [this.#copy(node, 0, middle), this.#copy(node, middle)];
  }

  #own(node: TreeNode<Item>): TreeNode<Item> {
    return node.owner === this.#owner ? node : this.#copy(node, 0);
  }

  #copy({ items, children }: TreeNode<Item>, start: number, end?: number): TreeNode<Item> {
    return { owner: this.#owner, items: items.slice(start, end), children: children?.slice(start, end) };
  }
}

/** Only a root can be empty. */
function firstOf<Item>({ items }: TreeNode<Item>): Item {
  return items[0] as Item;
}
