import { fc } from '@lockstep/testkit';

/** Fails a property if the values differ, also in a type or in the order of their keys. */
export function requireSame(found: unknown, wanted: unknown): void {
  const [foundText, wantedText] = [fc.stringify(found), fc.stringify(wanted)];
  if (foundText !== wantedText) throw new Error(`found ${foundText}, wanted ${wantedText}`);
}
