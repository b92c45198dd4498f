import type { JSX } from 'preact';

import type { LinkView } from '@lockstep/admin/types';

import { numberText, rateText } from '../../format.ts';
import { linkRate } from './rates.ts';

const rowPixels = 76;
const boxHeight = 46;
const nameLengthMax = 16;

/** Sizes in pixels, so that text has the same size as elsewhere. They are smaller on a phone. */
interface Measures {
  readonly width: number;
  readonly box: number;
}

const wide: Measures = { width: 720, box: 150 };
const narrow: Measures = { width: 350, box: 108 };

interface PictureProps {
  readonly broker: string;
  readonly links: readonly LinkView[];
  /** Brokers on the path of the traced message. */
  readonly traced: readonly string[];
}

/** Draws this broker and its linked brokers. Moving lines show messages in transfer. */
export function Picture({ broker, links, traced }: PictureProps): JSX.Element {
  const measures = innerWidth < 832 ? narrow : wide;
  const { width, box } = measures;
  const height = links.length * rowPixels;
  const label = `Broker ${broker} and its links: ${links.map((link) => `${link.name} ${stateText(link)}`).join(', ')}`;
  const rowOf = (i: number): number => (i + 0.5) * rowPixels;
  return (
    <div class="network">
      <svg width={width} height={height} viewBox={`0 0 ${width} ${height}`} role="img" aria-label={label}>
        {links.map((link, i) => (
          <Line
            key={link.name}
            link={link}
            measures={measures}
            from={height / 2}
            to={rowOf(i)}
            isTraced={link.peer !== null && traced.includes(link.peer)}
          />
        ))}
        <Broker x={1} y={height / 2} width={box} name={broker} note="this broker" kind="own" />
        {links.map((link, i) => (
          <Broker
            key={link.name}
            x={width - box - 1}
            y={rowOf(i)}
            width={box}
            name={link.peer ?? link.name}
            note={stateText(link)}
            kind={stateText(link)}
          />
        ))}
      </svg>
    </div>
  );
}

export function stateText({ state }: LinkView): 'up' | 'paused' | 'down' {
  if (state === 'open') return 'up';
  return state === 'paused' ? 'paused' : 'down';
}

interface LineProps {
  readonly link: LinkView;
  readonly measures: Measures;
  /** Vertical positions of both ends. */
  readonly from: number;
  readonly to: number;
  readonly isTraced: boolean;
}

function Line({ link, measures: { width, box }, from, to, isTraced }: LineProps): JSX.Element {
  const { sent, taken } = linkRate(link);
  const middle = width / 2;
  const path = `M${box} ${from}C${middle} ${from} ${middle} ${to} ${width - box} ${to}`;
  const figures = [
    sent > 0 ? `${rateText(sent)}/s out` : '',
    taken > 0 ? `${rateText(taken)}/s in` : '',
    link.bound > 0 ? `${numberText(link.bound)} in flight` : '',
  ].filter(Boolean);
  return (
    <g class={stateText(link)}>
      {isTraced && <path class="traced" d={path} />}
      <path class="way" d={path} />
      {sent > 0 && <path class="out" d={path} />}
      {taken > 0 && <path class="in" d={path} />}
      {figures.map((text, i) => (
        <text key={i} class="figures" x={middle + box / 4} y={to - 8 - 14 * (figures.length - 1 - i)}>
          {text}
        </text>
      ))}
    </g>
  );
}

interface BrokerProps {
  readonly x: number;
  /** Vertical position of the centre. */
  readonly y: number;
  readonly width: number;
  readonly name: string;
  readonly note: string;
  readonly kind: string;
}

function Broker({ x, y, width, name, note, kind }: BrokerProps): JSX.Element {
  return (
    <g class={`broker ${kind}`} transform={`translate(${x} ${y})`}>
      <rect y={-boxHeight / 2} width={width} height={boxHeight} rx={4} />
      <text x={width / 2} y={-2}>
        {name.length > nameLengthMax ? `${name.slice(0, nameLengthMax - 1)}…` : name}
      </text>
      <text class="note" x={width / 2} y={15}>
        {note}
      </text>
    </g>
  );
}
