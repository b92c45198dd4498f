import type { JSX } from 'preact';

/** Drawn in strokes of the text's colour, on a field of 16 by 16. */
const drawings = {
  overview: 'M2 13V8M6 13V3M10 13V6M14 13V9',
  nodes: 'M2.5 3.5h11v3h-11zM2.5 9.5h11v3h-11zM5 5h.01M5 11h.01',
  hosts: 'M2.5 2.5h4.5v4.5h-4.5zM9 2.5h4.5v4.5H9zM2.5 9H7v4.5H2.5zM9 9h4.5v4.5H9z',
  exchanges: 'M2 8h4l4-4.5h4M6 8h8M6 8l4 4.5h4',
  queues: 'M2 4h12M2 8h12M2 12h8',
  topics: 'M8 8h.01M5 5a4.2 4.2 0 0 0 0 6M11 5a4.2 4.2 0 0 1 0 6M3 3a7 7 0 0 0 0 10M13 3a7 7 0 0 1 0 10',
  subscriptions: 'M4 2.5h8v11l-4-3-4 3z',
  branches: 'M2 8h4M6 8l3-4h5M6 8l3 4h5',
  schedules: 'M2.5 3.5h11v10h-11zM2.5 6.5h11M5.5 2v2.5M10.5 2v2.5',
  connections: 'M6 2v4M10 2v4M4 6h8v2a4 4 0 0 1-8 0zM8 12v2',
  links: 'M4 6a2 2 0 1 0 0-4 2 2 0 0 0 0 4zM12 14a2 2 0 1 0 0-4 2 2 0 0 0 0 4zM5.5 5.5l5 5',
  users: 'M8 7.5a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5zM3 13.5c.5-3 2.500-4 5-4s4.500 1 5 4',
  permissions: 'M3.5 7h9v6.500h-9zM5.500 7V5a2.500 2.500 0 0 1 5 0v2',
  policies: 'M2 5h12M2 11h12M6 3v4M10.500 9v4',
  revisions: 'M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12zM8 5v3l2 2',
  api: 'M5.5 4L2 8l3.500 4M10.500 4L14 8l-3.500 4',
  manual: 'M8 4.5C6.5 3.2 4 3 2 3.2v9c2-.2 4.5 0 6 1.3 1.5-1.3 4-1.5 6-1.3v-9c-2-.2-4.5 0-6 1.3zM8 4.5v9',
  menu: 'M2 4h12M2 8h12M2 12h12',
  close: 'M4 4l8 8M12 4l-8 8',
} as const;

export type IconName = keyof typeof drawings;

/** Hidden from screen readers, because text or a label always accompanies it. */
export function Icon({ name }: { readonly name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={drawings[name]} />
    </svg>
  );
}
