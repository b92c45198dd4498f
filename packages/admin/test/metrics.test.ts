import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

t.test('/metrics returns the figures of a node in the format of Prometheus', async (t) => {
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map() });
  for (let times = 0; times < 2; times++) {
    const answer = await server.inject('/metrics');
    t.match(answer.headers['content-type'], /^text\/plain; version=0\.0\.4/);
    const lines = answer.body.split('\n');
    for (const line of [
      'lockstep_role{role="master"} 1',
      'lockstep_role{role="slave"} 0',
      'lockstep_producers_held 1',
      'lockstep_producers_parked_bytes 2048',
      'lockstep_producer_holds_total 5',
      'lockstep_sends_refused_total{reason="queue-full"} 3',
      'lockstep_alarms{code="link-down",severity="warning"} 1',
      'lockstep_messages_received_total 11',
      'lockstep_messages_delivered_total 12',
      'lockstep_messages_expired_total 5',
      'lockstep_queue_messages{queue="/queue/a"} 2',
      'lockstep_queue_unsettled{queue="/queue/a"} 1',
      'lockstep_messages 2',
      'lockstep_state_bytes 1600',
      'lockstep_duplicate_window_seconds 2.5',
      'lockstep_clients_unsettled 2',
      'lockstep_topic_waiting_messages{topic="/topic/t"} 3',
      'lockstep_member_match_index{member="a"} 7',
      'lockstep_receipt_seconds_bucket{le="0.0005"} 0',
      'lockstep_receipt_seconds_bucket{le="0.001"} 3',
      'lockstep_receipt_seconds_bucket{le="+Inf"} 3',
      'lockstep_receipt_seconds_count 3',
      'lockstep_end_to_end_seconds_sum 0.02',
      'lockstep_replication_seconds_bucket{member="b",le="0.005"} 1',
      'lockstep_replication_seconds_count{member="b"} 1',
    ]) {
      t.ok(lines.includes(line), line);
    }
  }
});

t.test('/metrics returns 503 while the node is starting', async (t) => {
  const server = adminServer({ subject: () => null, page: new Map() });
  t.equal((await server.inject('/metrics')).statusCode, 503);
});
