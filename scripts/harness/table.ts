/** A Markdown table that is readable in a terminal, too: each column is as wide as its heading or the given width. */
export class Table {
  readonly #columns: readonly { readonly name: string; readonly width: number }[];
  readonly #textColumns: number;

  /** The first `textColumns` are aligned to the left, the others hold figures. */
  constructor(columns: readonly (readonly [string, number])[], textColumns: number = 0) {
    this.#columns = columns.map(([name, width]) => ({ name, width: Math.max(name.length, width) }));
    this.#textColumns = textColumns;
  }

  head(): string {
    const names = this.#columns.map(({ name }) => name);
    return `${this.row(names)}\n${this.row(this.#columns.map(({ width }) => '-'.repeat(width)))}`;
  }

  row(cells: readonly string[]): string {
    const padded = this.#columns.map(({ width }, i) => {
      const cell = cells[i] ?? '';
      return i < this.#textColumns ? cell.padEnd(width) : cell.padStart(width);
    });
    return `| ${padded.join(' | ')} |`;
  }
}

/** Formats a table whose rows are all known, so that each column can be as wide as its widest cell. */
export function formatTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  textColumns: number = 1,
): string {
  const widthOf = (column: number): number => Math.max(0, ...rows.map((cells) => cells[column]?.length ?? 0));
  const table = new Table(
    headings.map((name, i) => [name, widthOf(i)]),
    textColumns,
  );
  return [table.head(), ...rows.map((cells) => table.row(cells))].join('\n');
}
