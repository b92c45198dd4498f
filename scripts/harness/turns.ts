export interface Turns<Subject, Figures> {
  readonly runs: number;
  /** Runs once for each subject before the first round, so that no run includes the compiler's work. */
  readonly warmUp?: (subject: Subject) => Promise<unknown>;
  /** `run` counts from 0. Null: the run has failed, and the subject gets no further turns. */
  readonly measure: (subject: Subject, run: number) => Promise<Figures | null>;
  readonly afterRound?: () => Promise<unknown>;
}

/**
 * Measures the subjects in rounds, one after the other, so that other work on the machine affects them alike. Returns
 * the runs of each subject, in the order of `subjects`.
 */
export async function takeTurns<Subject, Figures>(
  subjects: readonly Subject[],
  { runs, warmUp, measure, afterRound }: Turns<Subject, Figures>,
): Promise<ReadonlyMap<Subject, readonly Figures[]>> {
  const results = new Map(subjects.map((subject): [Subject, Figures[]] => [subject, []]));
  for (const subject of subjects) await warmUp?.(subject);
  for (let run = 0; run < runs; run++) {
    for (const [subject, earlier] of results) {
      if (earlier.length < run) continue;
      const figures = await measure(subject, run);
      if (figures !== null) earlier.push(figures);
    }
    await afterRound?.();
  }
  return results;
}

/** Returns the runs of a single subject. */
export async function repeat<Figures>(runs: number, measure: (run: number) => Promise<Figures>): Promise<Figures[]> {
  const results: Figures[] = [];
  for (let run = 0; run < runs; run++) results.push(await measure(run));
  return results;
}
