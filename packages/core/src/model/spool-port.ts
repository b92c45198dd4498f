/**
 * The files in which a node keeps topic messages for its slow subscribers (ADR 0069). They need not survive the
 * process. The callbacks run in a later turn, and another turn follows them.
 */
export interface SpoolPort {
  /** The memory for messages that were read back. */
  readonly memoryBytes: number;
  /** How large the spool may be at present; 0: there is none. */
  capacityBytes(): number;
  /** False if a policy says what happens to the slow subscribers of that destination. */
  isOpenTo(destination: string): boolean;
  /** Creates a file with these blocks. `file` is a new number. */
  write(file: number, blocks: readonly Uint8Array[], done: (isWritten: boolean) => void): void;
  /** Reads the block with that index. Null: it is damaged, or the file is gone. */
  read(file: number, index: number, done: (block: Uint8Array | null) => void): void;
  /** It can be called while the file is being written or read. */
  remove(file: number): void;
}

export const noSpool: SpoolPort = {
  memoryBytes: 0,
  capacityBytes: () => 0,
  isOpenTo: () => false,
  write: (_file, _blocks, done) => done(false),
  read: (_file, _index, done) => done(null),
  remove: () => {},
};
