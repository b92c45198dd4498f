import t from 'tap';

import { mergeTopicDrops, TopicDrops } from '../../src/watch/topic-drops.ts';

function create(generationOf: (host: string) => number = () => 0): {
  readonly drops: TopicDrops;
  readonly lines: string[];
  readonly time: { ms: number };
} {
  const lines: string[] = [];
  const time = { ms: 1000 };
  return {
    drops: new TopicDrops({ wallMs: () => time.ms }, { warn: (line) => void lines.push(line) }, generationOf),
    lines,
    time,
  };
}

t.test('drops are counted by topic and cause, and the first of each is logged', async (t) => {
  const { drops, lines } = create();
  for (const cause of ['backlog-limit', 'rejected', 'backlog-limit', 'backlog-limit'] as const)
    drops.count('/topic/t', cause, 'a-1');
  t.same(drops.totals, { displaced: 3, expired: 0, dropped: 1 });
  t.match(mergeTopicDrops([...drops.list(), ...drops.list()]), [
    { topic: '/topic/t', reason: 'displaced', messages: 6 },
    { topic: '/topic/t', reason: 'dropped', messages: 2 },
  ]);
  t.equal(lines.length, 2);
  t.match(lines[0], 'a subscriber of /topic/t misses messages (displaced): too many waited');
});

t.test('very many topics fill neither memory nor the log', async (t) => {
  const { drops, lines, time } = create();
  for (let i = 0; i < 5000; i++) drops.count(`/topic/${i}`, 'time-to-live', 'a-1');
  t.same([drops.list().length, drops.totals.expired, lines.length], [1000, 5000, 20]);
  time.ms += 60_000;
  drops.count('/topic/4999', 'time-to-live', 'a-1');
  t.match(lines.at(-1), '/topic/4999', 'a topic that was left out is logged later');
});

t.test('a virtual host with very many topics does not displace the drops of another', async (t) => {
  const { drops } = create();
  drops.count('/topic@shop/t', 'time-to-live', 'a-1');
  for (let i = 0; i < 2000; i++) drops.count(`/topic@lab/${i}`, 'time-to-live', 'a-1');
  drops.count('/topic/t', 'time-to-live', 'a-1');
  const topics = drops.list().map(({ topic }) => topic);
  t.equal(topics.length, 1000);
  t.same(topics.filter((topic) => !topic.includes('@lab')).toSorted(), ['/topic/t', '/topic@shop/t']);
});

t.test('a virtual host that is added again starts without drops', async (t) => {
  let generation = 0;
  const { drops } = create((host) => (host === 'shop' ? generation : 0));
  const counts = (): readonly string[] => drops.list().map(({ topic, messages }) => `${topic} ${messages}`);
  for (const topic of ['/topic@lab/t', '/topic@shop/t', '/topic@shop/t']) drops.count(topic, 'rejected', 'a-1');
  generation = 7;
  t.same(counts(), ['/topic@lab/t 1']);
  drops.count('/topic@shop/t', 'rejected', 'a-1');
  t.same(counts(), ['/topic@lab/t 1', '/topic@shop/t 1']);
});
