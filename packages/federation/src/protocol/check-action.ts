import { compareSeries, receivedSeriesKey } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { LinkStore } from './link-types.ts';
import type { LinkAction } from './messages.ts';

/**
 * For tests: a link tells the remote broker only what this broker has committed, so that every statement still holds
 * after a change of master.
 *
 * A link's messages have the consecutive numbers of a *series*. As a sender, it may transfer only a message that the
 * log has *bound* to its number. As a receiver, it may report only the progress that the log has.
 */
export function checkAction<M>(action: LinkAction<M>, store: LinkStore<M>): void {
  if (action.type === 'sendBound') {
    const series = store.bound();
    assert(series !== null && compareSeries(series.id, action.series) === 0, 'a transfer is of the committed series');
    assert(series.at(action.number) !== undefined, 'only a bound message is transferred');
    // `settled` is the last number whose answer the sender has committed. The receiver may forget refusals up to it.
    assert(action.settled <= series.settled, 'the receiver keeps its refusals until they are committed here');
  }
  if (action.type !== 'send') return;
  const { message } = action;
  if (message.type === 'begin' || message.type === 'end') {
    const series = store.bound();
    assert(series !== null && compareSeries(series.id, message.series) === 0, 'a request names the committed series');
  } else if (message.type === 'progress' || message.type === 'ended') {
    const { progress } = message;
    const committed = store.received(receivedSeriesKey(progress.id));
    assert(progress.received === committed?.received, 'a reply contains the committed progress');
    if (message.type === 'ended')
      assert(committed.ended || compareSeries(committed.id, message.series) > 0, 'an ended series accepts no more');
  }
}
