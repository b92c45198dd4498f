import type { JSX } from 'preact';

/** From this share of its limit on, an amount is marked. */
const shortShare = 0.8;

interface UsageProps {
  readonly used: number;
  /** 0: there is no limit. */
  readonly max: number;
  readonly format: (amount: number) => string;
}

/** An amount beside its limit. */
export function UsageBar({ used, max, format }: UsageProps): JSX.Element {
  if (max === 0) return <span class={used === 0 ? 'quiet' : undefined}>{format(used)}</span>;
  return (
    <>
      {used >= shortShare * max ? <b class={used >= max ? 'bad' : 'warn'}>{format(used)}</b> : format(used)}{' '}
      <small class="limit">of {format(max)}</small>
    </>
  );
}
