import t from 'tap';

import { judge } from '../../history/verdict.ts';
import type { HistoryEvent } from '../../history/history.ts';
import { renderPage } from './page.ts';
import { summarize } from './summary.ts';

t.test('the report escapes HTML in the texts of users and brokers', (t) => {
  const evil = '<script>alert("1")</script>';
  const events: HistoryEvent[] = [
    { atMs: 0, type: 'master', node: evil },
    { atMs: 1, type: 'delivered', id: evil, channel: evil, consumer: evil, isMarked: false },
    { atMs: 2, type: 'refused', consumer: evil, reason: evil },
    { atMs: 3, type: 'fault', kind: 'kill', what: evil, sinceMs: 1 },
  ];
  const page = renderPage([summarize(evil, 1, events, judge(events))]);
  t.notMatch(page, /<script/);
  t.match(page, /&#60;script&#62;alert\(&#34;1&#34;\)/);
  t.match(page, /1 run, 1 failed/);
  t.end();
});

t.test('the report shows a run without violations as passed', (t) => {
  const events: HistoryEvent[] = [
    { atMs: 0, type: 'master', node: 'a' },
    { atMs: 1, type: 'sent', id: 'p-0', channel: 'q' },
    { atMs: 5, type: 'confirmed', id: 'p-0' },
    { atMs: 6, type: 'delivered', id: 'p-0', channel: 'q', consumer: 'c', isMarked: false },
  ];
  t.match(renderPage([summarize('x', 1, events, judge(events))]), /x, seed 1: passed/);
  t.end();
});

t.test('the report of an interrupted command does not say that it passed if no run was completed', (t) => {
  const page = renderPage([]);
  t.match(page, /<h1>No run was completed/);
  t.notMatch(page, /passed/);
  t.end();
});
