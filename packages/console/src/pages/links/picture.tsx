import type { JSX } from 'preact';

import type { LinkView } from '@lockstep/admin/types';

import { numberText, rateText } from '../../format.ts';
import { linkRate } from './rates.ts';

const rowPixels = 76;
const boxHeight = 46;
/** The room for a letter of a name in its box. */
const letterPixels = 9;

/** Sizes in pixels, so that text has the same size as elsewhere. They are smaller on a phone. */
interface Measures {
  readonly width: number;
  readonly box: number;
  /** The room for the links between other brokers, if there are any. */
  readonly margin: number;
}

const wide: Measures = { width: 720, box: 150, margin: 80 };
const narrow: Measures = { width: 350, box: 108, margin: 28 };

interface PictureProps {
  readonly broker: string;
  readonly links: readonly LinkView[];
  /** Brokers on the path of the traced message. */
  readonly traced: readonly string[];
}

/** A link between two other brokers, with their rows. */
interface Arc {
  readonly title: string;
  readonly rows: readonly [number, number];
}

/** Each link of this broker has a row. The brokers that are further away follow, the nearest first. */
function layOutFurther(links: readonly LinkView[]): { brokers: readonly string[]; arcs: readonly Arc[] } {
  const brokers: string[] = [];
  const rows = new Map(links.map(({ localHost = '', peer }, row) => [`${localHost} ${peer}`, row]));
  const rowOf = (host: string, broker: string): number => {
    const key = `${host} ${broker}`;
    if (!rows.has(key)) rows.set(key, links.length + brokers.push(broker) - 1);
    return rows.get(key)!;
  };
  const arcs = links.flatMap(({ localHost = '', further = [] }) =>
    further.map(({ from, to }): Arc => {
      return { title: `${from} is linked to ${to}`, rows: [rowOf(localHost, from), rowOf(localHost, to)] };
    }),
  );
  return { brokers, arcs };
}

/** Draws this broker and the brokers that it knows. Moving lines show messages in transfer. */
export function Picture({ broker, links, traced }: PictureProps): JSX.Element {
  const whole = innerWidth < 832 ? narrow : wide;
  const { brokers, arcs } = layOutFurther(links);
  const measures = arcs.length === 0 ? whole : { ...whole, width: whole.width - whole.margin };
  const { width, box, margin } = measures;
  const height = (links.length + brokers.length) * rowPixels;
  const ownY = (links.length * rowPixels) / 2;
  const own = `Broker ${broker} and its links: ${links.map((link) => `${link.name} ${stateText(link)}`).join(', ')}`;
  const label = [own, ...arcs.map(({ title }) => title)].join('; ');
  const rowOf = (i: number): number => (i + 0.5) * rowPixels;
  const pathOf = ({ rows: [from, to] }: Arc): string => {
    // A longer arc passes outside of the shorter ones.
    const bendX = width + margin * (1.25 - 0.75 / Math.sqrt(Math.abs(to - from)));
    return `M${width - 1} ${rowOf(from)}C${bendX} ${rowOf(from)} ${bendX} ${rowOf(to)} ${width - 1} ${rowOf(to)}`;
  };
  return (
    <div class="network">
      <svg width={whole.width} height={height} viewBox={`0 0 ${whole.width} ${height}`} role="img" aria-label={label}>
        {arcs.map((arc) => (
          <path key={arc.rows.join()} class="further" d={pathOf(arc)}>
            <title>{arc.title}</title>
          </path>
        ))}
        {brokers.map((name, i) => (
          <Broker
            key={i}
            x={width - box - 1}
            y={rowOf(links.length + i)}
            width={box}
            name={name}
            note="no direct link"
            kind="far"
          />
        ))}
        {links.map((link, i) => (
          <Line
            key={link.name}
            link={link}
            measures={measures}
            from={ownY}
            to={rowOf(i)}
            isTraced={link.peer !== null && traced.includes(link.peer)}
          />
        ))}
        <Broker x={1} y={ownY} width={box} name={broker} note="this broker" kind="own" />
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
  const nameLengthMax = Math.floor(width / letterPixels);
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
