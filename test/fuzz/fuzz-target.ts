import { inspect } from 'node:util';
import { SimRandom } from '@lockstep/testkit';

/** An input. Each of its parts can be omitted: frames, lines, or instructions to damage a file. */
export interface FuzzCase {
  /** The seed of the input, and of all other events during the check. */
  readonly seed: number | string;
  readonly parts: readonly Uint8Array[];
}

/** How often each outcome occurred, for the summary of a run. */
export type Outcomes = Readonly<Record<string, number>>;

/** A part of the product that reads bytes from outside, with rules that must hold for all inputs. */
export interface FuzzTarget {
  readonly name: string;
  /** A description of the inputs for `--help`. */
  readonly summary: string;
  /** Number of inputs in the gate; the nightly run checks ten times as many. */
  readonly shortCases: number;
  /** Generates the input of a seed and checks it. Adds each part to `parts` before the product reads it. Throws if a rule is broken. */
  explore(seed: FuzzCase['seed'], parts: Uint8Array[]): Promise<Outcomes>;
  /** Checks this input, independently of earlier ones. Throws if a rule is broken. */
  check(fuzzCase: FuzzCase): Promise<Outcomes>;
}

/** Makes a target whose inputs do not depend on the product's answers. */
export function generatedTarget({
  generate,
  ...target
}: Omit<FuzzTarget, 'explore'> & {
  readonly generate: (random: SimRandom, seed: FuzzCase['seed']) => Promise<readonly Uint8Array[]>;
}): FuzzTarget {
  return {
    ...target,
    explore: async (seed, parts) => {
      parts.push(...(await generate(new SimRandom(`${target.name} ${seed}`), seed)));
      return target.check({ seed, parts });
    },
  };
}

/** Returns the broken rule, or null. */
export async function faultOf(target: Pick<FuzzTarget, 'check'>, fuzzCase: FuzzCase): Promise<string | null> {
  try {
    await target.check(fuzzCase);
    return null;
  } catch (error) {
    // Includes the cause of the error.
    return inspect(error);
  }
}
